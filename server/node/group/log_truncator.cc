#include "server/node/group/log_truncator.h"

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
constexpr Duration kArchiveCheckInterval = 1s;
constexpr Duration kWatermarkDelay = 3s;
constexpr Duration kDamagedReleaseDelay = 3s;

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

void LogTruncator::Open(Slot disk_trimmed) {
  disk_trimmed_ = disk_trimmed;
  // In a later task, because the records of this pass must reach the log before their watermark.
  engine_.ObserveFlushes(context_.Guard([this] {
    const Slot slot = machine_.facts().applied;
    if (replica_.config().voters.size() < 2 || slot <= replica_.durable_chosen()) return;
    context_.env().executor().Post(context_.Guard([this, slot] { StoreWatermark(slot); }));
  }));
  context_.env().flush_scheduler().Add(context_.key(), {context_.Guard([this] { Flush(); }),
                                                        context_.Guard([this] { loop_.Mark(); })});
}

void LogTruncator::Close() {
  NoteKept(0);
  archive_timer_.Cancel();
  archive_.Trim(replica_.trimmed());
  context_.env().flush_scheduler().Remove(context_.key());
}

bool LogTruncator::Admit(const consensus::Message& message) {
  const std::size_t bytes = ReplicatedBytes(message);
  if (bytes == 0 || context_.key().shard == kPlacementShard) return true;
  // Slots that wait for a disk read have not been reported yet.
  if (applier_.unapplied_bytes() > 0) ReportUsage(engine_.UnflushedBytes());
  const bool admitted = context_.env().flush_scheduler().AdmitReplication(context_.key(), bytes);
  refused_bytes_ = admitted ? 0 : bytes;
  return admitted;
}

bool LogTruncator::MayAskForLog() {
  return refused_bytes_ == 0 ||
         context_.env().flush_scheduler().AdmitReplication(context_.key(), refused_bytes_);
}

void LogTruncator::ReportUsage(std::uint64_t row_bytes) {
  if (context_.closed()) return;
  const bool dirty = flushed_ < machine_.facts().applied;
  const std::uint64_t applied = dirty ? row_bytes + unflushed_bytes_ : 0;
  const std::uint64_t waiting = applier_.unapplied_bytes() + archive_.unwritten_bytes();
  const double fill = static_cast<double>(std::max<std::uint64_t>(row_bytes, unflushed_bytes_)) /
                      static_cast<double>(FlushBytes());
  context_.env().flush_scheduler().Update(
      context_.key(), {applied + waiting, flushing_ ? 0 : applied, dirty && !flushing_ ? fill : 0});
}

std::uint64_t LogTruncator::FlushBytes() const {
  return context_.env().flush_scheduler().FlushBytes(context_.config().flush_bytes,
                                                     machine_.facts().data_bytes);
}

void LogTruncator::OnApplied(const std::vector<consensus::ChosenDecree>& run) {
  for (const consensus::ChosenDecree& each : run) {
    const std::size_t bytes = consensus::SizeOf(each.decree);
    unflushed_bytes_ += bytes;
    applied_bytes_ += bytes;
  }
  if (!watches_watermark_ && replica_.config().voters.size() > 1) StoreWatermarkIfIdle();
}

// The engine also flushes by itself, such as when an idle database closes.
void LogTruncator::StoreWatermarkIfIdle() {
  watches_watermark_ = true;
  const auto check = [this, slot = machine_.facts().applied] {
    if (machine_.facts().applied > slot) return StoreWatermarkIfIdle();
    watches_watermark_ = false;
    StoreWatermark(slot);
  };
  context_.env().executor().RunAt(context_.Now() + kWatermarkDelay, context_.Guard(check));
}

// The watermark is otherwise stored only with a later record, so the flushed rows of an idle shard
// would pass it. The next start would then drop the log (log_replay.h), which a repair may need.
void LogTruncator::StoreWatermark(Slot slot) {
  if (slot <= std::max(stored_watermark_, replica_.durable_chosen())) return;
  stored_watermark_ = slot;
  disk_.log().Append(context_.key(), {.watermark = slot}, [](const Status&) {});
}

// The log below the durable rows does not count, because a flush cannot shorten it.
void LogTruncator::MaybeFlush() {
  const std::uint64_t limit = FlushBytes();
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
  if (context_.closed() || release_is_delayed_) return;
  release_log_ = true;
  if (flushed_ == machine_.facts().applied) return OnFlushed(flushed_);
  Flush();
}

void LogTruncator::OnFlushed(Slot applied) {
  DECREE_CHECK(disk_trimmed_ <= flushed_ && applied <= machine_.facts().applied);
  flushed_ = std::max(flushed_, applied);
  if (DECREE_BUG(TRIM_ABOVE_SNAPSHOT)) flushed_ = machine_.facts().applied;
  TrimLog();
  if (std::exchange(release_log_, false)) ReleaseFlushed();
  MaybeFlush();
}

