// hash -> shard -> replicas. The map is a versioned hint: the shard's own log is the truth about
// its members, and a server that does not hold the shard says so.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/restore.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree {

struct ReplicaPlace {
  ReplicaId replica;
  NodeId node;
  Incarnation disk;  // the data directory that holds it
  bool voter = true;
  bool operator==(const ReplicaPlace&) const = default;
  DECREE_FIELDS(replica, node, disk, voter)
};

struct ShardEntry {
  Epoch epoch;
  std::vector<ReplicaPlace> replicas;
  bool operator==(const ShardEntry&) const = default;
  DECREE_FIELDS(epoch, replicas)
};

struct NodeAddress {
  NodeId node;
  std::string rpc;   // host:port of peers and native clients
  std::string http;  // host:port of the REST door; empty: none
  bool operator==(const NodeAddress&) const = default;
  DECREE_FIELDS(node, rpc, http)
};

struct ShardMap {
  ClusterId cluster;
  std::uint64_t version = 0;       // slot of the placement log; far more after a recovery
  std::vector<ShardEntry> shards;  // the roots, by id; size is a power of two
  ShardEntry placement;            // where the placement group lives
  std::vector<NodeAddress> nodes;
  std::map<ShardId, ShardEntry> children = {};  // that splits have created
  StoreStatus store = {};                       // from format level 8 on; clients do not get it
  DECREE_FIELDS(cluster, version, shards, placement, nodes)

  // A map is part of other messages, so it cannot grow at its end. The later fields come first
  // instead, each behind a cluster and version that no map has.
  template <class Out>
  void PutPrefix(BasicWriter<Out>& writer) const {
    if (store != StoreStatus()) Put(writer, std::pair(kStoreMark, store));
    if (!children.empty()) Put(writer, std::pair(kChildrenMark, children));
  }
  void GetPrefix(Reader& reader);
  static constexpr std::pair<std::uint64_t, std::uint64_t> kChildrenMark{0, UINT64_MAX};
  static constexpr std::pair<std::uint64_t, std::uint64_t> kStoreMark{0, UINT64_MAX - 1};

  const ShardEntry* Find(ShardId shard) const;  // placement too; null: no such shard
  const NodeAddress* Address(NodeId node) const;
  // For these three the map must have shards.
  ShardRanges ranges() const;
  ShardId Locate(std::string_view key) const { return ranges().Locate(key); }
  std::vector<ShardId> Ids() const;  // in order, without the placement group
};

// The key's root: the top log2(count) bits of XXH3-64. `count` is a power of two.
ShardId ShardOf(std::string_view key, std::uint32_t count);
// First and last hash of a shard, inclusive.
std::uint64_t HashStart(ShardId shard, std::uint32_t count);
std::uint64_t HashEnd(ShardId shard, std::uint32_t count);

}  // namespace decree
