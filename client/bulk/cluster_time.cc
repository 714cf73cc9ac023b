#include "client/bulk/cluster_time.h"

#include "client/bulk/admin_call.h"

namespace decree::bulk {

std::uint64_t WallMsNow() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

ClusterTime ClusterTime::Ask(Client& db, std::chrono::milliseconds timeout) {
  ClusterTime time;
  const auto sent = static_cast<std::int64_t>(WallMsNow());
  const auto cluster = CallAdmin<admin::Cluster>(db, "GET", "cluster", nullptr, timeout);
  const auto received = static_cast<std::int64_t>(WallMsNow());
  if (!cluster || cluster->time <= 0) return time;
  // A slow answer is no evidence of a wrong clock.
  constexpr std::int64_t kToleranceMs = 1000;
  const std::int64_t now = cluster->time;
  if (now < sent - kToleranceMs || now > received + kToleranceMs) time.ahead_ms_ = now - received;
  return time;
}

}  // namespace decree::bulk
