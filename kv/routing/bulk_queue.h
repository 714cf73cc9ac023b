// Bulk writes wait here, in order, until the BulkPacer lets them start. Their timeout begins only
// then, because yielding to other clients must not make them fail.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "kv/routing/bulk_pacer.h"
#include "kv/routing/composite_operation.h"

namespace decree {

class BulkQueue {
 public:
  explicit BulkQueue(OperationRunner& runner) : runner_(runner) {}

  // The returned operation joins the queue when it is run. It must end before the queue does.
  std::shared_ptr<CompositeOperation> MakeWrite(Operation&& write);
  // No write starts afterwards. Those that wait must still be cancelled.
  void Close() { closed_ = true; }

 private:
  class Write;
  void StartDueWrites();

  OperationRunner& runner_;
  BulkPacer pacer_;
  std::map<std::uint64_t, Write*> waiting_;  // by position
  std::uint64_t last_position_ = 0;
  Timer timer_;
  bool closed_ = false;
};

}  // namespace decree
