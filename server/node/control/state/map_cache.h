// The newest shard map that this node knows, in memory and on its disks. Control executor only.
//
// A restart needs only the addresses and the placement group, so a change of those is saved at
// once. The shards' entries are hints, and moves change them many times a second; they are saved at
// most once a second, and at a stop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "kv/api/shard_map.h"
#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

class MapCache {
 public:
  using OnChanged = std::function<void(const ShardMap&)>;

  // Calls `on_changed` before the workers get a new map, and `on_saved` when saved() becomes true.
  MapCache(ControlContext& node, Catalogs& catalogs, OnChanged on_changed, Task on_saved)
      : node_(node),
        catalogs_(catalogs),
        on_changed_(std::move(on_changed)),
        on_saved_(std::move(on_saved)) {}

  [[nodiscard]] std::shared_ptr<const ShardMap> map() const { return map_; }  // null: none yet
  [[nodiscard]] std::string AddressOf(NodeId node) const;  // empty: not in the map
  void Offer(ShardMap map);  // ignored unless it is newer and of this cluster
  // Queues what is not saved yet. The next start decides by it whether a disk is missing.
  void SaveAtStop();
  // Every working disk has finished its first attempt to save a map.
  [[nodiscard]] bool saved() const { return saved_; }

 private:
  struct DiskState {
    std::uint64_t version = 0;  // of the last map that was queued
    std::size_t unfinished = 0;
    bool attempted = false;
  };

  void SaveLater();
  void Save(Catalog& catalog);
  void OnWritten(Catalog& catalog, const Status& written);

  ControlContext& node_;
  Catalogs& catalogs_;
  const OnChanged on_changed_;
  const Task on_saved_;
  std::shared_ptr<const ShardMap> map_;
  std::map<const Catalog*, DiskState> disks_;
  bool timer_set_ = false;
  bool saved_ = false;
};

}  // namespace decree::node
