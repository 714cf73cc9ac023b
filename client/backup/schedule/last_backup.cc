#include "client/backup/schedule/last_backup.h"

#include <algorithm>
#include <string>
#include <thread>

#include "client/backup/copy/cluster_store.h"
#include "client/bulk/admin_call.h"
#include "client/bulk/backup_threads.h"
#include "kv/base/bug.h"
#include "kv/base/interrupt.h"
#include "kv/json/admin_store.h"

namespace decree::bulk {
namespace {

constexpr std::chrono::milliseconds kDrainTimeout = std::chrono::seconds(5);
constexpr std::chrono::milliseconds kCheckStopTimeout = std::chrono::seconds(3);
// The leader waits for a node that has just stopped until it counts as down.
constexpr std::chrono::milliseconds kShutdownTimeout = std::chrono::seconds(6);
constexpr std::chrono::milliseconds kReleaseTimeout = std::chrono::seconds(3);
constexpr std::chrono::milliseconds kStopPruneTimeout = std::chrono::seconds(5);
constexpr std::chrono::milliseconds kStopRetryPause{250};
constexpr int kCheckStopAttempts = 3;
constexpr int kStopAttempts = 4;

struct StopEffect {
  bool stops_a_group = true;
  bool stops_placement = true;
};

// The leader counts the nodes that refuse their clients as stopped. So of nodes that stop together,
// at least the last one to ask learns that the quorum ends.
Result<StopEffect> AskEffectOfStop(const BackupHost& host) {
  if (!host.HasPeers()) return StopEffect();
  const auto verdict = CallAdmin<admin::StopCheck>(
      host.NewClient(), "GET", "nodes:check-stop?nodes=" + std::to_string(host.node().value),
      nullptr, kCheckStopTimeout);
  if (!verdict) return verdict.error();
  return StopEffect{!verdict->groups.empty(),
                    std::ranges::contains(verdict->groups, kPlacementShard)};
}

bool IsSaved(const BackupHost& host) { return host.store().shutdown == ShutdownPhase::kSaved; }

bool HasNothingToSave(const BackupHost& host) { return IsSaved(host) || host.AwaitsRestore(); }

// An election can outlast one request. Giving up then would end a quorum without a backup.
Result<StopEffect> AwaitEffectOfStop(const BackupHost& host, const ScheduleOptions& options) {
  const int attempts = options.stop_timeout.count() > 0 ? kCheckStopAttempts : 1;
  for (int attempt = 1;; ++attempt) {
    Result<StopEffect> effect = AskEffectOfStop(host);
    // The first answer may rest on late reports from before the nodes began to stop. The second
    // awaits further ones, so the leader knows of this stop before it lets another node go.
    if (effect && !effect->stops_a_group) effect = AskEffectOfStop(host);
    if (effect || attempt == attempts || HasNothingToSave(host) || Interrupted()) return effect;
  }
}

Result<bool> HasUnsavedWrites(const BackupHost& host, const ScheduleOptions& options) {
  const Client db = host.NewClient();
  const Result<ClusterStore> store = ReadClusterStore(db, kCheckStopTimeout);
  if (!store) return store.error();
  // The leader's word counts, because this node may not know yet that the restore has ended.
  if (!StoreStatus{.restore = store->restore.phase}.admits_clients()) return false;
  const Result<std::uint64_t> content =
      ReadContentDigest(db, store->metadata.settings, kCheckStopTimeout);
  if (!content) return content.error();
  return *content == 0 || *content != store->schedule.content ||
         store->schedule.location != options.location.name();
}

// A node that stops at the same time may be faster, and then ends the quorum.
Status SaveIfUnsaved(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule) {
  const StopCondition needless = [&host, outer = StopScope::current()] {
    return IsSaved(host) || (outer != nullptr && (*outer)());
  };
  const StopScope scope(&needless);
  const Result<bool> unsaved = HasUnsavedWrites(host, options);
  if (!unsaved) return unsaved.error();
  if (!*unsaved) return {};
  const auto repository = Repository::Open(options.location, objects::Access::kCreate);
  if (!repository) return repository.error();
  const auto saved = schedule.BackUp(*repository, /*reread_limit=*/{});
  return saved ? Status() : saved.error();
}

// Each call returns once all live nodes know the shutdown's phase.
Result<Parsed<admin::Shutdown>> ChangeShutdown(const BackupHost& host,
                                               const boost::json::object& body) {
  return CallAdmin<admin::Shutdown>(host.NewClient(), "POST", "store:shutdown", body,
                                    kShutdownTimeout);
}

Status ShutDownAndSave(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule) {
  if (!host.HasPeers()) return SaveIfUnsaved(host, options, schedule);
  if (host.store().shutdown == ShutdownPhase::kNone) {
    // If a shard has no quorum already, a read-only store would gain no backup.
    if (const auto whole = HasUnsavedWrites(host, options); !whole) return whole.error();
  }
  const auto begun = ChangeShutdown(host, {});
  if (!begun) {
    const bool below_level_8 =
        begun.error() == Errc::kImpossible || begun.error() == Errc::kNotFound;
    if (below_level_8) return SaveIfUnsaved(host, options, schedule);
    return IsSaved(host) ? Status() : begun.error();
  }
  if (begun->shutdown == "saved") return {};
  Status saved = SaveIfUnsaved(host, options, schedule);
  if (!saved && !IsSaved(host)) return saved;
  // Without this record, later stops only report a failure that they could have spared.
  const auto recorded = ChangeShutdown(host, {{"saved", begun->number}});
  return !recorded && recorded.error() == Errc::kConflict ? recorded.error() : Status();
}

Status SaveWrites(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule) {
  for (int attempt = 1;; ++attempt) {
    Status saved = ShutDownAndSave(host, options, schedule);
    if (saved || attempt == kStopAttempts || saved.error() == Errc::kWrongCluster) return saved;
    std::this_thread::sleep_for(kStopRetryPause);
    if (Interrupted()) return saved;
  }
}

// Without it, a successor only waits longer.
void ReleaseLocation(const BackupHost& host, const HeartbeatSender& heartbeat) {
  const TimeLimit limit(kReleaseTimeout);
  if (const Status released = heartbeat.Release(); !released) {
    host.Log(LogLevel::kWarn, "cannot release the backup location: " + released.error().ToString());
  }
}

}  // namespace

Status MakeLastBackup(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule,
                      HeartbeatSender& heartbeat) {
  host.RefuseClients(std::min(kDrainTimeout, options.stop_timeout / 2));
  const Result<StopEffect> effect = AwaitEffectOfStop(host, options);
  if (!effect) {
    if (IsSaved(host) && heartbeat.sent_during_shutdown()) ReleaseLocation(host, heartbeat);
    return HasNothingToSave(host) ? Status() : effect.error();
  }
  Status saved;
  const bool saves = effect->stops_a_group && options.stop_timeout.count() > 0;
  if (saves && !DECREE_BUG(STOP_SAVES_NOTHING)) {
    const PeriodicJob heartbeats = heartbeat.Start();  // a successor must wait for this backup
    saved = SaveWrites(host, options, schedule);
  }
  if (!effect->stops_placement) return saved;
  ReleaseLocation(host, heartbeat);
  if (saves && saved) {
    const TimeLimit limit(std::min(kStopPruneTimeout, options.stop_timeout / 4));
    schedule.PruneIfDueAtStop();
  }
  return saved;
}

}  // namespace decree::bulk
