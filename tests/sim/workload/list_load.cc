#include "tests/sim/workload/list_load.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "tests/sim/workload/snapshot_reads.h"

namespace decree::sim {
namespace {

constexpr std::size_t kMaxListLength = 12;  // then another key takes its place

linearizability::List ParseList(const std::string& value) {
  linearizability::List list;
  std::istringstream elements(value);
  for (std::uint64_t element = 0; elements >> element;) list.push_back(element);
  return list;
}

// What the gets of a successful request found.
std::map<std::string, ReadResult> RowsRead(const Operation& operation,
                                           const OperationResult& result) {
  std::map<std::string, ReadResult> rows;
  if (operation.kind == OperationKind::kGet) rows[operation.key] = result.read;
  if (operation.kind == OperationKind::kScan) rows[operation.scan.prefix] = {};
  for (const ScanRow& row : result.scan.rows) rows[row.key] = {row.value, row.version};
  for (std::size_t i = 0; i < operation.ops.size(); ++i) {
    if (operation.ops[i].kind != BatchOpKind::kGet) continue;
    rows[operation.ops[i].key] = {result.command.values.at(i), result.command.ops.at(i).version};
  }
  return rows;
}

Operation PlainPutOf(const BatchOp& op) {
  Operation put;
  put.kind = OperationKind::kPut;
  put.key = op.key;
  put.value = op.value;
  put.condition = op.condition;
  return put;
}

}  // namespace

ListLoad::ListLoad(TransactionClient& client, std::size_t lists) : client_(client) {
  for (std::size_t i = 0; i < lists; ++i) active_.push_back(NewKey());
}

// No key is a prefix of another, so that a scan can read exactly one.
std::string ListLoad::NewKey() {
  keys_.push_back("list" + std::to_string(keys_.size()) + ".");
  return keys_.back();
}

void ListLoad::StartAny() {
  const std::vector<std::string> keys = client_.Pick(active_, 1, 3);
  const bool appends = client_.random().Chance(0.65);
  Read(keys, [this, appends](const Rows& rows) {
    if (appends) Append(rows);
  });
}

// However late it is read, it counts as a transaction that ended when it was taken.
void ListLoad::StartSnapshot() {
  SnapshotReads::Start(client_, "list", active_,
                       [this, index = Begin("snapshot")](const Rows& rows, std::uint64_t taken) {
                         Commit(index, rows);
                         history_[index].answered = taken;
                       });
}

std::size_t ListLoad::Begin(const char* kind) {
  World& world = client_.world();
  history_.push_back({.name = kind + (" " + std::to_string(history_.size())) + " at " +
                              std::to_string(world.now() / kMicros) + " us",
                      .called = world.Stamp()});
  return history_.size() - 1;
}

void ListLoad::Commit(std::size_t index, const Rows& rows) {
  linearizability::ListTransaction& transaction = history_[index];
  transaction.outcome = linearizability::Outcome::kCommitted;
  transaction.answered = client_.world().Stamp();
  for (const auto& [key, row] : rows) transaction.reads[key] = ParseList(row.value);
}

void ListLoad::Read(const std::vector<std::string>& keys,
                    const std::function<void(const Rows&)>& then) {
  Operation read =
      keys.size() > 1 ? DrawReadOf(keys, "list", client_.random()) : Operation{.key = keys.front()};
  if (keys.size() == 1 && client_.random().Chance(0.3)) {
    read.kind = OperationKind::kScan;
    AimAt(read, read.key, client_.cluster().ranges());
    read.scan.prefix = std::exchange(read.key, {});
  }
  client_.Send(
      read, [this, keys, read, then, index = Begin("read")](const OperationResult& result) {
        const bool absent = read.kind == OperationKind::kGet && result.code == Errc::kNotFound;
        if (result.code != Errc::kOk && !absent) return;
        const Rows rows = keys.size() > 1 ? RowsOf(keys, read, result) : RowsRead(read, result);
        if (rows.empty()) return;
        Commit(index, rows);
        then(rows);
      });
}

// Appends to some of the lists that were read, checks the others, and perhaps reads one more.
void ListLoad::Append(const Rows& rows) {
  const std::size_t index = Begin("append");
  linearizability::ListTransaction& transaction = history_[index];
  const std::uint64_t element = client_.NextNumber();
  const std::size_t certain = client_.random().Below(rows.size());
  std::vector<BatchOp> ops;
  for (const auto& [key, row] : rows) {
    transaction.reads[key] = ParseList(row.value);
    const bool appends = ops.size() == certain || client_.random().Chance(0.6);
    ops.push_back({.kind = appends ? BatchOpKind::kPut : BatchOpKind::kCheck,
                   .key = key,
                   .value = appends ? row.value + std::to_string(element) + " " : "",
                   .condition = Unchanged(row.version)});
    if (appends) transaction.appends[key] = element;
    const auto active = std::ranges::find(active_, key);
    const bool full = transaction.reads[key].size() >= kMaxListLength;
    if (full && active != active_.end()) *active = NewKey();
  }
  const std::string other = client_.Pick(active_, 1, 1).front();
  if (!rows.contains(other) && client_.random().Chance(0.5)) {
    ops.push_back({.kind = BatchOpKind::kGet, .key = other});
  }
  const Operation write = ops.size() == 1 ? PlainPutOf(ops.front()) : BatchOf(std::move(ops));
  client_.Send(write, [this, write, index](const OperationResult& result) {
    history_[index].outcome = OutcomeOf(result);
    if (result.code == Errc::kOk) Commit(index, RowsRead(write, result));
  });
}

void ListLoad::JudgeFinal(const std::vector<std::string>& values) {
  Rows rows;
  for (std::size_t i = 0; i < keys_.size(); ++i) rows[keys_[i]].value = values.at(i);
  Commit(Begin("final read"), rows);
  for (const linearizability::ListTransaction& transaction : history_) {
    if (transaction.outcome == linearizability::Outcome::kCommitted) ++judged_;
  }
  const std::string anomaly = linearizability::FindListAnomaly(history_);
  if (!anomaly.empty()) client_.world().Fail("not strictly serializable: " + anomaly);
}

}  // namespace decree::sim
