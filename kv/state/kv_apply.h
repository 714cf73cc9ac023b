// One Apply call of the key-value machine: executes decrees as one batch of rows. Without a
// Commit, facts and rows stay as they were.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "consensus/decree.h"
#include "kv/api/command.h"
#include "kv/base/bug.h"
#include "kv/engine/row_writer.h"
#include "kv/state/earliest_expiry.h"
#include "kv/state/history.h"
#include "kv/state/idempotency.h"
#include "kv/state/kv_rows.h"
#include "kv/state/row_heads.h"
#include "kv/state/sessions.h"
#include "kv/state/shard_tables.h"
#include "kv/state/state_machine.h"
#include "kv/txn/shard_state.h"
#include "kv/upgrade/shard_rules.h"

namespace decree::store {

inline std::size_t PurgeLimit(const std::optional<PayloadHeader>& header) {
  if (!header && DECREE_BUG(OLD_SLOT_PURGES_NOTHING)) return 0;
  return header ? std::min<std::size_t>(header->purge_limit, kPurgedKeysPerSlot)
                : kPurgedKeysPerSlot;
}

// The rows that nearly every slot changes. Empties `headers`.
void AddSummaryRows(const MachineFacts& facts, SessionHeaders& headers, RowBatch& batch);

class KvApply final : private txn::KeyStore {
 public:
  KvApply(PendingRows& rows, const MachineFacts& facts, ShardTables& tables,
          txn::ShardState& transactions, RowHeads& heads, EarliestExpiry& key_expiry, ShardId shard)
      : rows_(rows),
        heads_(heads),
        facts_(facts),
        tables_(tables),
        transactions_(transactions),
        key_expiry_(key_expiry),
        shard_(shard) {}

  void VerifyHeads() { verify_heads_ = true; }  // as in KvMachine
  Result<AppliedSlot> ApplyDecree(const consensus::ChosenDecree& chosen);
  void Finish();  // the facts are then complete
  Status Commit(const RowBatch& summary);

  const MachineFacts& facts() const { return facts_; }
  const Removals& removals() const { return removals_; }
  bool did_bulk_work() const { return did_bulk_work_; }
  bool wrote_blob() const { return wrote_blob_; }  // a value that belongs into a blob file
  const std::optional<Depth>& compacted_depth() const { return compacted_depth_; }  // if written

 private:
  using Current = txn::KeyState;
  using Hints = std::span<const std::optional<RowHead>>;

  Status ApplyCommands(const CommandBatchView& batch, const std::optional<PayloadHeader>& header,
                       AppliedSlot* applied);
  Status PurgeExpired(std::size_t limit);
  Result<CommandResult> RunOnce(const CommandView& command, AppliedSlot* applied);
  Result<CommandResult> Execute(const CommandView& command, AppliedSlot* applied);
  Result<CommandResult> Run(const CommandView& command, AppliedSlot* applied);
  Result<CommandResult> Mutate(const CommandView& command);
  void ApplyMembership(const consensus::ChosenDecree& chosen);
  void BeginLimits(Depth root_depth);
  CommandResult ApplyRecount(const CommandView& command);
  Result<CommandResult> Sweep(const CommandView& command);
  Result<Current> Load(const KeyAccess& access, std::size_t index) const override;
  Result<txn::RangeState> LoadRange(const BatchOpView& op) const override;
  ShardTime time() const override { return facts_.time(); }
  std::optional<RowHead> KnownHead(std::string_view key, std::size_t index) const;
  BatchOpResult Put(std::string_view key, std::string_view value, WallMs expires_at_ms,
                    const Current& current) override;
  BatchOpResult Delete(std::string_view key, const Current& current) override;
  // Takes the row out of the counters and of the expiry index; the data row itself is the caller's.
  void Forget(std::string_view key, const Current& current);
  void Expired(std::string_view key);  // tells who watches
  void RecordEvent(std::uint64_t version, KeyEventKind kind, std::string_view key,
                   std::string_view value, EventExpiry expiry);
  ApplyMoment Now() const {
    return {slot_, facts_.time_ms, facts_.clock_offset_ms, rules_.opens_implicit_sessions,
            rules_.spills_sessions};
  }

  RowWriter rows_;
  RowHeads& heads_;
  MachineFacts facts_;
  ShardTables& tables_;
  SessionTable& sessions_ = tables_.sessions;
  IdempotencyTable& answers_ = tables_.answers;
  History& history_ = tables_.history;
  txn::ShardState& transactions_;
  EarliestExpiry& key_expiry_;
  const ShardId shard_;
  Slot slot_;
  upgrade::SlotRules rules_;  // of that slot
  Hints hints_;  // from the running command on; empty if the slot has none that can be used
  std::map<const char*, const RangeHint*> range_hints_;  // by the check's place in the payload
  Removals removals_;
  std::string row_key_;  // these two are reused by each put
  std::string row_start_;
  std::optional<Depth> compacted_depth_;
  std::size_t unhashed_writes_ = 0;  // of the slots before the apply hash began
  bool in_step_ = false;             // the running command is a step of a transaction
  bool did_bulk_work_ = false;
  bool wrote_blob_ = false;
  bool verify_heads_ = false;
};

}  // namespace decree::store
