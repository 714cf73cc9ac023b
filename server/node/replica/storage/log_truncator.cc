#include "server/node/replica/storage/log_truncator.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "consensus/slot_log.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// The tail of the log below the flushed rows that is kept in any case, so that a member that was
// away briefly catches up without a snapshot.
constexpr std::uint64_t kTailSlots = 512;
constexpr std::size_t kTailBytes = std::size_t{1} << 20;  // less if the replicas' share is smaller
constexpr Duration kFlushRetryDelay = 100ms;

std::size_t ReplicatedBytes(const consensus::Message& message) {
  const std::vector<consensus::Decree>* decrees = nullptr;
  if (const auto* accept = std::get_if<consensus::Accept>(&message)) decrees = &accept->decrees;
  if (const auto* learned = std::get_if<consensus::Learned>(&message)) decrees = &learned->decrees;
  if (decrees == nullptr) return 0;
  std::size_t bytes = 0;
  for (const consensus::Decree& decree : *decrees) bytes += View(decree.payload).size();
  return bytes;
}

}  // namespace

void LogTruncator::Open() {
  context_.env().flush_scheduler().Add(context_.key(), {context_.Guard([this] { Flush(); }),
                                                        context_.Guard([this] { loop_.Mark(); })});
}

void LogTruncator::Close() {
  NoteKept(0);
  context_.env().flush_scheduler().Remove(context_.key());
}

bool LogTruncator::Admit(const consensus::Message& message) {
  const std::size_t bytes = ReplicatedBytes(message);
  if (bytes == 0 || context_.key().shard == kPlacementShard) return true;
  // Slots that wait for a disk read have not been reported yet.
  if (applier_.unapplied_bytes() > 0) ReportUsage(engine_.UnflushedBytes());
  return context_.env().flush_scheduler().AdmitReplication(context_.key(), bytes);
}

void LogTruncator::ReportUsage(std::uint64_t row_bytes) {
  if (context_.closed()) return;
  const bool dirty = flushed_ < machine_.facts().applied;
  const std::uint64_t applied = dirty ? row_bytes + unflushed_bytes_ : 0;
  context_.env().flush_scheduler().Update(
      context_.key(), {applied + applier_.unapplied_bytes(), flushing_ ? 0 : applied});
}

void LogTruncator::OnApplied(const std::vector<consensus::ChosenDecree>& run) {
  for (const consensus::ChosenDecree& each : run) {
    unflushed_bytes_ += consensus::SizeOf(each.decree);
  }
}

// The log below the durable rows does not count, because a flush cannot shorten it.
void LogTruncator::MaybeFlush() {
  const std::uint64_t limit = context_.config().flush_bytes;
  const std::uint64_t row_bytes = engine_.UnflushedBytes();
  if (row_bytes > limit || unflushed_bytes_ > limit) Flush();
  ReportUsage(row_bytes);
}

void LogTruncator::Flush() {
  if (context_.closed() || flushing_ || flushed_ == machine_.facts().applied) return;
  flushing_ = true;
  const Slot applied = machine_.facts().applied;
  const std::size_t bytes = unflushed_bytes_;
  engine_.Flush(context_.OnWorker([this, applied, bytes](const Status& status) {
    DECREE_CHECK(flushing_ && bytes <= unflushed_bytes_);
    flushing_ = false;
    if (!status && status.error() == Errc::kBusy) {  // too many open files
      context_.env().executor().RunAt(context_.Now() + kFlushRetryDelay,
                                      context_.Guard([this] { MaybeFlush(); }));
      return;
    }
    if (!status) return loop_.Fail(status.error());
    unflushed_bytes_ -= bytes;
    OnFlushed(applied);
  }));
}

void LogTruncator::ReleaseLog() {
  if (context_.closed()) return;
  release_log_ = true;
  if (flushed_ == machine_.facts().applied) return OnFlushed(flushed_);
  Flush();
}

void LogTruncator::OnFlushed(Slot applied) {
  DECREE_CHECK(released_ <= flushed_ && applied <= machine_.facts().applied);
  flushed_ = std::max(flushed_, applied);
  if (DECREE_BUG_TRIM_ABOVE_SNAPSHOT) flushed_ = machine_.facts().applied;
  TrimLog();
  if (std::exchange(release_log_, false) && flushed_ > released_) {
    released_ = flushed_;
    disk_.log().Trim(context_.key(), flushed_);
  }
  MaybeFlush();
}

// A lagging member pins the log while the node retains at most half of its budget, and a snapshot
// in transit while it retains at most all of it. The tail is always kept.
void LogTruncator::TrimLog() {
  const Slot tail = TailFrom();
  const Slot snapshots = std::min(tail, sender_.LowestPin().value_or(tail));
  const std::size_t budget = context_.config().kept_log_bytes;
  TrimTo(std::min(snapshots, SlowestMember()));
  if (context_.env().kept_log().bytes() > budget / 2) {
    SOMETIMES(log_pin_capped);
    TrimTo(snapshots);
  }
  if (context_.env().kept_log().bytes() > budget) TrimTo(tail);
}

// The disk's log may be trimmed up to the durable rows only if memory still serves the rest, so
// both are trimmed to the same slot.
void LogTruncator::TrimTo(Slot slot) {
  DECREE_CHECK(slot <= flushed_);  // P10
  if (slot > replica_.trimmed()) {
    disk_.log().Trim(context_.key(), slot);
    replica_.Trim(slot);
  }
  NoteKept(replica_.log_bytes() - replica_.LogBytesAbove(flushed_));
}

void LogTruncator::NoteKept(std::size_t bytes) {
  context_.env().kept_log().Change(kept_bytes_, bytes);
  kept_bytes_ = bytes;
}

Slot LogTruncator::TailFrom() const {
  const std::uint64_t limit =
      std::min<std::uint64_t>(kTailBytes, context_.config().memory.log_tail_bytes /
                                              context_.env().flush_scheduler().replicas());
  Slot from = flushed_;
  std::size_t bytes = 0;
  while (from > replica_.trimmed() && flushed_.value - from.value < kTailSlots) {
    bytes += replica_.LogBytesAt(from);
    if (bytes > limit) break;
    from = from.Prev();
  }
  return from;
}

// Only a leader knows the members' progress, and only of those that have reported.
Slot LogTruncator::SlowestMember() const {
  Slot slowest = flushed_;
  for (const auto* members : {&replica_.config().voters, &replica_.config().learners}) {
    for (const consensus::Member& member : *members) {
      slowest = std::min(slowest, replica_.DurableChosenOf(member.id).value_or(slowest));
    }
  }
  return slowest;
}

}  // namespace decree::node
