// Carries operations from the program's threads to the Router's thread in batches, and keeps their
// callbacks until they are answered.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "kv/routing/router.h"

namespace decree::client {

// Must outlive the Router. Only Push may be called from another thread while the Router exists.
class OperationQueue {
 public:
  // Tells the deadline of an operation that starts now and should be kept for Restart; otherwise
  // nothing. Keeping costs a copy.
  using KeepUntil = std::function<std::optional<Instant>(const Operation&)>;
  void KeepForRestart(KeepUntil keep_until) { keep_until_ = std::move(keep_until); }

  // True if this begins a batch: then StartQueued or RefuseQueued must follow.
  [[nodiscard]] bool Push(std::uint64_t call, Operation&& operation, OperationCallback&& done);
  void StartQueued(Router& router);
  void RefuseQueued(const Error& why);
  // Ignores a call that is unknown or already answered.
  void Cancel(Router& router, std::uint64_t call);
  // Destroys a Router whose cluster is gone. A write that it may have applied ends with
  // kOutcomeUnknown. The other operations start again if they were kept, or end with kUnavailable.
  void Restart(std::unique_ptr<Router> old, Router& next, Instant now);

 private:
  struct Queued {
    std::uint64_t call = 0;
    Operation operation;
    OperationCallback done;
  };
  struct Started {
    std::uint64_t id = 0;  // the Router's
    OperationCallback done;
    std::unique_ptr<Operation> kept = nullptr;
    Instant deadline = {};  // if it is kept
  };

  void Start(Router& router, Queued&& queued);
  std::vector<Queued> TakeQueued();
  void Finish(std::uint64_t call, OperationResult&& result);

  std::mutex mutex_;
  std::vector<Queued> queued_;  // guarded by mutex_
  std::unordered_map<std::uint64_t, Started> started_;
  KeepUntil keep_until_;
  // While Restart destroys a Router: the calls that it cancels without an effect.
  std::optional<std::vector<std::uint64_t>> interrupted_;
};

}  // namespace decree::client
