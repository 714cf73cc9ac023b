// The base of operations that take several requests, called parts. It waits for the shard map,
// keeps track of the parts, and cancels those that are left when the operation ends.
//
// An instance must be owned by a shared_ptr. Its runner must cancel it before being destroyed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "kv/routing/operation_runner.h"

namespace decree {

class CompositeOperation : public std::enable_shared_from_this<CompositeOperation> {
 public:
  CompositeOperation(OperationRunner& runner, Duration timeout);
  virtual ~CompositeOperation() = default;

  // Must be called once. `done` runs exactly once, and never inside this call.
  void Run(OperationCallback done);
  // Ends the operation inside this call, unless it has ended.
  void Cancel(const Error& reason);

 protected:
  // Starts a part with that callback, and returns the runner's id for it.
  using Starter = std::function<std::uint64_t(OperationCallback)>;

  // Called when there is a map. It may run inside Run, so it must not call Finish.
  virtual void Begin() = 0;
  // Called once with the result, however the operation ends.
  virtual void OnEnd(OperationResult& /*result*/) {}

  // `done` does not run once the operation has ended.
  void StartPart(const Starter& start, OperationCallback done);
  // The result of this part is that of the operation, also after Cancel, because only the part
  // knows whether its write was sent. No other part may be running.
  void StartLastPart(const Starter& start);
  // The runner may be gone afterwards.
  void Finish(OperationResult&& result);
  void FinishLater(const Error& outcome);

  OperationRunner& runner() const { return runner_; }
  RoutingTable& table() const { return runner_.table(); }
  bool ended() const { return !done_; }
  Duration TimeLeft() const;  // at least 1 ms

 private:
  OperationRunner& runner_;
  const Instant deadline_;
  OperationCallback done_;                        // null once it has ended
  std::map<std::uint64_t, std::uint64_t> parts_;  // the runner's ids, in the order of their start
  std::uint64_t started_parts_ = 0;
  bool in_last_part_ = false;
};

}  // namespace decree
