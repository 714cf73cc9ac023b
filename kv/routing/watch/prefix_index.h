// Finds the ids whose prefix a key begins with, by one lookup for each length of prefix in use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace decree {

class PrefixIndex {
 public:
  void Add(const std::string& prefix, std::uint64_t id) {
    by_length_[prefix.size()][prefix].insert(id);
  }
  // The pair must have been added.
  void Remove(const std::string& prefix, std::uint64_t id) {
    Prefixes& prefixes = by_length_.at(prefix.size());
    std::set<std::uint64_t>& ids = prefixes.at(prefix);
    ids.erase(id);
    if (ids.empty()) prefixes.erase(prefix);
    if (prefixes.empty()) by_length_.erase(prefix.size());
  }
  // `visit` must not change the index.
  template <class Visitor>
  void VisitMatches(std::string_view key, const Visitor& visit) const {
    for (const auto& [length, prefixes] : by_length_) {
      if (length > key.size()) return;
      const auto found = prefixes.find(key.substr(0, length));
      if (found == prefixes.end()) continue;
      for (const std::uint64_t id : found->second) visit(id);
    }
  }

 private:
  using Prefixes = std::map<std::string, std::set<std::uint64_t>, std::less<>>;
  std::map<std::size_t, Prefixes> by_length_;
};

}  // namespace decree
