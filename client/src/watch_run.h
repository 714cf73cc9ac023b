// One watch over all shards: keeps asking them, and hands out what comes. Answers come on the
// backend's threads, of which an embedded node has several.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "client/src/run.h"
#include "decree/client.h"
#include "decree/client_backend.h"
#include "kv/routing/caller.h"
#include "kv/routing/key_watch.h"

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
  void End(Error why);  // everybody who waits gets it, and whoever asks later

 private:
  struct Wait {
    std::uint64_t id = 0;
    Done<WatchEvent> done;
  };
  struct Poll {
    std::uint64_t call = 0;
    ShardId shard;
    Operation operation;
  };
  using Polls = std::vector<Poll>;
  // With the lock; whatever calls others is done without it.
  std::optional<Result<WatchEvent>> TakeLocked();
  Polls NextLocked();
  void GoOn();  // answers who waits, on a thread of the backend, and asks for more
  void CheckAccessToKey();
  void Ask(Polls polls);
  void OnAnswer(std::uint64_t call, ShardId shard, OperationResult result);

  const std::shared_ptr<ClientBackend> backend_;
  const WatchScope scope_;
  const std::optional<WallMs> first_cursor_;
  const std::chrono::steady_clock::time_point deadline_;  // of the start
  mutable std::mutex mutex_;                              // guards what follows
  std::optional<KeyWatch> watch_;
  std::set<std::uint64_t> calls_;  // under way
  Done<WatchRunPtr> started_;      // null once it has begun, or ended
  std::deque<Wait> waits_;
  std::optional<Error> end_;
};

}  // namespace decree::detail
