// One watch: takes its pages from the backend's WatchHub, and hands their events to any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "client/src/run.h"
#include "decree/client.h"
#include "decree/client_backend.h"
#include "kv/routing/operation.h"

namespace decree::detail {

class WatchRun : public Run, public std::enable_shared_from_this<WatchRun> {
 public:
  // `done` gets this once every shard has begun; from then on it runs until End.
  WatchRun(std::shared_ptr<ClientBackend> backend, WatchScope scope, std::optional<WallMs> cursor,
           std::chrono::milliseconds timeout, Done<WatchRunPtr> done);
  void Start();
  void Cancel() override;

  ClientBackend& backend() const { return *backend_; }
  std::uint64_t NewWait() const { return backend_->NewCall(); }
  // What is there already, if nobody waits for it.
  std::optional<Result<WatchEvent>> TryNext();
  void Next(std::uint64_t wait, Done<WatchEvent> done);
  bool Forget(std::uint64_t wait);  // false: it is being answered, or was
  void CancelNext(std::uint64_t wait);
  std::uint64_t cursor() const;
  bool current() const;
  void End(Error why);  // everybody who waits gets it, and whoever asks later

 private:
  struct Wait {
    std::uint64_t id = 0;
    Done<WatchEvent> done;
  };
  // With the lock; whatever calls others is done without it.
  std::optional<Result<WatchEvent>> TakeLocked();
  void GoOn();  // answers who waits, on a thread of the backend, and asks for more
  void CheckAccessToKey(std::string key);
  void AskIfDrained();
  bool FollowRestore();
  void OnPage(OperationResult&& result);

  const std::shared_ptr<ClientBackend> backend_;
  mutable std::mutex mutex_;                              // guards what follows
  std::chrono::steady_clock::time_point deadline_;        // of the start
  std::uint64_t restores_followed_;                       // by the backend, when spec_ was made
  std::shared_ptr<const WatchSpec> spec_;                 // null once it has ended
  std::uint64_t call_ = 0;                                // under way; 0: none
  std::deque<WatchEvent> events_;
  std::uint64_t cursor_ = 0;
  std::chrono::steady_clock::time_point current_until_;
  Done<WatchRunPtr> started_;      // null once it has begun, or ended
  std::deque<Wait> waits_;
  std::optional<Error> end_;
};

}  // namespace decree::detail
