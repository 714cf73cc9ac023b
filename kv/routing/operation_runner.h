// A Router as its own parts see it.
#pragma once

#include <cstdint>

#include "kv/routing/caller.h"

namespace decree {

class OperationRunner {
 public:
  virtual ~OperationRunner() = default;

  virtual Executor& executor() = 0;
  virtual RoutingTable& table() = 0;
  virtual Caller& caller() = 0;
  // These two return an id for Cancel. `done` runs exactly once, and never inside the call.
  virtual std::uint64_t Start(Operation&& operation, OperationCallback done) = 0;
  // The write first waits in the BulkQueue.
  virtual std::uint64_t StartBulk(Operation&& write, OperationCallback done) = 0;
  // Also takes the ids of the Caller. Ends the operation inside this call, unless it has ended.
  virtual void Cancel(std::uint64_t id, const Error& reason) = 0;
};

}  // namespace decree
