// The threads of a backup, whose calls to nodes block. They share the stop condition of the thread
// that starts them.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "kv/base/host_process.h"
#include "kv/base/interrupt.h"
#include "kv/base/process_exit.h"

namespace decree::bulk {

// Runs `job` for each shard, on up to `threads` threads. Starts no job after the first error, and
// returns that error.
inline Status ForEachShard(std::uint32_t shards, std::uint32_t threads,
                           const std::function<Status(std::uint32_t shard)>& job) {
  std::atomic<std::uint32_t> next{0};
  std::atomic<bool> failed{false};
  Status first;
  const auto work = [&, stop = StopScope::current()] {
    const StopScope scope(stop);
    for (std::uint32_t shard = next++; shard < shards && !failed; shard = next++) {
      const PausableScope pausable(PausableScope::Work::kMaintenance);
      Status done = job(shard);
      if (!done && !failed.exchange(true)) first = std::move(done);
    }
  };
  std::vector<std::thread> workers(std::min(threads, shards));
  for (std::thread& worker : workers) worker = StartThread(work);
  for (std::thread& worker : workers) worker.join();
  return first;
}

// Interrupts the calling thread's work after `limit`, or when its present stop condition does.
class TimeLimit {
 public:
  explicit TimeLimit(std::chrono::milliseconds limit)
      : late_([deadline = std::chrono::steady_clock::now() + limit, outer = StopScope::current()] {
          return std::chrono::steady_clock::now() >= deadline || (outer != nullptr && (*outer)());
        }) {}

 private:
  const StopCondition late_;
  const StopScope scope_{&late_};
};

// Runs `job` after each `interval`, on its own thread. The destructor waits for a running job.
class PeriodicJob {
 public:
  PeriodicJob(std::chrono::milliseconds interval, std::function<void()> job)
      : job_(std::move(job)), thread_(StartThread([this, interval, stop = StopScope::current()] {
          const StopScope scope(stop);
          while (Sleep(interval)) job_();
        })) {}
  ~PeriodicJob() {
    {
      const std::lock_guard lock(mutex_);
      stopped_ = true;
    }
    wake_.notify_all();
    thread_.join();
  }

 private:
  bool Sleep(std::chrono::milliseconds interval) {
    std::unique_lock lock(mutex_);
    return !wake_.wait_for(lock, interval, [this] { return stopped_; });
  }

  const std::function<void()> job_;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopped_ = false;
  std::thread thread_;
};

}  // namespace decree::bulk
