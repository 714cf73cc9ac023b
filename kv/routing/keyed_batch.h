// A batch with an idempotency key. It first claims the key (kv/routing/idempotency.h), and is sent
// only if that succeeds. Both steps share the batch's timeout.
#pragma once

#include "kv/routing/composite_operation.h"

namespace decree {

class KeyedBatch final : public CompositeOperation {
 public:
  KeyedBatch(OperationRunner& runner, Operation&& batch, OnceToken once);

 private:
  void Begin() override;
  ShardId HomeBy(txn::HomeRule rule) const;
  void Claim();
  void OnClaimed(const OperationResult& result);

  Operation batch_;
  const OnceToken once_;
  // Only the home remembers the response, so the first claim fixes the rule for all repeats.
  txn::HomeRule rule_ = txn::HomeRule::kHighestShard;
  bool tried_other_rule_ = false;
};

}  // namespace decree
