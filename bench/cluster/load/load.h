// The load engine of the benchmarks and the demo. It paces requests and records their outcomes.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

#include "bench/cluster/load/bench_client.h"
#include "bench/cluster/load/interval.h"

namespace decree::cli {

struct RequestOutcome {
  RequestKind kind = RequestKind::kRead;
  Status status;
  std::uint32_t shard = 0;
  std::size_t put_bytes = 0;
};
using RequestDone = std::function<void(const RequestOutcome&)>;
// Begins the request with that number, and calls `done` once, on any thread. In a closed loop it
// must not call `done` itself.
using RequestSource = std::function<void(std::uint64_t number, RequestDone done)>;

template <class T>
Status StatusOf(const Result<T>& result) {
  return result ? Status() : Status(result.error());
}

struct LoadOptions {
  // Above zero, requests are due at this rate (an open loop), and `in_flight` is only a limit.
  // Otherwise each response begins the next request (a closed loop).
  double rate = 0;
  std::size_t in_flight = 8192;
  std::uint32_t shards = 0;         // whose response gaps are recorded
  RequestCounts* counts = nullptr;  // of the client; the load resets them
  bool drops_backlog = false;       // at Stop, for a load whose latency is of no interest
};

// Call Start once, and then Stop. Times are seconds since the construction.
class Load {
 public:
  Load(RequestSource source, const LoadOptions& options, const std::string& first_interval);
  ~Load() { Stop(); }

  void Start();
  // Changes the number of clients of a closed loop that has started. Does nothing after Stop.
  void SetInFlight(std::size_t clients);
  // Begins an interval now or at a future time, and returns that time. Times must not decrease.
  double Enter(const std::string& name, double at_s = 0);
  // Begins an interval now, even if the name stays the same, and returns the time.
  double Cut(const std::string& name);
  // Waits for the requests that are in flight or due. A further call returns the same.
  const Timeline& Stop();

  double Now() const { return std::chrono::duration<double>(Clock::now() - began_).count(); }
  std::uint64_t requests() const { return next_; }
  std::uint64_t failed() const { return failed_; }
  const std::vector<std::string>& complaints() const { return complaints_; }  // after Stop

 private:
  using Clock = std::chrono::steady_clock;

  void RunOpenLoop();
  void Send(double due_s, std::size_t client);
  void OnOutcome(double due_s, std::size_t client, const RequestOutcome& outcome);
  // These need the mutex.
  void Begin(std::string name, double at_s);
  Interval& IntervalAt(double at_s);
  void EndGap(std::uint32_t shard, double now_s);

  const RequestSource source_;
  const LoadOptions options_;
  const Clock::time_point began_ = Clock::now();
  std::atomic<std::uint64_t> next_{0};
  std::atomic<std::uint64_t> failed_{0};
  std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t in_flight_ = 0;
  std::size_t clients_ = 0;    // of a closed loop; those beyond it end with their next response
  std::vector<bool> running_;  // by client
  std::optional<double> stopped_s_;
  Timeline timeline_;
  std::vector<double> last_success_s_;  // by shard
  std::vector<std::string> complaints_;
  std::thread thread_;
};

}  // namespace decree::cli
