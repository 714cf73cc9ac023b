#include "kv/state/transaction_rows.h"

#include <memory>
#include <string>
#include <utility>

namespace decree::store {
namespace {

constexpr std::string_view kFencesKey = "mfences";

std::string AttemptKey(std::string_view prefix, txn::AttemptId id) {
  std::string key(prefix);
  AppendEncoded(key, id);
  return key;
}

OnceToken ResultToken(txn::AttemptId id) { return {id.high, id.low, 0}; }

Error MalformedTransactionRow() { return {Errc::kCorruption, "malformed record: transaction"}; }

template <class Record, class Owner>
Status RestoreRecords(const RowView& view, std::string_view prefix, Owner& owner) {
  const std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor({prefix});
  for (cursor->Seek(prefix); cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    Result<Record> record = Decode<Record>(cursor->value());
    if (!record) return MalformedTransactionRow();
    owner.Restore(*std::move(record));
  }
  return cursor->status();
}

}  // namespace

Result<txn::ShardState> LoadTransactions(const RowView& view) {
  txn::ShardState state;
  Status loaded = RestoreRecords<txn::Intent>(view, kIntentPrefix, state.participant);
  if (loaded) loaded = RestoreRecords<txn::Decision>(view, kDecisionPrefix, state.home);
  if (!loaded) return loaded.error();
  const StoredRow row = view.Get(kFencesKey);
  if (!row) return row.error();
  if (const std::optional<std::string>& bytes = *row) {
    auto fences = Decode<std::vector<txn::FenceRecord>>(*bytes);
    if (!fences) return MalformedTransactionRow();
    state.participant.Restore(*std::move(fences));
  }
  return state;
}

void TransactionRows::AddIntent(const txn::Intent& intent) {
  rows_.PutFresh(AttemptKey(kIntentPrefix, intent.attempt.id), Encode(intent));
}

void TransactionRows::RemoveIntent(txn::AttemptId id) {
  rows_.Delete(AttemptKey(kIntentPrefix, id));
}

void TransactionRows::AddDecision(const txn::Decision& decision) {
  rows_.PutFresh(AttemptKey(kDecisionPrefix, decision.id), Encode(decision));
}

void TransactionRows::RemoveDecision(txn::AttemptId id) {
  rows_.Delete(AttemptKey(kDecisionPrefix, id));
}

void TransactionRows::SetFences(const std::vector<txn::FenceRecord>& fences) {
  if (fences.empty()) return rows_.Delete(kFencesKey);
  rows_.Put(kFencesKey, Encode(fences));
}

void TransactionRows::KeepResult(txn::AttemptId id, const CommandResult& result,
                                 std::uint64_t keep_ms) {
  constexpr WallMs kLeastKeepMs = 70'000;
  if (keep_ms == txn::kKeepIfRoomMs) {
    keep_ms = kLeastKeepMs + (answers_.HasRoomToSpare() ? answers_.kept_ms() : 0);
  }
  // Rounded up, so that few slots have to search for expired results.
  constexpr WallMs kExpiryStepMs = 4000;
  const WallMs expires_at_ms = ((now_ + keep_ms) / kExpiryStepMs + 1) * kExpiryStepMs;
  answers_.Keep(ResultToken(id), result, expires_at_ms, rows_);
}

Result<std::optional<CommandResult>> TransactionRows::FindResult(txn::AttemptId id) const {
  return IdempotencyTable::Find(ResultToken(id), now_, rows_);
}

}  // namespace decree::store
