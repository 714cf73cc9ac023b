#include "kv/state/state_machine.h"

#include <algorithm>
#include <array>
#include <utility>

#include "kv/api/payload.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/unknown_format.h"
#include "kv/engine/failed_read.h"
#include "kv/engine/pending_rows.h"
#include "kv/state/earliest_expiry.h"
#include "kv/state/head_reader.h"
#include "kv/state/kv_apply.h"
#include "kv/state/kv_reads.h"
#include "kv/state/kv_rows.h"
#include "kv/state/sessions.h"
#include "kv/state/transaction_rows.h"

namespace decree::store {
namespace {

// A release that cannot split must not take the keys of the other half for this shard's.
constexpr char kSplitFactsFormat = 2;

Result<MachineFacts> DecodeFacts(std::string_view row) {
  if (row.front() == kRowFormat) return Decode<MachineFacts>(row.substr(1));
  if (row.front() != kSplitFactsFormat) {
    return UnknownFormat("a replica's database", static_cast<std::uint8_t>(row.front()),
                         kSplitFactsFormat);
  }
  auto both = Decode<std::pair<MachineFacts, SplitFacts>>(row.substr(1));
  if (!both) return both.error();
  if (both->second.range.depth == 0 || both->second.range.depth > kMaxDepth) {
    return Error(Errc::kCorruption, "the replica metadata has an impossible hash range");
  }
  both->first.split = std::move(both->second);
  return std::move(both->first);
}

// Leaves `into` as it is if there is no such row.
template <class T, class Rows, class Into>
Status LoadRow(const Rows& rows, std::string_view key, Into& into) {
  const StoredRow row = rows.Get(key);
  if (!row) return row.error();
  if (!*row) return {};
  const Result<T> value = Decode<T>(**row);
  if (!value) return value.error();
  into = *value;
  return {};
}

template <class Rows>
Result<std::optional<MachineFacts>> LoadFacts(const Rows& rows) {
  const Result<std::optional<std::string>> row = rows.Get(kFactsKey);
  if (!row) return row.error();
  if (!*row) return std::optional<MachineFacts>();
  const std::string_view bytes = **row;
  if (bytes.empty()) return Error(Errc::kCorruption, "the replica metadata is empty");
  Result<MachineFacts> facts = DecodeFacts(bytes);
  if (!facts) return facts.error();
  Status loaded = LoadRow<std::int64_t>(rows, kClockOffsetKey, facts->clock_offset_ms);
  if (loaded) loaded = LoadRow<std::uint64_t>(rows, kApplyHashKey, facts->apply_hash);
  if (loaded) loaded = LoadRow<LimitFacts>(rows, kLimitsKey, facts->limits);
  if (!loaded) return loaded.error();
  return std::optional(std::move(*facts));
}

}  // namespace

struct KvMachine::Impl {
  std::unique_ptr<PendingRows> own_rows;  // in front of a plain engine
  PendingRows& engine;
  consensus::Config genesis;
  MachineFacts facts;
  ShardTables tables;
  RowHeads heads;
  EarliestExpiry key_expiry;
  bool behind = false;  // a batch could not be written: what is in memory ran ahead of the rows
  ShardId shard{};
  Removals removals{};
  txn::ShardState transactions{};

  // Copies as of the last write, because an Apply that fails has changed the tables.
  SessionHeaders unwritten_headers{};
  bool defers_summary = false;
  bool summary_unwritten = false;

  Depth compacted_depth = 0;  // from format level 4 on
  bool verify_heads = false;
  std::string loaded_ranges{};  // the first keys of those that the last Prefetch with any found
  WallMs next_expiry = 0;       // kept, because a leader asks after every event

