#include "kv/state/kv_apply.h"

#include <algorithm>
#include <utility>

#include "consensus/split.h"
#include "kv/api/bulk.h"
#include "kv/api/limits.h"
#include "kv/api/payload.h"
#include "kv/api/request_hash.h"
#include "kv/api/restore.h"
#include "kv/api/shard_ranges.h"
#include "kv/api/split.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/apply_hash.h"
#include "kv/state/kv_reads.h"
#include "kv/state/transaction_rows.h"

namespace decree::store {
namespace {

// A restore and an application's own load do not mark their writes, because they do not yield.
bool IsSortedLoad(const CommandView& command) {
  constexpr std::size_t kMinOps = 64;
  return command.ops.size() >= kMinOps &&
         std::ranges::is_sorted(command.ops, {}, &BatchOpView::key);
}

// Whether a later attempt, or the end of the restore, has fenced this one. A kSkip that passes
// fences all earlier ones.
Result<bool> IsFenced(std::uint64_t attempt, CommandKind kind, RowWriter& rows) {
  const StoredRow row = rows.Get(kRestoreFenceKey);
  if (!row) return row.error();
  const Result<std::uint64_t> lowest = *row ? Decode<std::uint64_t>(**row) : std::uint64_t{0};
  if (!lowest) return lowest.error();
  if (attempt < *lowest) return !DECREE_BUG(FENCED_RESTORE_WRITES);
  if (kind == CommandKind::kSkip) rows.Put(kRestoreFenceKey, Encode(attempt));
  return false;
}

}  // namespace

Result<AppliedSlot> KvApply::ApplyDecree(const consensus::ChosenDecree& chosen) {
  DECREE_CHECK(chosen.slot == facts_.applied.Next());
  AppliedSlot applied{chosen.slot, {}, false};
  slot_ = chosen.slot;
  if (chosen.decree.kind == consensus::DecreeKind::kCommandBatch) {
    const DecodedPayload payload(chosen.decree.payload);
    if (const Status known = payload.CheckFormat(); !known) return known.error();
    if (payload.batch()) {
      rules_ = upgrade::RulesOfSlot(payload.format());
      const Status done = ApplyCommands(*payload.batch(), payload.header(), &applied);
      if (!done) return done.error();
    }
  } else {
    ApplyMembership(chosen);
  }
  facts_.applied = chosen.slot;
  return applied;
}

// Both halves of a split keep all rows, sessions and versions (X13, X15).
void KvApply::ApplyMembership(const consensus::ChosenDecree& chosen) {
  const Epoch before = facts_.config.epoch;
  facts_.config = consensus::Advance(facts_.config, chosen.slot, chosen.decree, shard_);
  const std::optional<ShardRange> divided = consensus::DividedRange(chosen.decree);
  if (!divided || facts_.config.epoch == before) return;
  facts_.split = {divided->HalfOf(shard_), std::string()};
  if (facts_.limits) {
    facts_.limits = {facts_.limits->root_depth, facts_.time_ms, tables_.Usage(facts_.time_ms)};
    if (!DECREE_BUG(INHERITANCE_NOT_STORED))
      rows_.Put(kLimitsKey, Encode(*facts_.limits));
    tables_.UpdateQuotas(facts_);
    // A search in the background then passes the foreign rows, which a purge would do on the
    // worker.
    key_expiry_.SetEstimate(key_expiry_.value());
  }
  if (facts_.split.range != divided->Upper()) return;
  if (DECREE_BUG(CHILD_RESTARTS_VERSIONS)) facts_.last_version = 0;
}

// A sweep that is under way ends here, and compaction removes what it has left.
void KvApply::BeginLimits(Depth root_depth) {
  if (facts_.split.sweep_from) SOMETIMES(sweep_ended_by_the_upgrade);
  if (DECREE_BUG(UPGRADE_FORGETS_SWEEP)) facts_.split.sweep_from.reset();
  facts_.limits = {.root_depth = root_depth};
  compacted_depth_ = std::max(root_depth, facts_.split.swept_depth());
  rows_.Put(kLimitsKey, Encode(*facts_.limits));
  rows_.Put(kCompactedDepthKey, Encode(*compacted_depth_));
}

// Answers the number of keys that it took off. Several leaders may have counted, also before a
// further split.
CommandResult KvApply::ApplyRecount(const CommandView& command) {
  const Result<Recount> recount = Decode<Recount>(command.value);
  if (!recount || !facts_.hides_foreign_rows()) return {};
  if (recount->depth != facts_.split.range.depth && !DECREE_BUG(RECOUNT_IGNORES_DEPTH)) return {};
  if (!facts_.split.sweep_from && !DECREE_BUG(RECOUNT_APPLIED_TWICE)) return {};
  SOMETIMES(keys_recounted);
  facts_.split.sweep_from.reset();
  facts_.keys -= recount->foreign_keys;
  facts_.data_bytes -= recount->foreign_bytes;
  return {.version = recount->foreign_keys};
}

// X12. The keys live on in the other half, so no version is assigned and no event recorded.
Result<CommandResult> KvApply::Sweep(const CommandView& command) {
  const Result<SweepStep> step = Decode<SweepStep>(command.value);
  SplitFacts& split = facts_.split;
  if (!step || step->depth != split.range.depth || !split.sweep_from) return CommandResult{};
  // Some replicas may have dropped these rows already.
  if (facts_.hides_foreign_rows() && !DECREE_BUG(LATE_SWEEP_APPLIED)) return CommandResult{};
  for (std::size_t i = 0; i < command.ops.size(); ++i) {
    const std::string_view key = command.ops[i].key;
    if (Owns(split.range, key)) continue;
    Result<Current> current = Load({key, true, false}, i);
    if (!current) return current.error();
    if (!current->head.exists) continue;
    current->live = true;  // or Forget would report an expiry
    if (DECREE_BUG(SWEEP_LEAVES_EXPIRY_ROW)) current->head.expires_at_ms = 0;
    Forget(key, *current);
    ++removals_.keys;
    removals_.bytes += key.size() + current->head.value_bytes;
    rows_.Delete(DataKey(key));
    heads_.Set(key, {}, current->head);
  }
  // A step of an earlier leader may come late.
  if (!step->next || *step->next > *split.sweep_from) split.sweep_from = step->next;
  return CommandResult{};
}

Status KvApply::ApplyCommands(const CommandBatchView& batch,
                              const std::optional<PayloadHeader>& header, AppliedSlot* applied) {
  // The hints of later slots are no older than those of this one.
  heads_.BeginSlot(slot_, header ? header->heads_as_of : slot_.Prev());
  hints_ = header && heads_.KnowsChangesAfter(header->heads_as_of) ? Hints(header->heads) : Hints();
  range_hints_.clear();
  VisitRanges(batch, header, [this](const BatchOpView& op, const RangeHint* hint) {
    if (hint != nullptr) range_hints_.emplace(op.value.data(), hint);
  });
  facts_.time_ms = std::max(facts_.time_ms, batch.time_ms);
  if (rules_.begins_apply_hash && !facts_.apply_hash) {
    facts_.apply_hash = slot_.value;
    unhashed_writes_ = rows_.writes().size();
  }
  if (header && header->clock_offset_ms) {
    SOMETIMES(clock_offset_stored);
    facts_.clock_offset_ms = *header->clock_offset_ms;
    if (!DECREE_BUG(CLOCK_OFFSET_NOT_STORED))
      rows_.Write(ClockOffsetRow(facts_.clock_offset_ms).view());
  }
  if (header && *header->root_depth && !facts_.limits) BeginLimits(**header->root_depth);
  tables_.UpdateQuotas(facts_);
  history_.BeginBatch(facts_.time_ms, header ? header->watch : WatchStamp());
  if (const Status purged = PurgeExpired(PurgeLimit(header)); !purged) return purged;
  if (const Status purged = answers_.Purge(facts_.time_ms, rows_); !purged) return purged;
  sessions_.ExpireIdle(facts_.time_ms, rows_);
  applied->results.reserve(batch.commands.size());
  for (const CommandView& command : batch.commands) {
    Result<CommandResult> result = RunOnce(command, applied);
    if (!result) return result.error();
    applied->results.push_back(std::move(*result));
    if (IsClientWrite(command)) {
      ++applied->client_writes;
      applied->bulk_writes += IsBulk(command) ? 1 : 0;
      did_bulk_work_ = did_bulk_work_ || IsBulk(command) || IsSortedLoad(command);
    }
    std::size_t keys = 0;
    VisitKeys(command, [&keys](const KeyAccess&) { ++keys; });
    hints_ = hints_.subspan(std::min(keys, hints_.size()));
  }
  return history_.Trim(facts_.time_ms, facts_.hidden(), rows_);
}

Status KvApply::PurgeExpired(std::size_t limit) {
  if (limit == 0 || key_expiry_.value() > facts_.time_ms) return {};
  struct Due {
    std::string row_key;
    std::string key;
    std::uint64_t value_bytes;
  };
  std::vector<Due> due;
  std::optional<Error> error;
  // From where the first can be: what was purged may take long to pass over.
  const std::string from = ExpiryKey(key_expiry_.value(), {});
  const WallMs not_due = std::min(facts_.time_ms, kNoExpiry - 1) + 1;
  WallMs first_left = kNoExpiry;
  const ForeignRows hidden = facts_.hidden();
  const auto visit = [&](std::string_view key, std::string_view value) {
    if (hidden.HasRow(key) && !DECREE_BUG(FOREIGN_KEY_EXPIRES)) return true;
    const Result<ExpiryRow> row = ParseExpiryRow(key, value);
    if (!row) {
      error = row.error();
      return false;
    }
    if (due.size() == limit) {
      first_left = std::min(first_left, row->expires_at_ms);
      return false;
    }
    // A locked key expires when it is released (T9).
    if (transactions_.locks().DelaysExpiry(row->key, row->expires_at_ms) &&
        !DECREE_BUG(LOCKED_KEY_EXPIRES)) {
      SOMETIMES(locked_key_overdue);
      first_left = std::min(first_left, row->expires_at_ms);
      return true;
    }
    due.push_back({std::string(key), std::string(row->key), row->value_bytes});
    return true;
  };
  const Status visited = rows_.Visit("e", visit, from, ExpiryKey(not_due, {}));
  if (error) return *error;
  if (!visited) return visited;
  first_left == kNoExpiry ? key_expiry_.SetEstimate(not_due) : key_expiry_.Set(first_left);
  for (const Due& row : due) {
    SOMETIMES(expired_key_purged);
    if (!DECREE_BUG(PURGED_KEY_STAYS_COUNTED)) --facts_.keys;
    facts_.data_bytes -= row.key.size() + row.value_bytes;
    ++removals_.keys;
    removals_.bytes += row.key.size() + row.value_bytes;
    Expired(row.key);
    if (!DECREE_BUG(PURGED_ROW_REMEMBERED)) heads_.Set(row.key, {});
    rows_.Delete(DataKey(row.key));
    rows_.Delete(row.row_key);
  }
  return {};
}

Result<CommandResult> KvApply::RunOnce(const CommandView& command, AppliedSlot* applied) {
  const SessionRef& session = command.session;
  if (command.kind == CommandKind::kOpenSession) {
    return sessions_.Open(session.client, Now(), rows_);
  }
  if (session.client == 0) return Execute(command, applied);
  const std::uint64_t hash = rules_.compares_repeats ? RequestHashOf(command) : 0;
  Result<std::optional<CommandResult>> known = sessions_.Admit(session, Now(), rows_, hash);
  if (!known) return known.error();
  const bool expired = *known && (*known)->code == Errc::kSessionExpired;
  if (DECREE_BUG(SESSION_CHECK_AT_PROPOSE) && *known && !expired) return Execute(command, applied);
  if (DECREE_BUG(EXPIRED_SESSION_EXECUTES) && expired) return Execute(command, applied);
  if (*known) return std::move(**known);
  Result<CommandResult> result = Execute(command, applied);
  if (!result || txn::IsTransient(*result)) return result;
  if (const Status kept = sessions_.Remember(session, *result, Now(), rows_, hash); !kept)
    return kept.error();
  return result;
}

Result<CommandResult> KvApply::Execute(const CommandView& command, AppliedSlot* applied) {
  // The door checks the limits too; here they hold for every command that reached the log.
  if (const Status limits = CheckLimits(command); !limits) {
    return FailedResult(limits.error().code(), limits.error().detail());
  }
  if (!command.once) return Run(command, applied);
  const bool renews =
      command.kind == CommandKind::kClaim && upgrade::RenewsClaims(facts_.apply_hash.has_value());
  Result<std::optional<CommandResult>> known =
      answers_.Admit(*command.once, facts_.time_ms, rows_, renews);
  if (!known) return known.error();
  if (*known) return std::move(**known);
  Result<CommandResult> result = Run(command, applied);
  if (result) answers_.Remember(*command.once, *result, facts_.time_ms, rows_);
  return result;
}

Result<CommandResult> KvApply::Run(const CommandView& command, AppliedSlot* applied) {
  in_step_ = command.kind == CommandKind::kTransactionStep;
  if (in_step_ || command.kind == CommandKind::kFence) {
    TransactionRows records(rows_, answers_, facts_.time_ms);
    return transactions_.Apply(
        command, {*this, records, {facts_.config.epoch, slot_}, tables_.quotas.scale});
  }
  if (command.kind == CommandKind::kSweep) return Sweep(command);
  if (command.kind == CommandKind::kRecount) return ApplyRecount(command);
  if (const std::uint64_t attempt = rules_.fences_restores ? RestoreAttemptOf(command) : 0) {
    const Result<bool> fenced = IsFenced(attempt, command.kind, rows_);
    if (!fenced) return fenced.error();
    if (*fenced) return FailedResult(Errc::kImpossible, "this restore was replaced or has ended");
  }
  if (transactions_.locks().Blocks(command, facts_.time_ms)) return txn::LockConflict();
  if (command.kind == CommandKind::kPut || command.kind == CommandKind::kDelete) {
    return Mutate(command);
  }
  if (command.kind == CommandKind::kBatch) {
    return txn::RunBatch(command.ops, *this, command.once.has_value());
  }
  if (command.kind == CommandKind::kClaim) return CommandResult{};
  if (command.kind == CommandKind::kWatch) {
    history_.Watch(facts_.time_ms, facts_.last_version, command.value);
    return CommandResult();
  }
  if (command.kind == CommandKind::kSkip) {
    facts_.last_version = std::max(facts_.last_version, command.condition.version);
    if (upgrade::SkipEndsHistory(facts_.limits.has_value()) &&
        !DECREE_BUG(HISTORY_SURVIVES_A_RESTORE)) {
      const WallMs wall_ms = command.condition.version / kVersionsPerMs;
      history_.Invalidate(facts_.time_ms, AddMs(wall_ms, facts_.clock_offset_ms));
    }
    return CommandResult();
  }
  if (command.kind == CommandKind::kMark) {
    applied->has_mark = true;
    CommandResult result;
    result.version = slot_.value;
    return result;
  }
  return FailedResult(Errc::kInvalidArgument, "this shard does not know that command");
}

Result<CommandResult> KvApply::Mutate(const CommandView& command) {
  const bool compares = command.condition.kind == ConditionKind::kValueIs;
  const Result<Current> current = Load({command.key, true, compares}, 0);
  if (!current) return current.error();
  if (!txn::Holds(command.condition, current->version(), current->value)) {
    SOMETIMES(condition_failed_at_apply);
    return FailedResult(Errc::kPreconditionFailed, "the condition does not hold",
                        current->version());
  }
  const WallMs expires_at_ms = txn::ExpiryAfter(facts_.time_ms, command.ttl_ms, *current);
  const BatchOpResult done = command.kind == CommandKind::kPut
                                 ? Put(command.key, command.value, expires_at_ms, *current)
                                 : Delete(command.key, *current);
  CommandResult result;
  result.version = done.version;
  result.created = done.created;
  result.expires_at_ms = done.expires_at_ms;
  return result;
}

Result<KvApply::Current> KvApply::Load(const KeyAccess& access, std::size_t index) const {
  const auto known = access.needs_value ? std::nullopt : KnownHead(access.key, index);
  if (!known) return ToKeyState(rows_.Get(DataKey(access.key)), access, facts_.time_ms);
  if (verify_heads_) {
    const Result<RowHead> stored = HeadOf(rows_.Get(DataKey(access.key)));
    DECREE_CHECK(!stored || *stored == *known);
  }
  return Current{*known, known->exists && !HasExpired(known->expires_at_ms, facts_.time_ms), {}};
}

Result<txn::RangeState> KvApply::LoadRange(const BatchOpView& op) const {
  auto known = heads_.ranges().Validate(slot_, op, facts_.time_ms);
  if (const auto hint = range_hints_.find(op.value.data()); !known && hint != range_hints_.end()) {
    known = heads_.changes().Validate(txn::RangeCheck::Of(op), *hint->second, facts_.time_ms);
  }
  if (known && !verify_heads_) return *known;
  const Result<txn::RangeState> stored = ValidateRange(rows_, op, facts_.time_ms);
  DECREE_CHECK(!known || !stored || *stored == *known);
  return known ? *known : stored;
}

// A key that changed after the leader read it is among the known heads, so they come first.
std::optional<RowHead> KvApply::KnownHead(std::string_view key, std::size_t index) const {
  if (const std::optional<RowHead> known = heads_.Find(key)) return known;
  if (index >= hints_.size() || !hints_[index]) return std::nullopt;
  SOMETIMES(head_hint_used);
  return hints_[index];
}

BatchOpResult KvApply::Put(std::string_view key, std::string_view value, WallMs expires_at_ms,
                           const Current& current) {
  // Only an intent can name a foreign key, after unsafe recovery has split its shard.
  if (in_step_ && facts_.hidden().HasKey(key)) return {};
  Forget(key, current);
  if (current.head.exists) {
    ++removals_.overwritten_keys;
    removals_.overwritten_bytes += key.size() + current.head.value_bytes;
  }
  BatchOpResult result;
  result.version = ++facts_.last_version;
  if (DECREE_BUG(DELETE_FORGETS_VERSION) && !current.live) result.version = 1;
  result.created = !current.live;
  result.expires_at_ms = expires_at_ms;
  if (expires_at_ms != 0) {
    key_expiry_.OnAdded(expires_at_ms);
    rows_.Put(ExpiryKey(result.expires_at_ms, key), ExpiryValue(value.size()));
  }
  AssignDataKey(row_key_, key);
  AssignDataValue(row_start_, {result.version, result.expires_at_ms, {}});
  const bool fresh = !current.head.exists || DECREE_BUG(ROW_TAKEN_FOR_FRESH);
  rows_.Write({row_key_, row_start_, fresh}, value);
  wrote_blob_ = wrote_blob_ || row_start_.size() + value.size() >= kMinBlobBytes;
  heads_.Set(key, {true, result.version, result.expires_at_ms, value.size()}, current.head);
  ++facts_.keys;
  facts_.data_bytes += key.size() + value.size();
  result.expires_at_ms = ToWallTime(result.expires_at_ms, facts_.clock_offset_ms);
  tables_.changes.Add(result.version, key, result.created);
  RecordEvent(result.version, KeyEventKind::kPut, key, value, {result.expires_at_ms});
  return result;
}

BatchOpResult KvApply::Delete(std::string_view key, const Current& current) {
  BatchOpResult result;
  if (!current.head.exists || (in_step_ && facts_.hidden().HasKey(key))) return result;
  Forget(key, current);
  ++removals_.keys;
  removals_.bytes += key.size() + current.head.value_bytes;
  rows_.Delete(DataKey(key));
  heads_.Set(key, {}, current.head);
  if (!current.live) return result;  // it had expired: its absence is no news
  result.version = ++facts_.last_version;
  result.created = true;
  tables_.changes.Add(result.version, key, true);
  RecordEvent(result.version, KeyEventKind::kDelete, key, {}, {});
  return result;
}

void KvApply::Forget(std::string_view key, const Current& current) {
  if (!current.head.exists) return;
  --facts_.keys;
  facts_.data_bytes -= key.size() + current.head.value_bytes;
  if (current.head.expires_at_ms != 0) rows_.Delete(ExpiryKey(current.head.expires_at_ms, key));
  if (!current.live) Expired(key);
}

// An expiry is a delete: it takes a version of its own, whether or not anybody watches.
void KvApply::Expired(std::string_view key) {
  tables_.changes.Add(++facts_.last_version, key, true);
  RecordEvent(facts_.last_version, KeyEventKind::kDelete, key, {}, {.expired = true});
}

void KvApply::RecordEvent(std::uint64_t version, KeyEventKind kind, std::string_view key,
                          std::string_view value, EventExpiry expiry) {
  if (!upgrade::RecordsExpiryInEvents(facts_.apply_hash.has_value())) expiry = {};
  history_.Add(version, {facts_.time_ms, kind, key, value, expiry}, rows_);
}

void KvApply::Finish() {
  // The rows below are written once for all slots of a call, and replicas group slots differently.
  if (facts_.apply_hash) {
    const auto hashed = rows_.writes().subspan(unhashed_writes_);
    facts_.apply_hash = ExtendApplyHash(*facts_.apply_hash, hashed);
  }
  answers_.WriteSize(rows_);
  history_.WriteFacts(rows_);
  facts_.sessions = sessions_.count();
  facts_.session_bytes = sessions_.bytes();
}

Status KvApply::Commit(const RowBatch& summary) {
  for (const RowWrite& row : summary) rows_.Write(row.view());
  return rows_.Commit();
}

void AddSummaryRows(const MachineFacts& facts, SessionHeaders& headers, RowBatch& batch) {
  if (facts.apply_hash) batch.push_back({std::string(kApplyHashKey), Encode(*facts.apply_hash)});
  for (const auto& [client, header] : std::exchange(headers, {})) {
    batch.push_back({SessionKey(client), header ? std::optional(Encode(*header)) : std::nullopt});
  }
  if (DECREE_BUG(APPLIED_NOT_IN_BATCH) && facts.applied.value % 2 == 0) return;
  batch.push_back(FactsRow(facts));
}

}  // namespace decree::store
