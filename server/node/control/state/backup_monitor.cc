#include "server/node/control/state/backup_monitor.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/utf8.h"

namespace decree::node {
namespace {

// Its value is the cluster's id. Earlier releases ignore the key, so it is written at every format
// level. If it is lost, the node only looks at the location once more.
constexpr std::string_view kRestoreWaitEndedKey = "restore_wait_ended";
// Likewise. The node was created with restore_if_new, so it admitted no client before the wait
// ended.
constexpr std::string_view kCreatedWaitingKey = "restore_wait_began";
constexpr int kIntervalsUntilStale = 3;
// For a new leader to list the location. A store that hangs must not hide the alarm for longer.
constexpr Duration kFirstListingTimeout = 5s;

}  // namespace

void BackupMonitor::Start(bool created) {
  known_since_ = node_.control_executor().Now();
  const std::vector<Catalog*> working = catalogs_.Working();
  const auto lacking = [&](std::string_view key) {
    std::vector<Catalog*> found = working;
    std::erase_if(found, [&](Catalog* catalog) {
      const auto saved = catalog->disk().GetMeta(key);
      return saved && *saved == Encode(node_.cluster());
    });
    return found;
  };
  const bool created_waiting =
      created ? node_.awaits_restore.load() : lacking(kCreatedWaitingKey) != working;
  if (!node_.awaits_restore && !created_waiting) return;
  const std::vector<Catalog*> unaware = lacking(kRestoreWaitEndedKey);
  if (unaware != working && !DECREE_BUG(RESTORE_WAIT_FORGOTTEN)) node_.awaits_restore = false;
  // A start without the flag also ends the wait. A new disk may one day be the only one.
  if (!node_.awaits_restore) return Save(kRestoreWaitEndedKey, unaware, [](const Status&) {});
  node_.never_admitted_clients = created_waiting;
  if (created) Save(kCreatedWaitingKey, working, [](const Status&) {});
}

void BackupMonitor::SetState(BackupState state) {
  const Instant now = node_.control_executor().Now();
  if (state.time_ms != state_.time_ms) known_since_ = now;
  if (current_from_) current_from_ = now;
  state_ = std::move(state);
  // They may quote the store, and go into JSON.
  state_.error = ToUtf8(state_.error);
  state_.prune_error = ToUtf8(state_.prune_error);
}

void BackupMonitor::OnLeadership(bool leads) {
  node_.leads_placement = leads;
  current_from_.reset();
  if (!leads) return;
  const Duration wait = DECREE_BUG(NEW_LEADER_RAISES_BACKUP_ALARM) ? 0s : kFirstListingTimeout;
  current_from_ = node_.control_executor().Now() + wait;
}

void BackupMonitor::EndRestoreWait(std::function<void(Status)> done) {
  if (!node_.awaits_restore) return done({});
  if (!node_.serving) return done(Error(Errc::kUnavailable, "this node is starting or stopping"));
  Save(kRestoreWaitEndedKey, catalogs_.Working(),
       [this, done = std::move(done)](const Status& saved) {
         if (saved) node_.awaits_restore = false;
         done(saved);
       });
}

// One disk is enough.
void BackupMonitor::Save(std::string_view key, const std::vector<Catalog*>& catalogs,
                         std::function<void(Status)> done) {
  const auto save = [key, value = Encode(node_.cluster())](Catalog& catalog) {
    return catalog.disk().PutMeta(key, value);
  };
  catalogs_.WriteAll(catalogs, save, [this, done = std::move(done)](const auto& outcomes) {
    Status result = Error(Errc::kIo, "this node has no working disk");
    for (const auto& [catalog, saved] : outcomes) {
      if (!result) result = saved;
      if (saved || node_.stopping || saved.error() == Errc::kBusy) continue;
      catalogs_.Fail(catalog->disk(), saved.error());
    }
    done(result);
  });
}

// The monotonic clock also ages a backup whose time lies in the future.
bool BackupMonitor::IsStale() const {
  const BackupConfig& config = node_.config.backup;
  Executor& executor = node_.control_executor();
  if (config.location.empty() || !current_from_ || executor.Now() < *current_from_) return false;
  // In milliseconds, since three long intervals overflow a Duration.
  const auto limit_ms = static_cast<std::uint64_t>(config.every / 1ms) * kIntervalsUntilStale;
  auto age_ms = static_cast<std::uint64_t>((executor.Now() - known_since_) / 1ms);
  const WallMs now_ms = executor.WallNow();
  if (state_.time_ms != 0 && state_.time_ms < now_ms)
    age_ms = std::max<std::uint64_t>(age_ms, now_ms - state_.time_ms);
  return age_ms > limit_ms;
}

BackupStatus BackupMonitor::status() const {
  return {node_.config.backup, state_, node_.awaits_restore, IsStale()};
}

Status BackupMonitor::CheckRestoreWait() const {
  if (!node_.awaits_restore) return {};
  const std::string cause = state_.error.empty() ? "" : "; last error: " + state_.error;
  return Error(Errc::kUnavailable, kAwaitsRestore + cause);
}

}  // namespace decree::node
