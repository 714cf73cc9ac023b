// Notices operations that do not finish, which no latency figure can show. Thread-safe.
#pragma once

#include <memory>

#include "kv/base/time.h"

namespace decree::store {

class PendingOperations {
 public:
  // The operation is pending until the last copy is destroyed, which may be after this object.
  using Ticket = std::shared_ptr<const void>;

  PendingOperations();

  Ticket Begin();
  // For how long calls of this have seen no operation finish, so a queue that advances is no stall.
  // One that others overtake may be stuck or just large: its age counts a quarter. Takes no lock.
  Duration StalledFor(Instant now) const;

 private:
  struct State;
  class Operation;

  const std::shared_ptr<State> state_;
};

}  // namespace decree::store
