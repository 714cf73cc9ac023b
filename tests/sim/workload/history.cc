#include "tests/sim/workload/history.h"

#include <algorithm>

#include "kv/base/frame.h"

namespace decree::sim {
namespace {

using linearizability::If;
using linearizability::Kind;

If ToIf(const Condition& condition) {
  switch (condition.kind) {
    case ConditionKind::kAbsent:
      return If::kAbsent;
    case ConditionKind::kVersionIs:
      return If::kVersionIs;
    case ConditionKind::kValueIs:
      return If::kValueIs;
    default:
      return If::kAlways;
  }
}

Kind ToKind(OperationKind kind) {
  if (kind == OperationKind::kPut || kind == OperationKind::kBatch) return Kind::kPut;
  return kind == OperationKind::kDelete ? Kind::kDelete : Kind::kGet;
}

// That the key had this version then: as a write that failed for it, whatever its condition.
void LookedAt(std::uint64_t version, linearizability::Operation* operation) {
  operation->kind = Kind::kPut;
  operation->condition = version == 0 ? If::kVersionIs : If::kAbsent;
  operation->if_version = UINT64_MAX;
  operation->condition_failed = true;
  operation->version = version;
}

}  // namespace

std::uint64_t History::Called(const Operation& operation, const std::string& who,
                              const std::vector<std::string>& keys) {
  Entry entry;
  for (const std::string& key : keys) {
    Operation get;
    get.key = key;
    entry.page.push_back(Called(get, who + " page"));
    entries_[entry.page.back()].dropped = true;  // until the page is there
  }
  counts_.called -= keys.size();
  counts_.unknown -= keys.size();
  const bool scan = operation.kind == OperationKind::kScan;
  entry.batch = operation.kind == OperationKind::kBatch;
  if (entry.batch) AddParts(entry, operation, who);
  entry.scan = scan;
  entry.dropped = scan || entry.batch;
  entry.limit = operation.scan.limit;
  entry.stale = !scan && operation.consistency == Consistency::kStale;
  if (operation.kind == OperationKind::kPut) {
    puts_[{operation.key, operation.value}] = entries_.size();
  }
  entry.key = operation.key;
  entry.operation.kind = ToKind(operation.kind);
  entry.operation.value = operation.value;
  entry.operation.condition = ToIf(operation.condition);
  entry.operation.if_version = operation.condition.version;
  entry.operation.if_value = operation.condition.value;
  entry.operation.called = world_.Stamp();
  entry.operation.who = who;
  entries_.push_back(std::move(entry));
  ++counts_.called;
  ++counts_.unknown;
  world_.Trace("called", 0, entries_.size(), Hash64(operation.key + operation.value));
  return entries_.size() - 1;
}

std::uint64_t History::Counted(const Operation& operation, const std::string& who) {
  const std::uint64_t handle = Called(operation, who);
  entries_[handle].counted_only = entries_[handle].dropped = true;
  return handle;
}

void History::Answered(std::uint64_t handle, const OperationResult& result) {
  Entry& entry = entries_[handle];
  if (entry.settled) return world_.Fail("an operation on " + entry.key + " was answered twice");
  entry.settled = true;
  world_.Trace("answered", 0, handle, static_cast<std::uint64_t>(result.code));
  if (entry.scan) SettlePage(entry, result);
  if (entry.batch) SettleBatch(entry, result);
  Settle(entry, result);
}

// In the order of their keys, none that was not asked for, no more than were.
void History::JudgePage(const Entry& scan, const OperationResult& result) {
  const std::vector<ScanRow>& rows = result.scan.rows;
  if (rows.size() > scan.limit) world_.Fail("a page holds more rows than were asked for");
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (i > 0 && rows[i].key <= rows[i - 1].key) {
      world_.Fail("a page has " + rows[i].key + " after " + rows[i - 1].key);
    }
    const bool asked = std::any_of(scan.page.begin(), scan.page.end(), [&](std::uint64_t handle) {
      return entries_[handle].key == rows[i].key;
    });
    if (!asked) world_.Fail("a page holds " + rows[i].key + ", which nobody asked for");
  }
}

void History::SettlePage(const Entry& scan, const OperationResult& result) {
  if (result.code == Errc::kOk) JudgePage(scan, result);
  for (const std::uint64_t handle : scan.page) {
    Entry& entry = entries_[handle];
    entry.settled = true;
    if (result.code != Errc::kOk) continue;
    // What a page leaves out below its last row is absent; what is above it, nobody has said.
    const bool passed = result.scan.complete ||
                        (!result.scan.rows.empty() && entry.key < result.scan.rows.back().key);
    entry.dropped = !passed;
    entry.operation.answered = world_.Stamp();
    for (const ScanRow& row : result.scan.rows) {
      if (row.key != entry.key) continue;
      entry.dropped = false;
      entry.operation.read = row.value;
      entry.operation.version = row.version;
    }
  }
}

