// Stores a shard's transaction state (kv/txn) in its rows, so that it survives elections, moves
// with snapshots and counts in digests. Results of committed intents share the table of
// idempotency answers, under the attempt's id.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "kv/engine/row_writer.h"
#include "kv/state/idempotency.h"
#include "kv/txn/shard_state.h"

namespace decree::store {

inline constexpr std::string_view kIntentPrefix = "t";
inline constexpr std::string_view kDecisionPrefix = "u";

Result<txn::ShardState> LoadTransactions(const RowView& view);

class TransactionRows final : public txn::RecordStore {
 public:
  TransactionRows(RowWriter& rows, IdempotencyTable& answers, WallMs now)
      : rows_(rows), answers_(answers), now_(now) {}

  void AddIntent(const txn::Intent& intent) override;
  void RemoveIntent(txn::AttemptId id) override;
  void AddDecision(const txn::Decision& decision) override;
  void RemoveDecision(txn::AttemptId id) override;
  void SetFences(const std::vector<txn::FenceRecord>& fences) override;
  bool HasRoomForResults() const override { return answers_.HasRoomToKeep(); }
  void KeepResult(txn::AttemptId id, const CommandResult& result, std::uint64_t keep_ms) override;
  Result<std::optional<CommandResult>> FindResult(txn::AttemptId id) const override;

 private:
  RowWriter& rows_;
  IdempotencyTable& answers_;
  WallMs now_;
};

}  // namespace decree::store
