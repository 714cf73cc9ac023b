// Carries operations from the program's threads to the Router's thread in batches, and keeps their
// callbacks until they are answered.
#pragma once

#include <cstdint>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "kv/routing/router.h"

namespace decree::client {

// Must outlive the Router. Only Push may be called from another thread while the Router exists.
class OperationQueue {
 public:
  // True if this begins a batch: then StartQueued or RefuseQueued must follow.
  [[nodiscard]] bool Push(std::uint64_t call, Operation&& operation, OperationCallback&& done);
  void StartQueued(Router& router);
  void RefuseQueued(const Error& why);
  // Ignores a call that is unknown or already answered.
  void Cancel(Router& router, std::uint64_t call);

 private:
  struct Queued {
    std::uint64_t call = 0;
    Operation operation;
    OperationCallback done;
  };
  struct Started {
    std::uint64_t id = 0;  // the Router's
    OperationCallback done;
  };

  std::vector<Queued> TakeQueued();
  void Finish(std::uint64_t call, OperationResult&& result);

  std::mutex mutex_;
  std::vector<Queued> queued_;  // guarded by mutex_
  std::unordered_map<std::uint64_t, Started> started_;
};

}  // namespace decree::client
