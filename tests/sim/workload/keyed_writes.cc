#include "tests/sim/workload/keyed_writes.h"

#include <algorithm>
#include <iterator>

#include "kv/base/codec.h"

namespace decree::sim {
namespace {

// Well within the time for which answers are kept (seed_run.cc), however clocks jump.
constexpr Nanos kRepeatedFor = 100 * kSeconds;
constexpr std::size_t kRepeatable = 64;  // the latest ones

// What another request under the same key differs in.
std::string Content(const Operation& operation) {
  std::string content = operation.value;
  for (const BatchOp& op : operation.ops) content += "," + op.value;
  return content;
}

// False: it has nothing to change.
bool Change(Operation& operation) {
  if (operation.kind == OperationKind::kPut) return operation.value += "?", true;
  for (BatchOp& op : operation.ops) {
    if (op.kind == BatchOpKind::kPut) return op.value += "?", true;
  }
  return false;
}

bool IsAnswer(Errc code) { return code == Errc::kOk || code == Errc::kPreconditionFailed; }

}  // namespace

KeyedWrites::Write* KeyedWrites::Find(const Operation& operation) {
  const auto at = writes_.find(std::stoull(operation.idempotency_key));
  return at == writes_.end() ? nullptr : &at->second;
}

std::optional<Operation> KeyedWrites::Again() {
  if (writes_.empty()) return std::nullopt;
  const std::size_t back = world_.random().Below(std::min(kRepeatable, writes_.size()));
  const Write& write = std::next(writes_.rbegin(), static_cast<std::ptrdiff_t>(back))->second;
  if (write.refused || write.called + kRepeatedFor < world_.now()) return std::nullopt;
  Operation again = write.operation;
  if (again.kind != OperationKind::kDelete && world_.random().Chance(0.1) && write.answer) {
    Change(again);
  }
  return again;
}

bool KeyedWrites::Called(const Operation& operation, const std::string& who) {
  Write* write = Find(operation);
  if (write == nullptr) {
    writes_[std::stoull(operation.idempotency_key)] = {operation, history_.Called(operation, who),
                                                       world_.now(), 1};
    return true;
  }
  if (Content(write->operation) == Content(operation)) ++write->under_way;
  return false;
}

void KeyedWrites::Answered(const Operation& operation, const OperationResult& result) {
  Write& write = *Find(operation);
  if (Content(write.operation) != Content(operation)) return JudgeOther(operation, result);
  --write.under_way;
  if (IsAnswer(result.code)) {
    std::string answer = Encode(result.command);
    if (!write.answer) {
      write.answer = std::move(answer);
      write.overlapped = write.under_way > 0;
      return history_.Answered(write.handle, result);
    }
    ++judged_;
    if (*write.answer == answer) return;
    return world_.Fail("a write of " + operation.key + " that was sent again under key " +
                       operation.idempotency_key + " got another answer than before");
  }
  if (result.code == Errc::kNoSpace && write.answer && !write.overlapped) {
    return world_.Fail("a write of " + operation.key + " that was sent again under key " +
                       operation.idempotency_key + " got another answer than before: no space");
  }
  write.unknown |= MaybeApplied(result.code);
  if (write.answer || write.unknown || write.under_way > 0) return;
  write.refused = true;
  history_.Answered(write.handle, result);
}

void KeyedWrites::JudgeOther(const Operation& operation, const OperationResult& result) {
  if (!IsAnswer(result.code)) return;
  world_.Fail("key " + operation.idempotency_key + " was taken for another write of " +
              operation.key);
}

}  // namespace decree::sim
