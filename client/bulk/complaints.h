// What went wrong in a long command: the first sentences are enough, the rest is counted.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace decree::bulk {

inline constexpr std::size_t kKeptComplaints = 10;

inline void KeepFirst(std::vector<std::string>& complaints, std::string what) {
  if (complaints.size() < kKeptComplaints) complaints.push_back(std::move(what));
}

}  // namespace decree::bulk