// A repair needs a source that has reached the trimmed slot. No other member would ever be seen
// there if that slot kept up with the writes.
void LogTruncator::ReleaseFlushed() {
  const consensus::Config& config = replica_.config();
  const bool has_peers = config.voters.size() + config.learners.size() > 1;
  if (!KeepsLogForRepair() || !has_peers) return TrimDiskTo(flushed_);
  release_is_delayed_ = true;
  const auto release = [this, slot = flushed_] {
    release_is_delayed_ = false;
    TrimDiskTo(slot);
  };
  context_.env().executor().RunAt(context_.Now() + kDamagedReleaseDelay, context_.Guard(release));
}

bool LogTruncator::KeepsLogForRepair() const {
  return damage_.damaged() && !DECREE_BUG(DAMAGED_REPLICA_TRIMS_LOG);
}

// A lagging member pins the log while the node retains at most half of its memory budget. What the
// receiver of a snapshot needs then moves to the archive, and once that is full it may take the
// other half. The tail is always kept.
void LogTruncator::TrimLog() {
  const Slot tail = TailFrom();
  const Slot snapshots = std::min(tail, LowestPin().value_or(tail));
  const std::size_t budget = context_.config().kept_log_bytes;
  archive_.Trim(snapshots);
  TrimTo(std::min(snapshots, SlowestMember()));
  if (context_.env().kept_log().bytes() > budget / 2) {
    SOMETIMES(log_pin_capped);
    TrimTo(snapshots);
    if (!DECREE_BUG(LOG_NOT_ARCHIVED)) ArchiveTo(tail);
  }
  if (context_.env().kept_log().bytes() > budget && tail > replica_.trimmed()) {
    archive_.Abandon("it exceeds its disk budget of " + std::to_string(ArchiveBudget()) + " bytes");
    TrimTo(tail);
  }
  if (!archive_.first()) return;
  // The files must also go if the shard is never flushed again.
  archive_timer_.Set(context_.env().executor(), context_.Now() + kArchiveCheckInterval,
                     [this] { TrimLog(); });
}

std::optional<Slot> LogTruncator::LowestPin() {
  return sender_.LowestPin(archive_.first().value_or(replica_.trimmed().Next()), flushed_);
}

void LogTruncator::ArchiveTo(Slot slot) {
  const Slot first = replica_.trimmed().Next();
  if (slot < first) return;
  const std::size_t bytes = replica_.log_bytes() - replica_.LogBytesAbove(slot);
  if (archive_.bytes() + bytes > ArchiveBudget()) return;
  std::vector<consensus::Decree> decrees;
  for (Slot each = first; each <= slot; each = each.Next()) {
    std::optional<consensus::ChosenDecree> chosen = replica_.ChosenAt(each);
    if (chosen) decrees.push_back(std::move(chosen->decree));
  }
  DECREE_CHECK(decrees.size() == slot.value - first.value + 1);
  archive_.Append(first, std::move(decrees));
  TrimTo(slot);
}

// Twice the shard's size lets a copy end beside writers that are faster than it. Each archive
// leaves as much space free as it takes, so that several together cannot fill the disk.
std::uint64_t LogTruncator::ArchiveBudget() {
  if (!archive_space_at_ || context_.Now() - *archive_space_at_ >= kArchiveCheckInterval) {
    archive_space_at_ = context_.Now();
    const std::uint64_t written = archive_.bytes() - archive_.unwritten_bytes();
    archive_space_ = (context_.env().space_ledger(disk_)->Available(disk_) + written) / 2;
  }
  return std::min(archive_space_,
                  std::max(context_.config().log_archive_bytes, 2 * machine_.facts().data_bytes));
}

rebalance::LogStatus LogTruncator::Describe() {
  if (!LowestPin()) return {.applied_bytes = applied_bytes_};
  return {applied_bytes_, archive_.bytes() + kept_bytes_,
          std::max(ArchiveBudget(), context_.config().kept_log_bytes / 2)};
}

// The disk's log may be trimmed up to the durable rows only if memory still serves the rest, so
// both are trimmed to the same slot. But damaged rows may be replaced by older ones, so their log
// stays on the disk until ReleaseLog needs the space.
void LogTruncator::TrimTo(Slot slot) {
  DECREE_CHECK(slot <= flushed_);  // P10
  if (slot > replica_.trimmed()) {
    if (!KeepsLogForRepair()) TrimDiskTo(slot);
    replica_.Trim(slot);
  }
  NoteKept(replica_.log_bytes() - replica_.LogBytesAbove(flushed_));
}

void LogTruncator::TrimDiskTo(Slot slot) {
  if (slot <= disk_trimmed_) return;
  disk_trimmed_ = slot;
  disk_.log().Trim(context_.key(), slot);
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
