#include "server/node/write/range_reader.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/kv_reads.h"

namespace decree::node {
namespace {

// No further write starts its reads beside this many, which leaves read threads for other clients.
constexpr std::size_t kMaxRangeReads = 16;
// Each page shows that the disk works, and lets other reads have the thread.
constexpr std::size_t kRangePageBytes = std::size_t{2} << 20;
// Further writes go on counting against the worker's write budget, which bounds their number.
constexpr std::size_t kMaxUnbudgetedWrites = 4096;
// Below CallerOptions::attempt_timeout. A read that takes longer has to expect a resend.
constexpr Duration kLongRangeRead = 500ms;
// Longer than any attempt of a transaction, which may be waiting for the read of another shard.
constexpr Duration kRangeKeptFor = 10s;
constexpr std::size_t kMaxKeptRangeRows = std::size_t{128} << 10;  // more than one batch can check

// A malformed check fails its command before any range is looked at, so any range can stand in.
std::vector<txn::RangeCheck> RangeChecksOf(const CommandView& command) {
  std::vector<txn::RangeCheck> checks;
  for (const BatchOpView& op : command.ops) {
    if (!IsRange(op.kind)) continue;
    Result<txn::RangeCheck> check = txn::RangeCheck::Parse(op.key, op.value);
    checks.push_back(check ? *std::move(check) : txn::RangeCheck{});
  }
  return checks;
}

}  // namespace

RangeReader::RangeReader(const ReplicaContext& context, store::KvMachine& machine,
                         TombstoneTracker& tombstones, std::function<void(PendingWrite&&)> on_read)
    : context_(context), machine_(machine), tombstones_(tombstones), on_read_(std::move(on_read)) {}

ShardRange RangeReader::OwnRange() const {
  return machine_.HasForeignRows() ? machine_.facts().split.range : ShardRange();
}

RangeReader::Range RangeReader::FindTracked(const txn::RangeCheck& check) {
  Range range = machine_.ranges().FindTracked(check, machine_.facts().time_ms);
  if (range && IsKept(range)) Keep(range);
  return range;
}

std::optional<std::vector<CheckedRange>> RangeReader::TryRead(const PendingWrite& write) {
  std::vector<CheckedRange> ranges;
  for (txn::RangeCheck& check : RangeChecksOf(*write.command)) {
    auto rows = write.ranges.empty() ? TryRead(check) : write.ranges.at(ranges.size())->Rows();
    if (!rows) return std::nullopt;
    if (rows->complete) machine_.ranges().Cache(check, rows->heads);
    ranges.push_back({std::move(check), std::move(rows)});
  }
  return ranges;
}

std::shared_ptr<const store::RangeRows> RangeReader::TryRead(const txn::RangeCheck& check) {
  if (const Range tracked = FindTracked(check)) return tracked->Rows();
  Result<store::RangeRows> rows;
  if (const store::KeyHeads* cached = machine_.ranges().FindCached(check)) {
    rows = store::RangeRows{*cached};
  } else {
    tombstones_.ScanNow(OwnRange(), [&](const store::RowView& view) {
      rows = store::ReadRange(view, check, machine_.facts().time_ms, store::ReadMode::kNonBlocking);
    });
  }
  return rows ? std::make_shared<const store::RangeRows>(*std::move(rows)) : nullptr;
}

// A step must not outlast its attempt: other shards hold locks for it, and a late Prepare would
// take locks that are released too late. Its coordinator tries again, while the read goes on.
void RangeReader::Hold(PendingWrite&& write) {
  DECREE_CHECK(write.ranges.empty());
  SOMETIMES(write_waits_for_its_ranges);
  WriteReply& reply = write.reply;
  if (reply.observer != nullptr && held_.size() < kMaxUnbudgetedWrites) {
    reply.observer->OnLockWait(reply);  // if that fails, the write keeps its place in the gate
  }
  const bool is_step = (*write.command).kind == CommandKind::kTransactionStep;
  const Instant refuse_at =
      is_step ? reply.arrived + std::min(kLongRangeRead, MaxWaitWithin(reply.timeout)) : kNever;
  const auto is_tracked = [this](const auto& check) { return FindTracked(check) != nullptr; };
  if (std::ranges::all_of(RangeChecksOf(*write.command), is_tracked)) StartReads(write);
  held_.push_back({std::move(write), refuse_at});
  AdvanceAt(context_.Now());
}

void RangeReader::StartReads(PendingWrite& write) {
  for (const txn::RangeCheck& check : RangeChecksOf(*write.command)) {
    Range& range = write.ranges.emplace_back(FindTracked(check));
    if (range) continue;
    range = machine_.ranges().Track(check);
    ++reads_;
    ReadPage(range, {}, context_.Now());
  }
}

void RangeReader::ReadPage(const Range& range, store::RangeRows rows, Instant began) {
  auto done = context_.AfterRead([this, range, began](Result<store::RangeRows> read) {
    OnPage(range, std::move(read), began);
  });
  auto scan = [check = range->check(), now = machine_.facts().time_ms, rows = std::move(rows),
               done = std::move(done)](const store::RowView& view) mutable {
    done(store::ReadRange(view, check, now, store::ReadMode::kBlocking, std::move(rows),
                          kRangePageBytes));
  };
  tombstones_.ScanInBackground(OwnRange(), range->check().range.prefix, std::move(scan));
}

// After a failed read the range has no hint, and each replica reads it for itself.
void RangeReader::OnPage(const Range& range, Result<store::RangeRows> rows, Instant began) {
  const Instant now = context_.Now();
  if (rows && !rows->next.empty()) return ReadPage(range, *std::move(rows), began);
  DECREE_CHECK(reads_ > 0);
  --reads_;
  range->Finish(rows ? *std::move(rows) : store::RangeRows{.complete = false});
  if (now - began >= kLongRangeRead || IsKept(range)) Keep(range);
  AdvanceAt(now);
}

bool RangeReader::IsKept(const Range& range) const {
  return std::ranges::contains(kept_, range, &Kept::range);
}

void RangeReader::Keep(const Range& range) {
  kept_.remove_if([&range](const Kept& kept) { return kept.range == range; });
  kept_.push_back({range, context_.Now() + kRangeKeptFor});
}

void RangeReader::DropKept() {
  std::size_t rows = 0;
  for (const Kept& kept : kept_) rows += store::MaxRangeRows(kept.range->check());
  while (!kept_.empty() && (rows > kMaxKeptRangeRows || kept_.front().until <= context_.Now())) {
    rows -= store::MaxRangeRows(kept_.front().range->check());
    kept_.pop_front();
  }
  if (!kept_.empty()) AdvanceAt(kept_.front().until);
}

void RangeReader::AdvanceAt(Instant when) {
  if (when >= advance_at_) return;
  advance_at_ = when;
  timer_.Set(context_.env().executor(), when, context_.Guard([this] { Advance(); }));
}

void RangeReader::Advance() {
  advance_at_ = kNever;
  const Instant now = context_.Now();
  std::vector<WriteReply> refused;
  for (auto held = held_.begin(); held != held_.end();) {
    PendingWrite& write = held->write;
    if (write.ranges.empty() && reads_ < kMaxRangeReads) StartReads(write);
    if (!write.ranges.empty() && std::ranges::all_of(write.ranges, &store::TrackedRange::ready)) {
      on_read_(std::move(write));
    } else if (now >= held->refuse_at) {
      for (const Range& range : write.ranges) Keep(range);
      refused.push_back(std::move(write.reply));
    } else {
      AdvanceAt(held++->refuse_at);
      continue;
    }
    held = held_.erase(held);
  }
  DropKept();
  // Last, because a reply may call back into the host.
  RpcResponse busy = context_.Busy("a range of the transaction is still being read; retry later");
  busy.info->cause = RefusalCause::kKeyLocked;  // the node is not overloaded
  for (const WriteReply& reply : refused) reply.Send(busy);
}

void RangeReader::Refuse(const RpcResponse& answer) {
  for (const Held& held : std::exchange(held_, {})) held.write.reply.Send(answer);
}

}  // namespace decree::node
