#include "tests/sim/workload/expiry_load.h"

#include <utility>

namespace decree::sim {
namespace {

constexpr unsigned kBatchesInARow = 2;

}  // namespace

void ExpiryLoad::StartAny() {
  if (!std::exchange(busy_, true)) SendBatch(kBatchesInARow);
}

ShardId ExpiryLoad::ShardOfKey(const std::string& key) { return client_.cluster().CellOf(key); }

// To the judge, a touch is a put of the same value.
Operation ExpiryLoad::AsPlain(const BatchOp& op) {
  Operation plain;
  plain.kind = Writes(op.kind) ? OperationKind::kPut : OperationKind::kGet;
  plain.key = op.key;
  plain.value = op.kind == BatchOpKind::kPut ? op.value : values_[op.key];
  plain.ttl_ms = op.ttl_ms;
  return plain;
}

void ExpiryLoad::SendBatch(unsigned remaining) {
  busy_ = remaining > 0;
  if (!busy_) return;
  Random& random = client_.random();
  Operation batch = BatchOf({});
  for (const char* name : {"a", "b", "c"}) {
    BatchOp op{.key = "ttl-batch" + std::to_string(generation_) + name};
    if (remaining < kBatchesInARow || random.Chance(0.2)) {
      op.kind = random.Chance(0.4) ? BatchOpKind::kTouch : BatchOpKind::kGet;
    }
    if (op.kind == BatchOpKind::kPut) op.value = std::to_string(client_.NextNumber());
    if (Writes(op.kind)) op.ttl_ms = random.Between(1, random.Chance(0.6) ? 25 : 2'000);
    judge_.Called(AsPlain(op), ShardOfKey(op.key));
    batch.ops.push_back(std::move(op));
  }
  client_.Send(batch, [this, batch, remaining](const OperationResult& result) {
    Judge(batch, result);
    SendBatch(remaining - 1);
  });
}

void ExpiryLoad::Judge(const Operation& batch, const OperationResult& result) {
  // Keys that may still be written say nothing any more.
  if (OutcomeOf(result) == linearizability::Outcome::kUnknown) ++generation_;
  if (result.code == Errc::kPreconditionFailed) {
    const std::string& absent = batch.ops.at(result.command.ops.size()).key;
    judge_.Answered({.key = absent}, ShardOfKey(absent), {.code = Errc::kNotFound});
  }
  if (result.code != Errc::kOk) return;
  const AppliedChecker& applied = client_.cluster().network().core_checker().applied();
  for (std::size_t i = 0; i < batch.ops.size(); ++i) {
    const Operation plain = AsPlain(batch.ops[i]);
    const ShardId shard = ShardOfKey(plain.key);
    const std::uint64_t version = result.command.ops.at(i).version;
    OperationResult part{.code = version == 0 ? Errc::kNotFound : Errc::kOk};
    if (plain.kind == OperationKind::kGet) {
      part.read.value = result.command.values.at(i);
    } else {
      part.command.expires_at_ms = applied.TimeOf(plain.key, version) + plain.ttl_ms;
      values_[plain.key] = plain.value;
    }
    judge_.Answered(plain, shard, part);
  }
}

}  // namespace decree::sim
