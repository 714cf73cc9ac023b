#include "client/backup/schedule/last_backup.h"

#include <algorithm>
#include <string>
#include <thread>

#include "client/backup/copy/cluster_store.h"
#include "client/bulk/admin_json.h"
#include "client/bulk/backup_threads.h"
#include "kv/base/bug.h"
#include "kv/base/interrupt.h"

namespace decree::bulk {
namespace {

constexpr std::chrono::milliseconds kDrainTimeout = std::chrono::seconds(5);
constexpr std::chrono::milliseconds kCheckStopTimeout = std::chrono::seconds(3);
constexpr std::chrono::milliseconds kReleaseTimeout = std::chrono::seconds(3);
constexpr std::chrono::milliseconds kStopRetryPause{250};
constexpr int kStopAttempts = 4;

struct StopEffect {
  bool stops_a_group = true;
  bool stops_placement = true;
};

// The leader counts the nodes that refuse their clients as stopped. So of nodes that stop together,
// at least the last one to ask learns that the quorum ends.
Result<StopEffect> AskEffectOfStop(const BackupHost& host) {
  if (!host.HasPeers()) return StopEffect();
  const auto verdict = CallAdmin(host.NewClient(), "GET",
                                 "nodes:check-stop?nodes=" + std::to_string(host.node().value),
                                 nullptr, kCheckStopTimeout);
  if (!verdict) return verdict.error();
  const boost::json::array groups = ArrayField(*verdict, "groups");
  const auto is_placement = [](const boost::json::value& group) { return group == "placement"; };
  return StopEffect{!groups.empty(), std::ranges::any_of(groups, is_placement)};
}

Result<bool> HasUnsavedWrites(const BackupHost& host, const ScheduleOptions& options) {
  const Client db = host.NewClient();
  const Result<ClusterStore> store = ReadClusterStore(db, kCheckStopTimeout);
  if (!store) return store.error();
  const Result<std::uint64_t> content =
      ReadContentDigest(db, store->metadata.settings, kCheckStopTimeout);
  if (!content) return content.error();
  return *content == 0 || *content != store->schedule.content ||
         store->schedule.location != options.location.name();
}

Status SaveIfUnsaved(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule) {
  const Result<bool> unsaved = HasUnsavedWrites(host, options);
  if (!unsaved) return unsaved.error();
  if (!*unsaved) return {};
  const auto repository = Repository::Open(options.location, objects::Access::kCreate);
  if (!repository) return repository.error();
  const auto saved = schedule.BackUp(*repository, /*reread_limit=*/{});
  return saved ? Status() : saved.error();
}

// A node that stops at the same time may have made the backup, and has then ended the quorum.
bool WasSavedByPeer(const BackupHost& host, const ScheduleOptions& options,
                    std::uint64_t refused_since_ms) {
  if (!host.HasPeers()) return false;
  const auto repository = Repository::Open(options.location, objects::Access::kRead);
  if (!repository) return false;
  const Result<BackupIndex> newest = repository->Choose(std::nullopt);
  return newest && newest->id.cluster == host.cluster().value &&
         newest->begun_ms >= refused_since_ms;
}

Status SaveWrites(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule,
                  std::uint64_t refused_since_ms) {
  Status saved = SaveIfUnsaved(host, options, schedule);
  for (int attempt = 1; !saved; ++attempt) {
    if (WasSavedByPeer(host, options, refused_since_ms)) return {};
    if (attempt == kStopAttempts || saved.error() == Errc::kWrongCluster) return saved;
    std::this_thread::sleep_for(kStopRetryPause);
    if (Interrupted()) return saved;
    saved = SaveIfUnsaved(host, options, schedule);
  }
  // A second backup saves the writes that were under way at the node's sockets. There is no third,
  // because expiring keys change the store without end. With peers, the quorum may be gone by now.
  return host.HasPeers() ? Status() : SaveIfUnsaved(host, options, schedule);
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
  const bool awaits_restore = host.AwaitsRestore();
  if (awaits_restore && host.HasPeers()) return {};
  host.RefuseClients(std::min(kDrainTimeout, options.stop_timeout / 2));
  const std::uint64_t refused_since_ms = WallMsNow();
  const Result<StopEffect> effect = AskEffectOfStop(host);
  if (!effect) {  // the node whose stop ended the quorum has made the backup, unless it crashed
    host.Log(LogLevel::kWarn, "no last backup: the cluster has no quorum");
    return {};
  }
  Status saved;
  const bool saves = effect->stops_a_group && !awaits_restore && options.stop_timeout.count() > 0;
  if (saves && !DECREE_BUG(STOP_SAVES_NOTHING)) {
    const PeriodicJob heartbeats = heartbeat.Start();  // a successor must wait for this backup
    saved = SaveWrites(host, options, schedule, refused_since_ms);
  }
  if (effect->stops_placement) ReleaseLocation(host, heartbeat);
  return saved;
}

}  // namespace decree::bulk
