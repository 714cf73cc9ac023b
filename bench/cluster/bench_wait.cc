#include "bench/cluster/bench_wait.h"

#include <algorithm>
#include <initializer_list>
#include <thread>

#include "bench/demo/demo_cluster.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr std::chrono::milliseconds kLook{50};

Status AwaitPlan(Client& db, const std::string& what, std::chrono::seconds patience,
                 std::initializer_list<const char*> none_of) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (std::chrono::steady_clock::now() < deadline) {
    if (Interrupted()) return Error(Errc::kCancelled, "interrupted");
    const auto reply = db.Admin("POST", "/v1/admin/plan", "{}");
    boost::system::error_code bad;
    const json::value plan = reply ? json::parse(reply->body, bad) : json::value();
    const bool planned = !reply || reply->status != 200 || bad ||
                         std::any_of(none_of.begin(), none_of.end(),
                                     [&](const char* part) { return !List(plan, part).empty(); });
    const auto cluster = GetJson(db, "/v1/admin/cluster");
    if (!planned && cluster && Healthy(*cluster, 1)) return {};
    std::this_thread::sleep_for(kLook);
  }
  return Error(Errc::kUnavailable, "timed out waiting for " + what);
}

}  // namespace

bool SleepUntil(std::chrono::steady_clock::time_point end) {
  for (auto now = std::chrono::steady_clock::now(); now < end && !Interrupted();
       now = std::chrono::steady_clock::now()) {
    std::this_thread::sleep_until(std::min(end, now + kLook));
  }
  return !Interrupted();
}

Status AwaitHealth(Client& db, const std::string& what, std::chrono::seconds patience) {
  return AwaitPlan(db, what, patience, {});
}

Status AwaitRest(Client& db, const std::string& what, std::chrono::seconds patience) {
  return AwaitPlan(db, what, patience, {"moves"});
}

Status AwaitLeaders(Client& db, std::chrono::seconds patience) {
  return AwaitPlan(db, "leaders to be balanced", patience, {"moves", "transfers"});
}

}  // namespace decree::cli
