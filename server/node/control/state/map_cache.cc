#include "server/node/control/state/map_cache.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/placement/founding.h"

namespace decree::node {
namespace {

constexpr Duration kMapSaveDelay = 1s;

}  // namespace

void MapCache::Offer(ShardMap map) {
  if (map_ && map.version < map_->version) SOMETIMES(control_older_map_offered);
  if (map_ && map.version == map_->version) return;
  if (map_ && map.version < map_->version && !DECREE_BUG(MAP_VERSION_BACKWARDS)) return;
  if (map.cluster != node_.cluster()) return;
  const bool only_shards = map_ && !rebalance::IsProvisional(*map_) && map.nodes == map_->nodes &&
                           Encode(map.placement) == Encode(map_->placement) &&
                           map.store == map_->store;
  map_ = std::make_shared<const ShardMap>(std::move(map));
  node_.map_version = map_->version;
  node_.local_shards.Make(static_cast<std::uint32_t>(map_->shards.size()));
  if (node_.config.watch) node_.config.watch->MapChanged(node_.node(), map_->version);
  on_changed_(*map_);
  node_.PostToWorkers([map = map_](Worker& worker) { worker.router().OfferMap(map); });
  if (only_shards) return SaveLater();
  for (Catalog* catalog : catalogs_.Working()) Save(*catalog);
}

std::string MapCache::AddressOf(NodeId node) const {
  const NodeAddress* address = map_ ? map_->Address(node) : nullptr;
  return address != nullptr ? address->rpc : std::string();
}

void MapCache::SaveAtStop() {
  DECREE_CHECK(node_.stopping);
  if (!map_) return;
  for (Catalog* catalog : catalogs_.Working()) {
    if (disks_[catalog].version != map_->version) Save(*catalog);
  }
}

// A disk that is still saving is skipped, so that maps do not pile up behind a sync that hangs.
void MapCache::SaveLater() {
  if (std::exchange(timer_set_, true)) return;
  node_.RunAfter(kMapSaveDelay, [this] {
    timer_set_ = false;
    if (node_.stopping) return;
    for (Catalog* catalog : catalogs_.Working()) {
      const DiskState& disk = disks_[catalog];
      if (disk.version == map_->version) continue;
      disk.unfinished == 0 ? Save(*catalog) : SaveLater();
    }
  });
}

void MapCache::Save(Catalog& catalog) {
  DiskState& disk = disks_[&catalog];
  disk.version = map_->version;
  ++disk.unfinished;
  catalogs_.Write(
      catalog, [map = map_](Catalog& own) { return own.SaveMap(*map); },
      [this, &catalog](const Status& written) { OnWritten(catalog, written); });
}

// After kBusy the disk keeps its older map until the next one comes.
void MapCache::OnWritten(Catalog& catalog, const Status& written) {
  DiskState& disk = disks_.at(&catalog);
  DECREE_CHECK(disk.unfinished > 0);
  --disk.unfinished;
  disk.attempted = true;
  if (node_.stopping) return;
  if (!written && written.error() != Errc::kBusy) catalogs_.Fail(catalog.disk(), written.error());
  const auto attempted = [this](const Catalog* each) { return disks_[each].attempted; };
  if (saved_ || !std::ranges::all_of(catalogs_.Working(), attempted)) return;
  saved_ = true;
  on_saved_();
}

}  // namespace decree::node
