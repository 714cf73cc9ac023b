// Runs numbered jobs on several threads, and hands their output to the calling thread in the order
// of the numbers. A job that is too far ahead waits, which bounds the memory.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "kv/base/check.h"
#include "kv/base/host_process.h"

namespace decree::bulk {

// `Piece` has a size() in bytes.
template <class Piece>
class OrderedJobs {
 public:
  using Emit = std::function<bool(Piece)>;  // false: the job is to stop
  using Job = std::function<Status(std::uint32_t number, const Emit&)>;
  struct Limits {
    std::uint32_t jobs = 1;         // that have begun, and whose output is not all taken
    std::size_t bytes_per_job = 0;  // one piece may exceed it
  };

  // Starts the jobs from `first` up to `end`.
  OrderedJobs(std::uint32_t first, std::uint32_t end, Limits limits, Job job)
      : end_(end), limits_(limits), job_(std::move(job)), next_(first), taking_(first) {
    DECREE_CHECK(first <= end && limits.jobs > 0);
    threads_.resize(std::min(limits.jobs, end - first));
    for (std::thread& thread : threads_) thread = StartThread([this] { Work(); });
  }
  ~OrderedJobs() {
    {
      const std::lock_guard lock(mutex_);
      stopped_ = true;
    }
    changed_.notify_all();
    for (std::thread& thread : threads_) thread.join();
  }
  OrderedJobs(const OrderedJobs&) = delete;
  OrderedJobs& operator=(const OrderedJobs&) = delete;

  // Passes all pieces of the next job to `take`. Returns the first error of either.
  Status TakeNext(const std::function<Status(const Piece&)>& take) {
    std::unique_lock lock(mutex_);
    DECREE_CHECK(taking_ < end_);
    Output& output = outputs_[taking_];
    while (true) {
      changed_.wait(lock, [&] { return !output.pieces.empty() || output.end; });
      if (output.pieces.empty()) break;
      const Piece piece = std::move(output.pieces.front());
      output.pieces.pop_front();
      output.bytes -= piece.size();
      changed_.notify_all();
      lock.unlock();
      if (Status taken = take(piece); !taken) return taken;
      lock.lock();
    }
    Status end = *std::move(output.end);
    outputs_.erase(taking_++);
    changed_.notify_all();
    return end;
  }

 private:
  struct Output {
    std::deque<Piece> pieces;
    std::size_t bytes = 0;
    std::optional<Status> end;
  };

  void Work() {
    std::unique_lock lock(mutex_);
    while (true) {
      changed_.wait(lock, [this] { return stopped_ || next_ - taking_ < limits_.jobs; });
      if (stopped_ || failed_ || next_ == end_) return;
      const std::uint32_t number = next_++;
      Output& output = outputs_[number];
      lock.unlock();
      Status end = job_(number, [&](Piece piece) { return Add(output, std::move(piece)); });
      lock.lock();
      failed_ = failed_ || !end;
      output.end = std::move(end);
      changed_.notify_all();
    }
  }

  bool Add(Output& output, Piece piece) {
    std::unique_lock lock(mutex_);
    output.bytes += piece.size();
    output.pieces.push_back(std::move(piece));
    changed_.notify_all();
    changed_.wait(lock, [&] { return stopped_ || output.bytes <= limits_.bytes_per_job; });
    return !stopped_;
  }

  const std::uint32_t end_;
  const Limits limits_;
  const Job job_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::uint32_t, Output> outputs_;
  std::uint32_t next_;
  std::uint32_t taking_;
  bool failed_ = false;  // the taker ends at that job, so later ones need not begin
  bool stopped_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace decree::bulk
