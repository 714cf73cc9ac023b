#include "client/bulk/cluster_time.h"

#include <boost/json.hpp>

namespace decree::bulk {

std::uint64_t WallMsNow() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

ClusterTime ClusterTime::Ask(Client& db, std::chrono::milliseconds timeout) {
  ClusterTime time;
  const auto sent = static_cast<std::int64_t>(WallMsNow());
  const auto reply = db.Admin("GET", "/v1/admin/cluster", "", timeout);
  const auto received = static_cast<std::int64_t>(WallMsNow());
  if (!reply || reply->status != 200) return time;
  boost::system::error_code bad;
  const boost::json::value cluster = boost::json::parse(reply->body, bad);
  const boost::json::value* told = cluster.find_pointer("/time", bad);
  if (told == nullptr || !told->is_int64() || told->get_int64() <= 0) return time;
  // A slow answer is no evidence of a wrong clock.
  constexpr std::int64_t kToleranceMs = 1000;
  const std::int64_t now = told->get_int64();
  if (now < sent - kToleranceMs || now > received + kToleranceMs) time.ahead_ms_ = now - received;
  return time;
}

}  // namespace decree::bulk
