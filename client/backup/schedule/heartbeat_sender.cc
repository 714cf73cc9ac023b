#include "client/backup/schedule/heartbeat_sender.h"

#include <algorithm>
#include <utility>

#include "client/backup/copy/cluster_store.h"
#include "client/backup/location/owner.h"
#include "kv/base/process_exit.h"

namespace decree::bulk {

PeriodicJob HeartbeatSender::Start() {
  constexpr std::chrono::milliseconds kCheckInterval{200};
  return {kCheckInterval, [this] { SendIfDue(); }};
}

// Other errors are those that the next backup reports too.
void HeartbeatSender::SendIfDue() {
  if (!host_.AwaitsRestore()) claimed_ = true;
  if (!claimed_ || !host_.LeadsPlacement()) {
    due_ = Clock::time_point::min();
    return;
  }
  const Clock::time_point now = Clock::now();
  if (now < due_) return;
  const PausableScope pausable(PausableScope::Work::kMaintenance);
  const std::chrono::milliseconds period = HeartbeatPeriod(options_.every);
  const Status sent = Send(period);
  sent_during_shutdown_ = host_.store().shutdown != ShutdownPhase::kNone;
  due_ = now + (sent ? period : period / 4);
  if (sent) return host_.Update([](BackupState& state) { state.displaced = false; });
  repository_.reset();
  if (sent.error() != Errc::kWrongCluster) return;
  due_ = now + period;
  host_.Update([&sent](BackupState& state) {
    state.displaced = true;
    state.error = sent.error().ToString();
  });
}

// The store's own pauses between retries could grow longer than a successor waits.
Status HeartbeatSender::Send(std::chrono::milliseconds period) {
  const TimeLimit limit(std::max(period, kMinOwnershipTimeout));
  if (!repository_) {
    auto opened = Repository::Open(options_.location, objects::Access::kCreate);
    if (!opened) return opened.error();
    repository_.emplace(*std::move(opened));
  }
  const Result<ClusterStore> store = ReadClusterStore(host_.NewClient(), kHostTimeout);
  if (!store) return store.error();
  const auto generation =
      Heartbeat(*repository_, {host_.cluster().value, store->metadata.generation}, period);
  return generation ? Status() : generation.error();
}

Status HeartbeatSender::Release() const {
  const auto repository = Repository::Open(options_.location, objects::Access::kRead);
  return repository ? bulk::Release(*repository, host_.cluster().value) : repository.error();
}

}  // namespace decree::bulk
