#include "server/node/control/log_relief.h"

#include <algorithm>
#include <utility>

#include "kv/base/mark.h"
#include "kv/base/period.h"

namespace decree::node {
namespace {

constexpr Duration kIdlePause = 500ms;
constexpr Duration kBusyPause = 20ms;  // one replica after another, as long as the log is too long
constexpr Duration kPressurePause = 100ms;
constexpr Duration kAskAllPause = 500ms;
constexpr Duration kUsualFlushWithin = 1s;

// A flush gives the replica a database, which every start has to open. That costs about as much as
// replaying a log of this length.
constexpr std::uint64_t kLongLogSlots = 512;
constexpr std::size_t kLongLogBytes = std::size_t{128} << 10;
constexpr std::uint64_t kLongLogSlotsWithDatabase = 128;

bool IsUnreplicated(const ReplicaHost& host) {
  const consensus::Config& config = host.replica().config();
  return config.voters.size() == 1 && config.learners.empty();
}

bool HasLongLog(ReplicaHost& host) {
  const consensus::Replica& replica = host.replica();
  const std::uint64_t least = host.log().flushed() ? kLongLogSlotsWithDatabase : kLongLogSlots;
  // Each start adds a slot to every shard. Different limits spread their flushes over many stops.
  const std::uint64_t slots = least + (host.key().shard.value % least);
  return replica.chosen().value > replica.trimmed().value + slots ||
         replica.log_bytes() > kLongLogBytes;
}

}  // namespace

void TrimFlushedLogs(Worker& worker) {
  worker.replicas().ForEachHost([](ReplicaHost& host) {
    const Slot flushed = host.log().flushed();
    if (IsUnreplicated(host) && flushed) host.disk().log().Trim(host.key(), flushed);
  });
}

std::size_t ReleaseLongLogs(Worker& worker) {
  std::size_t flushing = 0;
  worker.replicas().ForEachHost([&flushing](ReplicaHost& host) {
    if (!IsUnreplicated(host) || !HasLongLog(host)) return;
    if (host.rows().DiskFull()) return;  // the flush could only wait
    host.log().ReleaseLog();
    if (host.log().flushed() < host.replica().chosen()) ++flushing;
  });
  return flushing;
}

std::size_t CountStalled(Worker& worker) {
  std::size_t stalled = 0;
  worker.replicas().ForEachHost([&stalled](ReplicaHost& host) {
    if (IsUnreplicated(host) && host.rows().Stalled()) ++stalled;
  });
  return stalled;
}

void LogRelief::Tick() {
  if (node_->stopping) return;
  Duration pause = kIdlePause;
  for (store::Disk* disk : node_->disks) {
    if (catalogs_.Failed(*disk)) continue;
    if (RelieveUnderPressure(*disk)) pause = std::min(pause, kPressurePause);
    if (Relieve(*disk)) pause = kBusyPause;
  }
  Executor& executor = node_->control_executor();
  executor.RunAt(NextPeriod(executor.Now(), pause), [this] { Tick(); });
}

// One replica after another would be too slow for a log budget of a few MiB.
bool LogRelief::RelieveUnderPressure(store::Disk& disk) {
  const store::SpacePressure pressure = disk.space().pressure;
  if (pressure == store::SpacePressure::kNone) return false;
  const Instant now = node_->control_executor().Now();
  const bool pinned = disk.log().OldestPin().has_value();
  Instant& ask_at = ask_all_at_[&disk];
  const bool ask = pinned && now >= ask_at;
  if (ask || !pinned) ask_at = ask ? now + kAskAllPause : now;
  node_->PostToWorkers([&disk, ask](Worker& worker) {
    worker.space_gate().Refresh(disk);
    if (!ask) return;
    worker.replicas().ForEachHost([&disk](ReplicaHost& host) {
      if (&host.disk() == &disk) host.log().ReleaseLog();
    });
  });
  return true;
}

bool LogRelief::Relieve(store::Disk& disk) {
  const std::optional<ReplicaKey> pin = disk.log().OldestPin();
  if (!pin) return false;
  SOMETIMES(log_of_a_disk_relieved);
  Worker& worker = node_->WorkerOf(pin->shard);
  worker.executor().Post([&worker, key = *pin] {
    if (const auto host = worker.replicas().FindHost(key)) host->log().ReleaseLog();
  });
  Asked& asked = asked_[&disk];
  const Instant now = node_->control_executor().Now();
  const std::uint64_t log_bytes = disk.counts().log_bytes;
  const bool idle = std::exchange(asked.log_bytes, log_bytes) == log_bytes;
  if (std::exchange(asked.replica, *pin) != *pin) {
    asked.since = now;
    return true;
  }
  // Under load, the long pause keeps flushes large. An idle disk has no reason to wait.
  return idle && now - asked.since < kUsualFlushWithin;
}

}  // namespace decree::node
