// The load of a benchmark: half reads, half writes of random keys through the C++ client. Closed
// (so many under way at any time) to find what the cluster can do, open (at a rate, whatever comes
// back) to measure: latency counts from the moment a request was due. Every answer is judged.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "bench/cluster/load/bench_client.h"
#include "bench/cluster/load/bench_judge.h"
#include "bench/cluster/load/load_loop.h"
#include "decree/client.h"
#include "kv/base/histogram.h"

namespace decree::cli {

struct BenchLoadOptions {
  std::uint32_t shards = 64;
  std::uint64_t keys = 10'000;
  std::size_t value_bytes = 256;
  std::uint64_t seed = 1;
  std::shared_ptr<const RequestCounts> counts;  // of the client; none: not reported
};

struct BenchPhase {
  std::string name;
  double seconds = 0;
  std::uint64_t completed = 0;  // with success, while the phase lasted, whenever they were due
  // Of the requests that were due in the phase; those that failed count with the time they took.
  Histogram reads;
  Histogram writes;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;  // of the failed: the outcome is not known
  // Of the requests that were answered in the phase.
  std::uint64_t retries = 0;
  std::uint64_t redirects = 0;
  // By shard: the longest time in which it answered nothing with success.
  std::vector<std::int64_t> gaps_ns;
};

// One second of the measured load, so that a plot shows what percentiles of a phase hide.
struct BenchSecond {
  std::uint64_t completed = 0;  // with success in it, whenever they were due
  std::uint64_t failed = 0;     // of those that were due in it
  Histogram latency;            // of all that were due in it
};

class BenchLoad {
 public:
  BenchLoad(Client& db, BenchLoadOptions options);
  ~BenchLoad() { Stop(); }

  Status Fill();  // writes every key once
  // Operations a second with so many under way.
  double MeasureMost(std::size_t in_flight, std::chrono::duration<double> length);
  void Start(double rate, const std::string& phase);
  void Enter(const std::string& phase);  // requests due from now on count there
  void Stop();                           // waits for what is under way

  // After Stop.
  // Reads and judges every key once, so that a lost write shows, and closes the history.
  Status ReadBack();
  const std::vector<BenchPhase>& phases() const {
    return phases_;
  }  // the first: filling, unmeasured
  const std::vector<BenchSecond>& seconds() const { return seconds_; }  // whole ones, since Start
  const VersionJudge& judge() const { return judge_; }
  std::vector<std::string> complaints() const;

 private:
  Status ForEachKey(
      const std::function<void(const std::string& key, std::function<void(Status)> done)>& start);
  using Clock = LoadLoop::Clock;
  struct Request {
    std::size_t phase = 0;
    Clock::time_point due;
    std::string key;
    std::uint64_t floor = 0;         // of a read
    std::uint64_t write_number = 0;  // of a write
  };

  void Send(std::uint64_t number, Clock::time_point due);
  void OnWritten(const Request& request, const Result<Version>& version);
  void OnRead(const Request& request, const Result<Value>& value);
  void JudgeWrite(std::uint64_t number, const Result<Version>& version);
  Status JudgeRead(const std::string& key, std::uint64_t floor, const Result<Value>& value);
  void Count(const Request& request, bool write, const Status& outcome);
  void BeginPhase(const std::string& name, Clock::time_point now);
  void EndPhase(Clock::time_point now);
  std::size_t phase() const;
  BenchSecond& SecondOf(Clock::time_point at);

  Client& db_;
  const BenchLoadOptions options_;
  VersionJudge judge_;
  std::atomic<bool> stopped_{false};
  mutable std::mutex mutex_;
  std::size_t phase_ = 0;
  Clock::time_point phase_began_;
  std::uint64_t retries_before_ = 0;  // the present phase
  std::uint64_t redirects_before_ = 0;
  std::vector<BenchPhase> phases_;
  Clock::time_point began_ = Clock::time_point::max();  // what is measured second by second
  std::vector<BenchSecond> seconds_;
  std::vector<Clock::time_point> last_success_;  // by shard
  std::vector<std::string> complaints_;
  LoadLoop loop_;  // last: its requests use everything above
};

}  // namespace decree::cli
