// What chosen decrees do to rows. Deterministic: equal logs give equal rows on every replica, so
// that digests can be compared. The applied slot, the configuration, the session table and the data
// change in one row batch.
//
// Row space (docs/internals/storage-formats.md, kv_rows.h): "m" + name: the machine's own facts;
// "d" + key: data; "e" + expiry + key: which data expires when; "s" + client: sessions; "r" +
// client + sequence: their results; "i" + name and "x" + expiry + name: the answers of commands
// with an idempotency key; "h"
// + version: the history for watchers (history.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "consensus/output.h"
#include "kv/api/command.h"
#include "kv/api/payload.h"
#include "kv/api/read_stamp.h"
#include "kv/base/shard_range.h"
#include "kv/engine/engine.h"
#include "kv/state/foreign_rows.h"
#include "kv/state/history.h"
#include "kv/state/range_heads.h"
#include "kv/state/row_range.h"
#include "kv/state/sessions.h"
#include "kv/state/shard_quotas.h"
#include "kv/txn/shard_state.h"
#include "kv/upgrade/shard_rules.h"

namespace decree::store {

class HeadBudget;
class PendingRows;

inline constexpr std::size_t kPurgedKeysPerSlot = 512;  // bounds the work of one batch
// Reads may judge expiry by a batch of this age. Where keys expire all the time, the leader's own
// batches come more often, so that reads need not wait for one.
inline constexpr WallMs kMaxTimeLagMs = 300;

// Results of the commands of one slot, in their order; empty for decrees without commands.
struct AppliedSlot {
  Slot slot;
  std::vector<CommandResult> results;
  bool has_mark = false;  // a kMark command was in it: digest the rows as of this slot
  std::uint32_t client_writes = 0;  // see kv/api/bulk.h
  std::uint32_t bulk_writes = 0;    // of those
};

// Whether the decree holds a kMark command. Rows are written once an Apply call: end the call
// there, so that the rows can be digested as of that slot.
bool HoldsMark(const consensus::Decree& decree);

struct SplitFacts {
  ShardRange range;  // depth 0: the shard has never split
  // Set while the counters include foreign keys. Below format level 4, the sweep continues here.
  std::optional<std::string> sweep_from;
  Depth swept_depth() const { return sweep_from ? range.depth - 1 : range.depth; }
  DECREE_FIELDS(range, sweep_from)
};

// Facts kept beside the data, the same on all replicas at the same slot.
struct MachineFacts {
  Slot applied;
  consensus::Config config;
  WallMs time_ms = 0;              // replicated clock
  std::uint64_t last_version = 0;  // versions are never reused
  std::uint64_t keys = 0;          // live data rows
  std::uint64_t data_bytes = 0;    // of keys and values
  std::uint64_t session_bytes = 0;
  std::uint64_t sessions = 0;
  // Replicated time minus wall-clock time. It has a row of its own, absent for 0 (format level 2).
  std::int64_t clock_offset_ms = 0;
  // See apply_hash.h. It has a row of its own, from the shard's first slot at format level 3 on.
  std::optional<std::uint64_t> apply_hash = {};
  SplitFacts split = {};  // follows the others in their row, from the first split on
  // It has a row of its own, from the shard's first slot at format level 4 on.
  std::optional<LimitFacts> limits = {};
  ShardTime time() const { return {time_ms, clock_offset_ms}; }
  bool hides_foreign_rows() const { return upgrade::HidesForeignRows(limits.has_value()); }
  ForeignRows hidden() const {
    return ForeignRows(hides_foreign_rows() ? split.range : ShardRange());
  }
  DECREE_FIELDS(applied, config, time_ms, last_version, keys, data_bytes, session_bytes, sessions)
};

// Rows whose space comes back only with a compaction.
struct Removals {
  std::uint64_t keys = 0;   // that were deleted or have expired
  std::uint64_t bytes = 0;  // of keys and values
  std::uint64_t overwritten_keys = 0;
  std::uint64_t overwritten_bytes = 0;
};

// What applying a slot would have to read from disk.
struct ColdRows {
  std::vector<std::string> keys;  // read their data rows, and pass those to OnPrefetched
  std::vector<RowRange> ranges;   // pass each to LoadRange
  std::vector<RangeRead> checks;  // pass each to ReadRange, and its rows to OnPrefetched
};

// The head of a data row that was read from the engine.
Result<RowHead> HeadOf(const StoredRow& row);

class StateMachine {
 public:
  virtual ~StateMachine() = default;
  // Applies consecutive decrees in one atomic batch. `first.slot` must be facts().applied + 1.
  virtual Result<std::vector<AppliedSlot>> Apply(
      const std::vector<consensus::ChosenDecree>& decrees) = 0;
  virtual const MachineFacts& facts() const = 0;
};

// The key-value machine (and its sessions) over an engine that outlives it. Reads the facts row on
// construction; an empty engine starts from `genesis` (the configuration before slot 1).
class KvMachine : public StateMachine {
 public:
  static Result<std::unique_ptr<KvMachine>> Open(Engine& engine, const consensus::Config& genesis);
  // The limits must be the same on all replicas: they decide what is forgotten. `shard` is the id
  // that the replica is stored under.
  static Result<std::unique_ptr<KvMachine>> OpenWith(const SessionLimits& sessions, Engine& engine,
                                                     const consensus::Config& genesis,
                                                     const HistoryLimits& history = {},
                                                     ShardId shard = {});
  ~KvMachine() override;
  Result<std::vector<AppliedSlot>> Apply(
      const std::vector<consensus::ChosenDecree>& decrees) override;
  const MachineFacts& facts() const override;
  // From now on the facts and the session headers become rows only when the engine, which must be
  // a PendingRows, asks for them. It must not do so once the machine is gone.
  void DeferSummaryRows();
  // Nothing is written for a while: it gives back memory that only speed needs.
  void Rest();