void History::AddParts(Entry& batch, const Operation& operation, const std::string& who) {
  for (const BatchOp& op : operation.ops) {
    batch.crosses_shards |= ShardOf(op.key, shards_) != ShardOf(operation.ops[0].key, shards_);
    Operation part;
    if (op.kind == BatchOpKind::kPut) part.kind = OperationKind::kPut;
    if (op.kind == BatchOpKind::kDelete) part.kind = OperationKind::kDelete;
    part.key = op.key;
    part.value = op.value;
    part.condition = op.condition;
    batch.page.push_back(Called(part, who + " batch"));
    entries_.back().dropped = op.kind == BatchOpKind::kCheck;  // until it is answered
  }
  counts_.called -= operation.ops.size();
  counts_.unknown -= operation.ops.size();
}

void History::SettleBatch(const Entry& batch, const OperationResult& result) {
  const std::vector<BatchOpResult>& ops = result.command.ops;
  const bool failed = result.code == Errc::kPreconditionFailed;
  const bool done = result.code == Errc::kOk;
  if (failed ? ops.size() >= batch.page.size() : done && ops.size() != batch.page.size()) {
    return world_.Fail("a batch of " + std::to_string(batch.page.size()) +
                       " operations was answered with " + std::to_string(ops.size()));
  }
  if (!done && !failed && MaybeApplied(result.code)) return;  // open for ever
  for (std::size_t i = 0; i < batch.page.size(); ++i) {
    Entry& part = entries_[batch.page[i]];
    part.settled = true;
    const bool told = i == ops.size() || (i < ops.size() && !batch.crosses_shards);
    part.dropped = !done && !(failed && told);
    if (part.dropped) continue;
    part.operation.answered = world_.Stamp();
    if (done) {
      SettlePart(part, ops[i]);
    } else if (i < ops.size()) {
      LookedAt(ops[i].version, &part.operation);
    } else {
      if (part.operation.kind == Kind::kGet) part.operation.kind = Kind::kPut;
      part.operation.condition_failed = true;
      part.operation.version = result.command.version;
    }
  }
}

void History::SettlePart(Entry& part, const BatchOpResult& result) {
  linearizability::Operation& operation = part.operation;
  if (operation.kind == Kind::kGet) return LookedAt(result.version, &operation);
  const bool put = operation.kind == Kind::kPut;
  operation.version = result.version;
  operation.existed = put ? !result.created : result.created;
  if (put) seen_[part.key] = {operation.value, result.version};
}

void History::JudgeStale(const Entry& entry, const OperationResult& result) {
  if (result.code != Errc::kOk) return;
  const auto put = puts_.find({entry.key, result.read.value});
  if (put == puts_.end()) {
    return world_.Fail("a stale read of " + entry.key + " made up " + result.read.value);
  }
  const linearizability::Operation& operation = entries_[put->second].operation;
  if (operation.answered && operation.version != result.read.version) {
    world_.Fail("a stale read of " + entry.key + " gave " + result.read.value + " another version");
  }
}

void History::Settle(Entry& entry, const OperationResult& result) {
  linearizability::Operation& operation = entry.operation;
  const bool read = operation.kind == Kind::kGet;
  const bool absent = read && result.code == Errc::kNotFound;
  const bool failed = !read && result.code == Errc::kPreconditionFailed;
  if (result.code != Errc::kOk && !absent && !failed) {
    if (!read && MaybeApplied(result.code)) return;  // open for ever
    entry.dropped = true;
    --counts_.unknown;
    ++counts_.refused;
    return;
  }
  --counts_.unknown;
  ++(failed ? counts_.condition_failed : counts_.ok);
  if (entry.scan || entry.batch || entry.counted_only) return;
  operation.answered = world_.Stamp();
  operation.condition_failed = failed;
  if (read) {
    if (!absent) operation.read = result.read.value;
    operation.version = absent ? 0 : result.read.version;
    entry.dropped = entry.stale || entry.dropped;
    if (entry.stale) return JudgeStale(entry, result);
    if (!absent) seen_[entry.key] = {result.read.value, result.read.version};
    return;
  }
  operation.version = result.command.version;
  if (failed) return;
  const bool put = operation.kind == Kind::kPut;
  operation.existed = put ? !result.command.created : result.command.created;
  if (put) seen_[entry.key] = {operation.value, operation.version};
}

void History::Check() {
  std::map<std::string, std::vector<linearizability::Operation>> by_key;
  for (const Entry& entry : entries_) {
    if (!entry.dropped) by_key[entry.key].push_back(entry.operation);
  }
  for (const auto& [key, operations] : by_key) {
    judged_ += operations.size();
    const linearizability::Answer answer = linearizability::CheckKey(operations);
    if (answer.verdict == linearizability::Verdict::kLinearizable) continue;
    world_.Fail("the history of key " + key + " does not fit: " + answer.detail);
  }
}

}  // namespace decree::sim