  Status Load();
  void UpdateNextExpiry();
  void FindColdRanges(WallMs now, std::size_t purge_limit, std::vector<RowRange>& cold);
};

Status KvMachine::Impl::Load() {
  const std::unique_ptr<RowView> view = engine.View();
  Result<std::optional<MachineFacts>> stored = ReadFacts(*view);
  if (!stored) return stored.error();
  const Result<WallMs> expiry =
      FindExpiry(*view, 0, ReadMode::kBlocking, *stored ? (*stored)->hidden() : ForeignRows());
  if (!expiry) return expiry.error();
  if (Status got = LoadRow<Depth>(*view, kCompactedDepthKey, compacted_depth); !got) return got;
  if (const Status loaded = tables.sessions.Load(*view); !loaded) return loaded;
  if (const Status loaded = tables.answers.Load(*view); !loaded) return loaded;
  if (const Status loaded = tables.history.Load(*view); !loaded) return loaded;
  Result<txn::ShardState> stored_transactions = LoadTransactions(*view);
  if (!stored_transactions) return stored_transactions.error();
  transactions = *std::move(stored_transactions);
  facts = std::move(*stored).value_or(MachineFacts{.config = genesis});
  tables.UpdateQuotas(facts);
  if (DECREE_BUG(COMPACTION_FORGOTTEN)) compacted_depth = facts.split.range.depth;
  heads.Reset(facts.applied);
  tables.changes.Reset(facts.last_version);
  key_expiry.Set(*expiry);
  behind = false;
  UpdateNextExpiry();
  return {};
}

void KvMachine::Impl::UpdateNextExpiry() {
  WallMs next = key_expiry.value();
  for (const WallMs due : {tables.sessions.NextExpiry(), tables.history.NextExpiry()}) {
    if (due != 0) next = std::min(next, due);
  }
  // Otherwise an idle shard would keep its alarms, and its copy of its parent's answers.
  const bool inherited =
      facts.limits && tables.answers.first_expiry() <=
                          facts.limits->split_ms + tables.session_limits.idempotency.kept_ms;
  if (inherited ||
      tables.quotas.answer_bytes.Percent(tables.answers.bytes()) >= kQuotaAlarmPercent) {
    next = std::min(next, tables.answers.first_expiry());
  }
  if (tables.quotas.prefixes.Percent(tables.history.prefixes().size()) >= kQuotaAlarmPercent &&
      tables.history.facts().watched_until_ms > facts.time_ms) {
    next = std::min(next, tables.history.facts().watched_until_ms);
  }
  next_expiry = next == kNoExpiry ? 0 : next;
}

// The ranges follow from the applied state, so the slots of a backlog all name the same ones.
void KvMachine::Impl::FindColdRanges(WallMs now, std::size_t purge_limit,
                                     std::vector<RowRange>& cold) {
  std::optional<RowRange> expired;
  if (purge_limit > 0 && key_expiry.value() <= now) {
    expired = {ExpiryKey(key_expiry.value(), {}), ExpiryKey(now + 1, {}), purge_limit, false};
  }
  const std::array ranges = {std::move(expired), tables.answers.PurgeRange(now),
                             tables.history.TrimRange(now)};
  std::string first_keys;
  for (const std::optional<RowRange>& range : ranges) {
    if (range) first_keys += range->from;
  }
  if (first_keys.empty() || first_keys == loaded_ranges) return;
  loaded_ranges = std::move(first_keys);
  const std::unique_ptr<RowView> view = engine.View();
  for (const std::optional<RowRange>& range : ranges) {
    if (range && !LoadRange(*view, *range, ReadMode::kNonBlocking)) cold.push_back(*range);
  }
}

KvMachine::KvMachine(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
KvMachine::~KvMachine() = default;

Result<std::unique_ptr<KvMachine>> KvMachine::Open(Engine& engine,
                                                   const consensus::Config& genesis) {
  return OpenWith(SessionLimits{}, engine, genesis);
}

Result<std::unique_ptr<KvMachine>> KvMachine::OpenWith(const SessionLimits& sessions,
                                                       Engine& engine,
                                                       const consensus::Config& genesis,
                                                       const HistoryLimits& history,
                                                       ShardId shard) {
  auto* const pending = dynamic_cast<PendingRows*>(&engine);
  auto own_rows = pending != nullptr ? nullptr : std::make_unique<PendingRows>(engine);
  PendingRows& rows = pending != nullptr ? *pending : *own_rows;
  std::unique_ptr<Impl> impl(
      new Impl{std::move(own_rows), rows, genesis, {}, {sessions, history}, {}, {}, false, shard});
  if (const Status loaded = impl->Load(); !loaded) return loaded.error();
  return std::unique_ptr<KvMachine>(new KvMachine(std::move(impl)));
}

Result<std::vector<AppliedSlot>> KvMachine::Apply(
    const std::vector<consensus::ChosenDecree>& decrees) {
  if (impl_->behind) {
    if (const Status loaded = impl_->Load(); !loaded) return loaded.error();
  }
  std::vector<AppliedSlot> applied;
  if (decrees.empty()) return applied;
  applied.reserve(decrees.size());
  impl_->behind = true;  // until the batch is written
  KvApply apply(impl_->engine, impl_->facts, impl_->tables, impl_->transactions, impl_->heads,
                impl_->key_expiry, impl_->shard);
  if (impl_->verify_heads) apply.VerifyHeads();
  for (const consensus::ChosenDecree& decree : decrees) {
    Result<AppliedSlot> slot = apply.ApplyDecree(decree);
    if (!slot) return AsFailedRead(slot.error());
    applied.push_back(std::move(*slot));
  }
  apply.Finish();
  RowBatch batch;
  if (!impl_->defers_summary) {
    impl_->tables.sessions.TakeHeaders(impl_->unwritten_headers);
    AddSummaryRows(apply.facts(), impl_->unwritten_headers, batch);
  }
  const bool has_split = impl_->facts.split.range != apply.facts().split.range;
  // A backup's cut sees no deferred row, and must know that it has to restore the earlier range.
  if (has_split && !DECREE_BUG(CUT_MISSES_SPLIT)) batch.push_back(FactsRow(apply.facts()));
  const Status written = apply.Commit(batch);
  if (!written) return written.error();
  // Only a memtable's flush writes blob files.
  if (apply.did_bulk_work() || apply.wrote_blob()) impl_->engine.SetBulk(!apply.wrote_blob());
  impl_->facts = apply.facts();
  impl_->compacted_depth = apply.compacted_depth().value_or(impl_->compacted_depth);
  impl_->tables.sessions.TakeHeaders(impl_->unwritten_headers);
  impl_->summary_unwritten = impl_->defers_summary;
  if (const std::optional<WallMs> from = BeginExpirySearch()) {
    impl_->key_expiry.EndSearch(
        FindExpiry(*impl_->engine.View(), *from, ReadMode::kNonBlocking, impl_->facts.hidden()));
  }
  impl_->heads.ReleasePrefetched(impl_->facts.applied);
  impl_->removals.keys += apply.removals().keys;
  impl_->removals.bytes += apply.removals().bytes;
  impl_->removals.overwritten_keys += apply.removals().overwritten_keys;
  impl_->removals.overwritten_bytes += apply.removals().overwritten_bytes;
  impl_->behind = false;
  impl_->UpdateNextExpiry();
  return applied;
}

void KvMachine::DeferSummaryRows() {
  DECREE_CHECK(!impl_->own_rows);
  impl_->defers_summary = true;
  impl_->engine.DeferRows([impl = impl_.get()](RowBatch& batch) {
    if (!std::exchange(impl->summary_unwritten, false)) return;
    AddSummaryRows(impl->facts, impl->unwritten_headers, batch);
  });
}

ColdRows KvMachine::Prefetch(const consensus::ChosenDecree& chosen) {
  ColdRows cold;
  if (chosen.decree.kind != consensus::DecreeKind::kCommandBatch) return cold;
  const DecodedPayload payload(chosen.decree.payload);
  if (!payload.batch()) return cold;
  const std::optional<PayloadHeader>& header = payload.header();
  const bool usable = header && impl_->heads.KnowsChangesAfter(header->heads_as_of);
  std::size_t index = 0;
  const auto visit = [&](std::string_view key) {
    const bool hinted = usable && index < header->heads.size() && header->heads[index];
    ++index;
    if (hinted || !impl_->heads.BeginPrefetch(key, chosen.slot)) return;
    const StoredRow row = impl_->engine.TryGet(DataKey(key));
    if (!WouldBlock(row)) return OnPrefetched(chosen.slot, key, row);
    cold.keys.emplace_back(key);
  };
  const WallMs time_ms = std::max(payload.batch()->time_ms, impl_->facts.time_ms);
  for (const CommandView& command : payload.batch()->commands) {
    VisitKeys(command, [&](const KeyAccess& access) { visit(access.key); });
    std::vector<std::string> row_keys = impl_->tables.sessions.RowsToAdmit(command.session);
    if (command.once) row_keys.push_back(OnceKey(*command.once));
    for (const std::string& row_key : row_keys) {
      if (WouldBlock(impl_->engine.TryGet(row_key))) cold.ranges.push_back({row_key, row_key, 0});
    }
  }
  VisitRanges(*payload.batch(), header, [&](const BatchOpView& op, const RangeHint* hint) {
    if (hint != nullptr && impl_->heads.changes().Reaches(*hint)) return;
    RangeRead read{chosen.slot, time_ms, {op.kind, std::string(op.key), std::string(op.value)}};
    if (ranges().Begin(read, facts().applied)) cold.checks.push_back(std::move(read));
  });
  impl_->FindColdRanges(time_ms, PurgeLimit(header), cold.ranges);
  return cold;
}

// After a failure Apply reads the row itself, and reports the error if it persists.
void KvMachine::OnPrefetched(Slot slot, std::string_view key, const StoredRow& row) {
  Result<RowHead> head = HeadOf(row);
  if (!row && DECREE_BUG(FAILED_PREFETCH_IS_ABSENT)) head = RowHead{};
  if (head) impl_->heads.FinishPrefetch(key, slot, *head);
}

void KvMachine::OnPrefetched(const RangeRead& read, RangeRows rows) {
  impl_->heads.ranges().Finish(read, std::move(rows));
}

Result<RowHead> KvMachine::TryHead(std::string_view key) const {
  if (const std::optional<RowHead> known = impl_->heads.Find(key)) return *known;
  return HeadOf(impl_->engine.TryGet(DataKey(key)));
}

std::vector<std::optional<RowHead>> KvMachine::TryHeads(std::span<const KeyAccess> keys) {
  std::vector<std::optional<RowHead>> heads(keys.size());
  std::vector<std::string> row_keys;
  std::vector<std::size_t> places;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (keys[i].needs_value || (heads[i] = impl_->heads.Find(keys[i].key))) continue;
    row_keys.push_back(DataKey(keys[i].key));
    places.push_back(i);
  }
  TryReadHeads(impl_->engine, row_keys, [&](std::size_t index, const RowHead& head) {
    const KeyAccess& access = keys[places[index]];
    heads[places[index]] = head;
    if (!access.writes && !impl_->behind) impl_->heads.Remember(access.key, head);
  });
  return heads;
}

RangeHeads& KvMachine::ranges() { return impl_->heads.ranges(); }

void KvMachine::VerifyHeads() { impl_->verify_heads = true; }

void KvMachine::UseHeadBudget(std::shared_ptr<HeadBudget> budget) {
  impl_->heads.UseBudget(std::move(budget));
}

void KvMachine::SetLeader(bool leader) { impl_->heads.SetLeader(leader); }

void KvMachine::TrimHeads() { impl_->heads.Trim(); }

const Removals& KvMachine::removals() const { return impl_->removals; }

const ShardQuotas& KvMachine::quotas() const { return impl_->tables.quotas; }

const SessionTable& KvMachine::sessions() const { return impl_->tables.sessions; }

QuotaUsage KvMachine::Usage() const { return impl_->tables.Usage(impl_->facts.time_ms); }

Depth KvMachine::compacted_depth() const {
  return facts().hides_foreign_rows() ? impl_->compacted_depth : facts().split.swept_depth();
}

Status KvMachine::SetCompactedDepth(Depth depth) {
  DECREE_CHECK(facts().hides_foreign_rows() && depth <= facts().split.range.depth);
  Status written = impl_->engine.Write({{std::string(kCompactedDepthKey), Encode(depth)}});
  if (written) impl_->compacted_depth = depth;
  return written;
}

void KvMachine::Rest() {
  impl_->heads.Rest(impl_->facts.applied);
  impl_->tables.changes.Reset(impl_->facts.last_version);
}

const MachineFacts& KvMachine::facts() const { return impl_->facts; }

const txn::ShardState& KvMachine::transactions() const { return impl_->transactions; }

Result<ReadResult> KvMachine::Read(const ReadRequest& request, ReadMode mode) const {
  return ToReadResult(impl_->engine.GetCached(DataKey(request.key), mode), impl_->facts.time());
}

// An expired key is hidden at once, but gets its version only when it is purged.
bool KvMachine::MayHaveChanged(const txn::ScanRange& range, const StampedRead& read) const {
  const WallMs now = facts().time_ms;
  if (read.stamp.time_ms < now && HasExpiredKeys(now)) return true;
  return impl_->tables.changes.MayHaveChanged(range, read);
}

WallMs KvMachine::FirstExpiry() const { return impl_->key_expiry.value(); }

Result<WatchResult> KvMachine::Watch(const WatchRequest& request, std::uint64_t* read_bytes,
                                     WallMs closed_ms) const {
  const MachineFacts& facts = impl_->facts;
  return impl_->tables.history.Read(*impl_->engine.View(), facts.last_version, facts.time_ms,
                                    request, read_bytes, facts.split.range, closed_ms);
}

Status KvMachine::VisitEventKeys(std::uint64_t after,
                                 const std::function<void(std::string_view)>& visit) const {
  return History::VisitKeys(*impl_->engine.View(), after, visit);
}

const HistoryFacts& KvMachine::history() const { return impl_->tables.history.facts(); }

const PrefixHistory& KvMachine::watched_prefixes() const {
  return impl_->tables.history.prefixes();
}

WallMs KvMachine::NextExpiry() const { return impl_->next_expiry; }

bool KvMachine::HasExpiredKeys(WallMs now) const { return impl_->key_expiry.value() <= now; }

std::optional<WallMs> KvMachine::BeginExpirySearch() { return impl_->key_expiry.BeginSearch(); }

void KvMachine::EndExpirySearch(const Result<WallMs>& found) {
  impl_->key_expiry.EndSearch(found);
  impl_->UpdateNextExpiry();
}

Result<RowHead> HeadOf(const StoredRow& row) {
  if (!row) return row.error();
  if (!*row) return RowHead{};
  const Result<DataRow> data = ParseDataValue(**row);
  if (!data) return data.error();
  return HeadOf(*data);
}

bool HoldsMark(const consensus::Decree& decree) {
  return decree.kind == consensus::DecreeKind::kCommandBatch &&
         DecodedPayload(decree.payload).Holds(CommandKind::kMark);
}

Result<std::optional<MachineFacts>> ReadFacts(const RowView& view) {
  return LoadFacts(view);
}

Result<std::optional<MachineFacts>> ReadFacts(const Engine& engine) {
  return LoadFacts(engine);
}

RowWrite ClockOffsetRow(std::int64_t offset_ms) {
  if (offset_ms == 0) return {std::string(kClockOffsetKey), std::nullopt};
  return {std::string(kClockOffsetKey), Encode(offset_ms)};
}

RowWrite FactsRow(const MachineFacts& facts) {
  const bool has_split = facts.split.range.depth != 0;
  std::string row(1, has_split ? kSplitFactsFormat : kRowFormat);
  AppendEncoded(row, facts);
  if (has_split) AppendEncoded(row, facts.split);
  return {std::string(kFactsKey), std::move(row)};
}

}  // namespace decree::store