  // Loads what applying the decree needs, as far as that needs no disk read, and returns the rest.
  // Neither call changes what Apply does; it reads whatever it lacks.
  ColdRows Prefetch(const consensus::ChosenDecree& chosen);
  void OnPrefetched(Slot slot, std::string_view key, const StoredRow& row);
  void OnPrefetched(const RangeRead& read, RangeRows rows);
  Result<RowHead> TryHead(std::string_view key) const;  // non-blocking; as of the applied slot
  // The same for the keys of one command. A head is missing if it needs a blocking read.
  std::vector<std::optional<RowHead>> TryHeads(std::span<const KeyAccess> keys);
  RangeHeads& ranges();
  // From now on Apply asserts that each cached, prefetched or hinted head equals the stored one.
  void VerifyHeads();
  // These three are as in RowHeads.
  void UseHeadBudget(std::shared_ptr<HeadBudget> budget);
  void SetLeader(bool leader);
  void TrimHeads();
  const Removals& removals() const;  // since the machine was opened
  const ShardQuotas& quotas() const;
  const SessionTable& sessions() const;
  QuotaUsage Usage() const;

  // This replica holds no key outside the range that its shard had at this depth. It is stored with
  // the rows, so a snapshot carries the value of its source.
  Depth compacted_depth() const;
  Status SetCompactedDepth(Depth depth);
  bool HasForeignRows() const { return compacted_depth() < facts().split.range.depth; }

  // As of the applied slot. A linearizable read must wait for the locks in it.
  const txn::ShardState& transactions() const;

  // Reads see everything applied. kNotFound for absent and expired keys.
  Result<ReadResult> Read(const ReadRequest& request, ReadMode mode = ReadMode::kBlocking) const;
  // False only if that read of the range would find the same again. It ignores locks.
  bool MayHaveChanged(const txn::ScanRange& range, const StampedRead& read) const;
  WallMs FirstExpiry() const;  // at or before that of any key; kNoExpiry if none has a TTL
  // For those who watch the shard. What it answers is whole only while history() says that the
  // shard is watched. Adds the size of the events that it passed to `read_bytes`. `closed_ms` is
  // as for History::Read.
  Result<WatchResult> Watch(const WatchRequest& request, std::uint64_t* read_bytes = nullptr,
                            WallMs closed_ms = 0) const;
  Status VisitEventKeys(std::uint64_t after,
                        const std::function<void(std::string_view)>& visit) const;
  const HistoryFacts& history() const;
  const PrefixHistory& watched_prefixes() const;
  // At or before the earliest expiry of a key, a session or the history, 0 if there is none: the
  // leader proposes an empty batch when it falls due. An early answer corrects itself when that
  // batch is applied.
  WallMs NextExpiry() const;
  bool HasExpiredKeys(WallMs now) const;  // that are not purged yet; it may err towards true
  // As in EarliestExpiry. Apply leaves a search to the caller if it would block.
  std::optional<WallMs> BeginExpirySearch();
  void EndExpirySearch(const Result<WallMs>& found);

 private:
  struct Impl;
  explicit KvMachine(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// The facts stored in an engine's rows, without a machine: what recovery and snapshots go by.
Result<std::optional<MachineFacts>> ReadFacts(const RowView& view);
Result<std::optional<MachineFacts>> ReadFacts(const Engine& engine);
// The facts row itself: machines other than KvMachine write it too.
RowWrite FactsRow(const MachineFacts& facts);
RowWrite ClockOffsetRow(std::int64_t offset_ms);  // to be written when the offset changes

}  // namespace decree::store
