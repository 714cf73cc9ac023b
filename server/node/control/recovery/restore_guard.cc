#include "server/node/control/recovery/restore_guard.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr std::uint64_t kHistoryCallMs = 1000;

}  // namespace

void RestoreGuard::Load() {
  for (Catalog* catalog : catalogs_.Working()) {
    Result<DiskHistory> history = catalog->LoadHistory();
    if (!history) {
      catalogs_.Fail(catalog->disk(), history.error());
      continue;
    }
    for (const auto& [peer, stamps] : history->witnessed) {
      for (const auto& [disk, stamp] : stamps) {
        witnessed_[peer][disk] = std::max(witnessed_[peer][disk], stamp);
      }
    }
    DiskState& disk = disks_[catalog->disk().incarnation()];
    disk.catalog = catalog;
    disk.history = *std::move(history);
  }
}

// Asks at any format level: the snapshot may predate the upgrade.
void RestoreGuard::AskPeers(std::function<void()> done) {
  DECREE_CHECK(!active_);
  if (const auto map = maps_.map()) {
    for (const NodeAddress& peer : map->nodes) {
      if (peer.node != node_.node() && !peers_.contains(peer.node)) Call(peer.node);
    }
  }
  if (calls_ > 0) {
    asked_ = std::move(done);
  } else if (done) {
    done();
  }
}

void RestoreGuard::Activate() {
  DECREE_CHECK(!active_);
  for (auto& [id, disk] : disks_) {
    Judge(disk);
    BeginRun(disk.history.runs, node_.control_executor().RandomWord());
    disk.dirty = true;
  }
  active_ = true;
  Review();
  for (auto& [id, disk] : disks_) Save(disk);
}

bool RestoreGuard::AnyRestored() const {
  return std::ranges::any_of(disks_, [](const auto& disk) { return disk.second.history.restored; });
}

// An idle cluster neither writes nor sends anything here.
void RestoreGuard::Tick(std::uint64_t progress) {
  if (!active_) return;
  const bool advanced = std::exchange(progress_, progress) != progress;
  Review();
  for (auto& [id, disk] : disks_) {
    if (advanced) ++disk.history.runs.back().count;
    disk.dirty |= advanced;
    Save(disk);
  }
  TellPeers();
}

// ---- peers ----

void RestoreGuard::TellPeers() {
  const auto map = maps_.map();
  if (!map || node_.stopping) return;
  for (const NodeAddress& address : map->nodes) {
    if (address.node == node_.node()) continue;
    const PeerState& peer = peers_[address.node];
    // Exchanges can overtake each other, so a report is refreshed for as long as there is one.
    const bool due = peer.told != version_ || reports_.contains(node_.node()) ||
                     reports_.contains(address.node) || unconfirmed_.contains(address.node);
    if (due && !peer.calling) Call(address.node);
  }
}

HistoryExchange RestoreGuard::Describe(NodeId peer) const {
  HistoryExchange ours;
  ours.map_version = node_.map_version;
  // What looks restored at another address may be a copy. Its runs would become evidence against
  // the original, so they wait until the placement leader has accepted the address. A report
  // without runs counts as unconfirmed.
  const auto map = maps_.map();
  const NodeAddress* registered = map ? map->Address(node_.node()) : nullptr;
  const bool accepted = registered != nullptr && registered->rpc == node_.config.advertise_rpc;
  for (const auto& [id, disk] : disks_) {
    if (!disk.durable.empty() && (accepted || !AnyRestored())) ours.runs[id] = disk.durable;
  }
  if (const auto known = witnessed_.find(peer); known != witnessed_.end()) {
    ours.witnessed = known->second;
  }
  if (const auto own = reports_.find(node_.node()); own != reports_.end()) {
    ours.report = own->second;
  }
  return ours;
}

void RestoreGuard::Call(NodeId peer) {
  peers_[peer].calling = true;
  ++calls_;
  node_.transport->Call(
      node_.control_executor(), peer, Channel::kControl,
      {Method::kGetMap, kPlacementShard, kHistoryCallMs, Encode(HistoryCall{{}, Describe(peer)})},
      [this, peer, version = version_](const RpcResponse& response) {
        if (node_.stopping) return;
        peers_[peer].calling = false;
        const Result<HistoryExchange> theirs = Decode<HistoryExchange>(response.body);
        if (response.code == Errc::kOk && theirs) {
          peers_[peer].told = version;
          Receive(peer, *theirs);
        }
        if (--calls_ == 0 && asked_) std::exchange(asked_, nullptr)();
      });
}

// A starting peer opens its replicas after this response. By then the workers have been told to
// close the stale ones here, so the two cannot form a quorum.
HistoryExchange RestoreGuard::Exchange(NodeId peer, const HistoryExchange& theirs) {
  Receive(peer, theirs);
  return Describe(peer);
}

