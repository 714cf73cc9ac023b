// A batch: first every condition is judged, then everything is done, or nothing.
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/state/kv_apply.h"

namespace decree::store {

Result<CommandResult> KvApply::RunBatch(const std::vector<BatchOpView>& ops) {
  // All conditions are of the rows before the batch. No key is written twice in it, so that what
  // was found is what an operation replaces.
  std::vector<Current> found;
  CommandResult result;
  found.reserve(ops.size());
  result.ops.reserve(ops.size());
  for (const BatchOpView& op : ops) {
    Result<Current> current = Load(op.key, op.condition, found.size());
    if (!current) return current.error();
    if (!Holds(op.condition, current->version(), current->value)) {
      SOMETIMES(batch_condition_failed);
      const std::string name = "operation " + std::to_string(result.ops.size());
      CommandResult refusal = Refusal(Errc::kPreconditionFailed,
                                      name + ": the condition does not hold", current->version());
      refusal.ops = std::move(result.ops);
      return refusal;
    }
    result.ops.push_back({current->version(), false, 0});
    // The values of all keys together could be half a gigabyte, and only their sizes matter now.
    current->value = {};
    found.push_back(std::move(*current));
    if (DECREE_BUG_BATCH_CHECKS_AS_IT_GOES) result.ops.back() = RunOp(op, found.back());
  }
  SOMETIMES(batch_executed);
  if (DECREE_BUG_BATCH_CHECKS_AS_IT_GOES) return result;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const bool lost = DECREE_BUG_BATCH_LOSES_ITS_LAST_OP && i > 0 && i + 1 == ops.size();
    result.ops[i] = lost ? BatchOpResult{++facts_.last_version} : RunOp(ops[i], found[i]);
  }
  return result;
}

BatchOpResult KvApply::RunOp(const BatchOpView& op, const Current& current) {
  switch (op.kind) {
    case BatchOpKind::kPut:
      return Put(op.key, op.value, op.ttl_ms, current);
    case BatchOpKind::kDelete:
      return Delete(op.key, current);
    case BatchOpKind::kCheck:
      break;
  }
  BatchOpResult seen;
  seen.version = current.version();
  return seen;
}

}  // namespace decree::store
