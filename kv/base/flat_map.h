// Maps without a node for each entry, for what every request looks up: with many shards a worker
// spends most of its time waiting for memory. References and iterators end with the next change.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <functional>
#include <string_view>

#include "kv/base/frame.h"
#include "kv/base/ids.h"

namespace decree {

struct FlatHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view text) const { return Hash64(text); }
  std::size_t operator()(std::uint64_t number) const { return number; }
  std::size_t operator()(ReplicaKey key) const { return key.replica.value << 32 ^ key.shard.value; }
};

// In no order that means anything, but in the same one whenever the same was done to it.
template <class Key, class Value>
using FlatMap = boost::unordered_flat_map<Key, Value, FlatHash, std::equal_to<>>;

}  // namespace decree