void RestoreGuard::Receive(NodeId peer, const HistoryExchange& theirs) {
  if (peer == node_.node()) return;
  newest_map_ = std::max(newest_map_, theirs.map_version);
  reports_.erase(peer);
  unconfirmed_.erase(peer);
  if (theirs.report != RestoreReport{}) {
    RestoreReport& report = (theirs.runs.empty() ? unconfirmed_ : reports_)[peer] = theirs.report;
    std::ranges::sort(report.stale, {}, &StaleReplica::key);
  }
  bool urgent = Witness(peer, theirs);
  for (const auto& [id, stamp] : theirs.witnessed) {
    const auto disk = disks_.find(id);
    if (disk == disks_.end() || Remembers(disk->second.history.runs, stamp)) continue;
    disk->second.evidence.push_back(stamp);
    if (!active_) continue;
    Judge(disk->second);
    Review();
    urgent = true;
  }
  if (!urgent) return;
  for (auto& [id, disk] : disks_) Save(disk);
}

// A stamp that its disk has forgotten is kept until the owner has acted on it. This also ignores
// delayed messages. True if a new run was seen.
bool RestoreGuard::Witness(NodeId peer, const HistoryExchange& theirs) {
  bool new_run = false;
  for (const auto& [id, runs] : theirs.runs) {
    if (runs.empty()) continue;
    DiskStamp& known = witnessed_[peer][id];
    if (known == runs.back() || !Remembers(runs, known)) continue;
    new_run |= known.run != runs.back().run;
    known = runs.back();
    for (auto& [own, disk] : disks_) disk.dirty = true;
  }
  return new_run;
}

// ---- this node's disks ----

// The stale replicas and the run that invalidates the evidence are saved in one record.
void RestoreGuard::Judge(DiskState& disk) {
  const std::vector<DiskStamp> evidence = std::exchange(disk.evidence, {});
  store::Disk& store = disk.catalog->disk();
  if (evidence.empty() || catalogs_.Failed(store)) return;
  const Result<std::vector<ReplicaShell>> shells = disk.catalog->LoadShells();
  if (!shells) return catalogs_.Fail(store, shells.error());
  if (node_.config.watch != nullptr) node_.config.watch->DiskRestored(store.incarnation());
  node_.Log(LogLevel::kError, "data directory " + store.path() +
                                  " went back in time: another node has seen a newer state of it. "
                                  "Its replicas stop voting and will be replaced");
  DiskHistory& history = disk.history;
  const DiskStamp newest = std::ranges::max(evidence);
  const bool ran_since = !history.runs.empty() && history.runs.back().run >= newest.run &&
                         history.runs.back().token != newest.token;
  if (active_ || ran_since) Warn("was in service before that was detected");
  history.restored = true;
  history.stale.clear();
  for (const ReplicaShell& shell : *shells) {
    if (!shell.removed) history.stale.push_back({shell.key, false});
  }
  DiscardEvidence(history.runs, newest, node_.control_executor().RandomWord());
  searched_map_ = 0;
  disk.dirty = true;
}

void RestoreGuard::Review() {
  if (const auto map = maps_.map()) {
    const bool new_map = std::exchange(searched_map_, map->version) != map->version;
    for (auto& [id, disk] : disks_) {
      if (!disk.history.restored || catalogs_.Failed(disk.catalog->disk())) continue;
      if (new_map) FindMissing(disk, *map);
      const auto settled = [&, state = &disk](const StaleReplica& replica) {
        return !StaysStale(*state, replica, *map);
      };
      disk.dirty |= std::erase_if(disk.history.stale, settled) > 0;
    }
  }
  Publish();
}

// A replica enters the map only after its shell is durable, and leaves a tombstone.
void RestoreGuard::FindMissing(DiskState& disk, const ShardMap& map) {
  std::vector<StaleReplica>& stale = disk.history.stale;
  const auto search = [&](ShardId shard) {
    for (const ReplicaPlace& place : map.Find(shard)->replicas) {
      if (place.node != node_.node() || place.disk != disk.catalog->disk().incarnation()) continue;
      const ReplicaKey key{shard, place.replica};
      const auto shell = disk.catalog->LoadShell(key);
      const auto tombstone = disk.catalog->LoadTombstone(shard);
      if (!shell || *shell || !tombstone || *tombstone >= key.replica) continue;
      if (std::ranges::count(stale, key, &StaleReplica::key) > 0) continue;
      stale.push_back({key, true});
      disk.dirty = true;
    }
  };
  search(kPlacementShard);
  for (const ShardId shard : map.Ids()) search(shard);
}

