// The heads of the small ranges that a shard has checked recently. They are kept current, so that
// the next check of the same range needs no scan on any replica.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/txn/range_validator.h"

namespace decree::store {

using KeyHeads = std::vector<std::pair<std::string, RowHead>>;

class RangeCache {
 public:
  static constexpr std::size_t kMaxKeys = 64;  // of one range

  // Null unless exactly the range of `check` is cached. Valid until the next change.
  const KeyHeads* Find(const txn::RangeCheck& check) const;
  // `heads` must hold every live key that `check` covers now. Evicts the ranges that overlap it.
  void Insert(const txn::RangeCheck& check, KeyHeads heads);
  // Must be called for every change of a data row.
  void OnChange(std::string_view key, const RowHead& head);
  // Empties the cache once more than `bytes` have been added to it.
  void Limit(std::size_t bytes);

 private:
  struct Entry {
    txn::RangeCheck scope;  // without digests
    KeyHeads heads;
  };

  std::map<std::string, Entry, std::less<>> entries_;  // disjoint, by lowest key
  std::size_t added_bytes_ = 0;
};

}  // namespace decree::store
