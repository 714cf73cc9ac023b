// Keeps the shard map on the node's disks. A restart needs only the addresses and the placement
// group, so a change of those is saved at once. The shards' entries are hints, and moves change
// them many times a second; they are saved at most once a second. Control executor only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "kv/api/shard_map.h"
#include "server/node/control/catalogs.h"
#include "server/node/control/control_context.h"

namespace decree::node {

class MapSaver {
 public:
  // Calls `on_saved` once, when saved() becomes true.
  MapSaver(ControlContext& node, Catalogs& catalogs, Task on_saved)
      : node_(node), catalogs_(catalogs), on_saved_(std::move(on_saved)) {}

  void Offer(std::shared_ptr<const ShardMap> map);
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
  const Task on_saved_;
  std::shared_ptr<const ShardMap> map_;
  std::map<const Catalog*, DiskState> disks_;
  bool timer_set_ = false;
  bool saved_ = false;
};

}  // namespace decree::node
