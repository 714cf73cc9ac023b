#include "kv/routing/merged_writes.h"

#include <charconv>
#include <cstddef>
#include <numeric>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/display_detail.h"
#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "kv/base/flat_map.h"

namespace decree {
namespace {

class MergedWrites {
 public:
  // An invalid operation stays, so that the batch is still refused.
  void Merge(std::vector<BatchOp>& ops);

  // Turns the result of the operations that were sent into that of all operations.
  void Expand(OperationResult& result) const;
  // Gives each "operation N" in an error's detail the number that the caller knows.
  std::string Renumber(std::string detail) const;

 private:
  struct Original {
    std::size_t sent = 0;  // the index of the operation that was sent for it
    BatchOpKind kind = BatchOpKind::kPut;
  };

  void ExpandSuccess(CommandResult& command) const;

  std::vector<Original> originals_;
  std::vector<std::size_t> original_of_sent_;
};

bool IsPutOrDelete(BatchOpKind kind) {
  return kind == BatchOpKind::kPut || kind == BatchOpKind::kDelete;
}

bool CanMerge(const BatchOp& op) {
  return IsPutOrDelete(op.kind) && op.condition.kind == ConditionKind::kNone &&
         CheckWriteLimits(CommandKind::kPut, op.key, op.value, {}, op.ttl_ms);
}

// For each operation, the last one that overwrites it, or else itself. A put that keeps its key's
// expiry takes over the TTL of the operation that it overwrites.
std::vector<std::size_t> FindLastWrites(std::vector<BatchOp>& ops) {
  std::vector<std::size_t> last(ops.size());
  std::iota(last.begin(), last.end(), 0);
  FlatMap<std::string_view, std::size_t> latest;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    if (!CanMerge(ops[i])) continue;
    const auto [entry, first] = latest.emplace(ops[i].key, i);
    if (first) continue;
    const std::size_t previous = std::exchange(entry->second, i);
    if (ops[i].ttl_ms == kKeepTtlMs) ops[i].ttl_ms = ops[previous].ttl_ms;
    last[previous] = i;
  }
  for (std::size_t i = ops.size(); i-- > 0;) last[i] = last[last[i]];
  return last;
}

void MergedWrites::Merge(std::vector<BatchOp>& ops) {
  DECREE_CHECK(originals_.empty());
  const std::vector<std::size_t> last = FindLastWrites(ops);
  std::vector<BatchOp> sent;
  originals_.resize(ops.size());
  for (std::size_t i = 0; i < ops.size(); ++i) {
    originals_[i] = {sent.size(), ops[i].kind};
    if (last[i] != i) continue;
    original_of_sent_.push_back(i);
    sent.push_back(std::move(ops[i]));
  }
  for (std::size_t i = 0; i < last.size(); ++i) originals_[i].sent = originals_[last[i]].sent;
  ops = std::move(sent);
}

void MergedWrites::Expand(OperationResult& result) const {
  CommandResult& command = result.command;
  if (result.code == Errc::kOk) {
    if (command.ops.size() == original_of_sent_.size()) ExpandSuccess(command);
    return;
  }
  result.detail = Renumber(std::move(result.detail));
  command.detail = Renumber(std::move(command.detail));
  // The number of results is the index of the condition that failed.
  if (command.ops.size() < original_of_sent_.size()) {
    command.ops.resize(original_of_sent_[command.ops.size()]);
  }
}

void MergedWrites::ExpandSuccess(CommandResult& command) const {
  std::vector<BatchOpResult> ops;
  TrailingVector<std::string> values;
  std::vector<std::optional<bool>> key_exists(command.ops.size());
  for (const auto& [sent, kind] : originals_) {
    BatchOpResult& op = ops.emplace_back(command.ops[sent]);
    values.push_back(sent < command.values.size() ? std::move(command.values[sent]) : "");
    if (!IsPutOrDelete(kind)) continue;
    // `created` is true for a put of an absent key, and for a delete of a present one.
    const bool sent_put = originals_[original_of_sent_[sent]].kind == BatchOpKind::kPut;
    const bool existed = key_exists[sent].value_or(op.created != sent_put);
    key_exists[sent] = kind == BatchOpKind::kPut;
    op.created = existed != (kind == BatchOpKind::kPut);
  }
  command.ops = std::move(ops);
  command.values = std::move(values);
}

std::string MergedWrites::Renumber(std::string detail) const {
  constexpr std::string_view kWord = "operation ";
  for (std::size_t at = 0; (at = detail.find(kWord, at)) != std::string::npos;) {
    at += kWord.size();
    std::size_t sent = 0;
    const char* const digits = detail.data() + at;
    const auto [end, error] = std::from_chars(digits, detail.data() + detail.size(), sent);
    if (error != std::errc() || sent >= original_of_sent_.size()) continue;
    detail.replace(at, static_cast<std::size_t>(end - digits),
                   std::to_string(original_of_sent_[sent]));
  }
  return detail;
}

}  // namespace

Status MergeAndCheckBatch(std::vector<BatchOp>& ops, OperationCallback& done) {
  // The check finds a key that is written twice, so other batches pay nothing for merging.
  if (CheckBatchForDisplay(ops)) return {};
  MergedWrites merged;
  merged.Merge(ops);
  if (const Status valid = CheckBatchForDisplay(ops); !valid) {
    return Error(valid.error().code(), merged.Renumber(valid.error().detail()));
  }
  if (!done) return {};
  done = [merged = std::move(merged), inner = std::move(done)](OperationResult&& result) {
    merged.Expand(result);
    inner(std::move(result));
  };
  return {};
}

}  // namespace decree
