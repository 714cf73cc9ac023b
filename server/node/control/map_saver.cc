#include "server/node/control/map_saver.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "server/node/control/control.h"

namespace decree::node {
namespace {

constexpr Duration kMapSaveDelay = 1s;

}  // namespace

void MapSaver::Offer(std::shared_ptr<const ShardMap> map) {
  const bool only_shards =
      map_ && map->nodes == map_->nodes && Encode(map->placement) == Encode(map_->placement);
  map_ = std::move(map);
  if (only_shards) return SaveLater();
  for (Catalog* catalog : catalogs_.Working()) Save(*catalog);
}

// A disk that is still saving is skipped, so that maps do not pile up behind a sync that hangs.
void MapSaver::SaveLater() {
  if (std::exchange(timer_set_, true)) return;
  Executor& control = node_.control_executor();
  control.RunAt(control.Now() + kMapSaveDelay, [this] {
    timer_set_ = false;
    if (node_.stopping) return;
    for (Catalog* catalog : catalogs_.Working()) {
      const DiskState& disk = disks_[catalog];
      if (disk.version == map_->version) continue;
      disk.unfinished == 0 ? Save(*catalog) : SaveLater();
    }
  });
}

void MapSaver::Save(Catalog& catalog) {
  DiskState& disk = disks_[&catalog];
  disk.version = map_->version;
  ++disk.unfinished;
  catalogs_.Write(
      catalog, [map = map_](Catalog& own) { return own.SaveMap(*map); },
      [this, &catalog](const Status& written) { OnWritten(catalog, written); });
}

// After kBusy the disk keeps its older map until the next one comes.
void MapSaver::OnWritten(Catalog& catalog, const Status& written) {
  DiskState& disk = disks_.at(&catalog);
  DECREE_CHECK(disk.unfinished > 0);
  --disk.unfinished;
  disk.attempted = true;
  if (node_.stopping) return;
  if (!written && written.error() != Errc::kBusy) {
    node_.control->OnDiskFailed(catalog.disk(), written.error());
  }
  const auto attempted = [this](const Catalog* each) { return disks_[each].attempted; };
  if (saved_ || !std::ranges::all_of(catalogs_.Working(), attempted)) return;
  saved_ = true;
  on_saved_();
}

}  // namespace decree::node
