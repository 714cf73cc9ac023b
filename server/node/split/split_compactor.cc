#include "server/node/split/split_compactor.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/foreign_rows.h"

namespace decree::node {
namespace {

constexpr Duration kPinPollInterval = 200ms;
constexpr Duration kMinCompactionRetryPause = 500ms;
constexpr Duration kMaxCompactionRetryPause = 5min;  // each attempt may fill the disk
constexpr Instant kOverdue{};  // the recount's deadline once it no longer waits for the compaction

}  // namespace

// The two steps overlap, so that a compaction stops copying the rows that a further split gave
// away.
void SplitCompactor::Advance() {
  if (context_.closed()) return;
  if (!kv_.HasForeignRows() || !kv_.facts().hides_foreign_rows()) return;
  const ShardRange& range = kv_.facts().split.range;
  if (filter_depth_ < range.depth && !std::exchange(narrowing_, true)) {
    const std::weak_ptr<const void> earlier_views = std::exchange(pin_, std::make_shared<char>());
    NarrowFilter(range, earlier_views);
  }
  if (kv_.compacted_depth() < filter_depth_ && !std::exchange(compacting_, true)) {
    CompactAfterMoves(context_.Now(), context_.Now());
  }
}

// Without the flush, a restart would replay slots from before the Split over missing rows.
void SplitCompactor::NarrowFilter(const ShardRange& range,
                                  const std::weak_ptr<const void>& earlier_views) {
  const Task again = [this, range, earlier_views] { NarrowFilter(range, earlier_views); };
  if (!earlier_views.expired() && !DECREE_BUG(FILTER_IGNORES_OLD_VIEWS)) {
    SOMETIMES(compaction_waits_for_an_earlier_view);
    // A read snapshot can last for hours, and the recount and the next split must not wait for it.
    retry_pause_ = std::max(retry_pause_, kPinPollInterval);
    loop_.WakeAt(kOverdue);
    context_.env().executor().RunAt(context_.Now() + kPinPollInterval, context_.Guard(again));
    return;
  }
  if (DECREE_BUG(FILTER_BEFORE_FLUSH)) return SetFilter(range);
  engine_.Flush(context_.OnWorker([this, range, again](const Status& flushed) {
    flushed ? SetFilter(range) : RetryOrFail(flushed.error(), again);
  }));
}

void SplitCompactor::SetFilter(const ShardRange& range) {
  DECREE_CHECK(narrowing_ && filter_depth_ < range.depth);
  if (compacting_) SOMETIMES(split_during_a_compaction);
  engine_.SetCompactionFilter(std::make_shared<store::ForeignRows>(range));
  filter_depth_ = range.depth;
  narrowing_ = false;
  Advance();
}

// A split is often followed by another, or by a move that takes this replica away, and either would
// waste the compaction. The wait grows with the size, as the waste would.
void SplitCompactor::CompactAfterMoves(Instant due, Instant moved) {
  constexpr Duration kGracePerByte = 30ns;
  constexpr std::uint64_t kMaxGraceBytes = 100'000'000;
  constexpr int kMaxGraces = 60;  // a move may be paused for ever
  const Duration grace = kGracePerByte * std::min(kv_.facts().data_bytes, kMaxGraceBytes);
  const Instant now = context_.Now();
  if (replica_.config().open_move) moved = now;
  if (now >= std::min(moved + grace, due + kMaxGraces * grace)) return Compact();
  context_.env().executor().RunAt(
      now + std::min(grace, kPinPollInterval),
      context_.Guard([this, due, moved] { CompactAfterMoves(due, moved); }));
}

void SplitCompactor::Compact() {
  engine_.RunCompactionFilter(context_.OnWorker(
      [this, depth = filter_depth_](const Status& status) { OnCompacted(depth, status); }));
}

void SplitCompactor::OnCompacted(Depth depth, const Status& status) {
  DECREE_CHECK(compacting_ && depth <= filter_depth_);
  if (DECREE_BUG(COMPACTION_COVERS_NEXT_SPLIT)) depth = filter_depth_;
  if (store::WouldBlock(status) && depth < filter_depth_) {
    return CompactAfterMoves(context_.Now(), context_.Now());
  }
  const Status noted = status ? kv_.SetCompactedDepth(depth) : status;
  if (!noted) return RetryOrFail(noted.error(), [this] { Compact(); });
  SOMETIMES(foreign_rows_compacted);
  compacting_ = false;
  retry_pause_ = {};
  if (depth == filter_depth_) engine_.SetCompactionFilter(nullptr);
  // If this flush does not happen, a restart only repeats the compaction.
  engine_.Flush(context_.OnWorker([this](const Status& flushed) {
    if (!flushed && !store::WouldBlock(flushed)) loop_.Fail(flushed.error());
  }));
  loop_.WakeAt(kOverdue);
  Advance();
}

void SplitCompactor::RetryOrFail(const Error& error, Task retry) {
  if (error != Errc::kBusy && error != Errc::kNoSpace) return loop_.Fail(error);
  retry_pause_ = std::clamp(2 * retry_pause_, kMinCompactionRetryPause, kMaxCompactionRetryPause);
  if (const LogSink& log = context_.config().log) {
    log(LogLevel::kWarn,
        "replica " + ToString(context_.key()) +
            " cannot compact after its split, and will retry: " + error.ToString());
  }
  loop_.WakeAt(kOverdue);
  context_.env().executor().RunAt(context_.Now() + retry_pause_, context_.Guard(std::move(retry)));
}

}  // namespace decree::node