bool RestoreGuard::StaysStale(DiskState& disk, const StaleReplica& replica, const ShardMap& map) {
  const ReplicaKey key = replica.key;
  const ShardEntry* shard = map.Find(key.shard);
  if (shard == nullptr ||
      !std::ranges::contains(shard->replicas, key.replica, &ReplicaPlace::replica)) {
    const auto shell = disk.catalog->LoadShell(key);
    return !shell || (*shell && !(*shell)->removed);
  }
  // The restored map may show a membership that has long been replaced.
  if (replica.missing || map.version < newest_map_) return true;
  std::vector<StaleReplica> others;
  for (const auto* reports : {&reports_, &unconfirmed_}) {
    for (const auto& [node, report] : *reports) {
      const auto of_shard = std::ranges::equal_range(
          report.stale, key.shard, {}, [](const StaleReplica& other) { return other.key.shard; });
      others.insert(others.end(), of_shard.begin(), of_shard.end());
    }
  }
  if (!MustResume(*shard, key.replica, others)) return true;
  Warn("stays in service for shards that have no quorum without it");
  return false;
}

void RestoreGuard::Warn(const std::string& warning) {
  const std::string text = "node " + ToString(node_.node()) +
                           " was restored from an old snapshot and " + warning +
                           "; acknowledged writes may be lost";
  if (std::exchange(warning_, text) != text) node_.Log(LogLevel::kError, text);
}

// Closes the replicas that have become stale, and opens those that resume.
void RestoreGuard::Publish() {
  RestoreReport report{{}, warning_};
  for (const auto& [id, disk] : disks_) {
    if (catalogs_.Failed(disk.catalog->disk())) continue;
    report.stale.insert(report.stale.end(), disk.history.stale.begin(), disk.history.stale.end());
  }
  std::ranges::sort(report.stale, {}, &StaleReplica::key);
  const RestoreReport before = std::exchange(reports_[node_.node()], report);
  if (report == RestoreReport{}) reports_.erase(node_.node());
  if (report == before) return;
  ++version_;
  for (const StaleReplica& replica : report.stale) {
    if (std::ranges::binary_search(before.stale, replica.key, {}, &StaleReplica::key)) continue;
    on_stale_(replica.key, true);
  }
  for (const StaleReplica& replica : before.stale) {
    if (!IsStale(node_.node(), replica.key)) on_stale_(replica.key, false);
  }
}

// No later comparison can find such a difference. A learner has acknowledged nothing.
void RestoreGuard::OnRowsReplaced(ReplicaKey key) const {
  const auto restored = std::ranges::find_if(
      reports_, [](const auto& report) { return !report.second.warning.empty(); });
  const auto map = maps_.map();
  const ShardEntry* shard = map ? map->Find(key.shard) : nullptr;
  if (restored == reports_.end() || shard == nullptr) return;
  const auto place = std::ranges::find(shard->replicas, key.replica, &ReplicaPlace::replica);
  if (place == shard->replicas.end() || !place->voter) return;
  node_.Log(LogLevel::kError, "replica " + ToString(key) +
                                  " is overwritten by a snapshot without a comparison; " +
                                  restored->second.warning);
}

bool RestoreGuard::IsStale(NodeId node, ReplicaKey key) const {
  const auto report = reports_.find(node);
  return report != reports_.end() &&
         std::ranges::binary_search(report->second.stale, key, {}, &StaleReplica::key);
}

// A write that lacked space or a file descriptor is repeated at the next tick; any other failure
// takes the disk out (P8).
void RestoreGuard::Save(DiskState& disk) {
  const store::Disk& store = disk.catalog->disk();
  if (!active_ || !disk.dirty || disk.saving || catalogs_.Failed(store)) return;
  if (const auto map = maps_.map(); map && map->version >= newest_map_) {
    std::erase_if(witnessed_, [&](const auto& peer) { return !map->Address(peer.first); });
  }
  disk.history.witnessed = witnessed_;
  disk.dirty = false;
  disk.saving = true;
  const auto save = [history = disk.history](Catalog& catalog) {
    return DECREE_BUG(STAMP_NOT_SAVED) ? Status() : catalog.SaveHistory(history);
  };
  const DiskRuns& runs = disk.history.runs;
  catalogs_.Write(*disk.catalog, save, [this, &disk, runs](const Status& saved) {
    disk.saving = false;
    disk.dirty |= !saved;
    if (node_.stopping) return;
    if (!saved && saved.error() != Errc::kNoSpace && saved.error() != Errc::kBusy) {
      return catalogs_.Fail(disk.catalog->disk(), saved.error());
    }
    if (!saved || std::exchange(disk.durable, runs) == runs) return;
    ++version_;
    TellPeers();
  });
}

}  // namespace decree::node
