// The few threads that run a disk's flushes, checkpoints and digests, and the record of whether a
// replica's rows are still in use by one of them. In a simulator there are none: each job is then a
// task of the one thread that there is.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "decree/result.h"
#include "kv/base/executor.h"
#include "kv/base/process_exit.h"
#include "kv/fs/io_scheduler.h"

namespace decree::store {

// One opening of a replica's rows. The database may outlive its engine in views and running jobs;
// the directory must not be opened, replaced or removed before that ends. Thread-safe.
class RowsUse {
 public:
  void EngineGone();
  void DatabaseOpened();  // each is followed by one DatabaseClosed
  void DatabaseClosed();
  void JobQueued();
  void JobDone();
  bool engine_alive() const;
  bool busy() const;  // jobs keep the database
  // Waits for background jobs of a closed engine. kConflict if the engine or a view still holds on.
  Status AwaitClosed();

  // As in Engine. Only errors that say that a file is unreadable are passed on.
  void SetDamageListener(std::function<void(const Error&)> listener);
  void OnReadError(const Error& error);

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool engine_alive_ = true;
  std::size_t databases_ = 0;
  std::size_t jobs_ = 0;
  std::function<void(const Error&)> damage_listener_;
};

class BackgroundPool {
 public:
  explicit BackgroundPool(std::size_t threads);
  // Starts a thread only when a job would otherwise wait.
  struct OnDemand {
    std::size_t max_threads = 1;
    const char* thread_name = "";
    std::shared_ptr<IoScheduler> scheduler = {};  // if set, it paces the jobs
    std::function<IoPriority()> priority = {};
    PausableScope::Work work = PausableScope::Work::kMaintenance;
  };
  explicit BackgroundPool(OnDemand on_demand) : on_demand_(std::move(on_demand)) {}
  // Without threads: `later` runs a task later, on the caller's thread.
  explicit BackgroundPool(std::function<void(Task)> later);
  ~BackgroundPool() { Stop(); }
  // `use` is null for a job that touches no rows. False after Stop: the job was dropped and will
  // never run.
  bool Submit(std::shared_ptr<RowsUse> use, Task job);
  void Stop();  // runs what is queued, then ends the threads
  // Before waiting for the jobs of rows: without threads nobody else would run them, and from a job
  // they may stand behind this one. Runs what is queued until they have ended or run elsewhere.
  void Help(const RowsUse& use);

 private:
  struct Job {
    std::shared_ptr<RowsUse> use;
    Task run;
  };
  void AddThread();
  void Run();
  bool RunFirst();  // false: nothing is queued
  static void Finish(Job job);

  const std::function<void(Task)> later_;
  const std::shared_ptr<BackgroundPool*> self_;  // for tasks that may come after the end
  const OnDemand on_demand_{0};
  std::mutex mutex_;
  std::deque<std::condition_variable> wakes_;  // one per thread
  // The thread that became idle last is woken first, because its caches are still warm.
  std::vector<std::condition_variable*> idle_;
  std::deque<Job> jobs_;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace decree::store
