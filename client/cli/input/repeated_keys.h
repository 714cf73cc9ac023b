// Counts the records of an input that repeat an earlier key, which often means that the wrong
// column was chosen as the key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>

#include "client/cli/output.h"

namespace decree::cli::input {

class RepeatedKeys {
 public:
  explicit RepeatedKeys(bool first_wins) : first_wins_(first_wins) {}

  void Add(const std::string& key, const char* unit, std::uint64_t position) {
    const std::size_t hash = std::hash<std::string>()(key);
    if (!seen_.contains(hash)) {
      if (seen_.size() < kMaxKeys) seen_.insert(hash);
    } else if (repeats_++ == 0) {
      first_ = "'" + Excerpt(key) + "' in " + unit + " " + std::to_string(position);
    }
  }

  std::optional<std::string> Warning() const {
    if (repeats_ == 0) return std::nullopt;
    return "records that repeat an earlier key: " + std::to_string(repeats_) +
           (seen_.size() < kMaxKeys ? "" : " or more") + ", first " + first_ + "; the " +
           (first_wins_ ? "first" : "last") + " record of a key wins";
  }

 private:
  // An input may have any size, so only repeats of its first keys are found.
  static constexpr std::size_t kMaxKeys = 100'000;

  const bool first_wins_;
  std::unordered_set<std::size_t> seen_;
  std::uint64_t repeats_ = 0;
  std::string first_;
};

}  // namespace decree::cli::input
