// How old segments of a FileLog become free: what is still needed of the oldest ones is written
// again at the head, a tail record makes them superfluous, and their files wait to be recycled. So
// a cold shard with its one promise never pins the log. Replay is order-free, which makes the
// copies harmless.
#include <algorithm>
#include <deque>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/codec.h"
#include "kv/base/mark.h"
#include "kv/wal/shard_log.h"

namespace decree::store {
namespace {

// Spares kept while space is short. No other program can take their space.
constexpr std::size_t kTightSpares = 2;

std::uint64_t NeededLogBytes(const LogBook& book, const std::deque<std::uint64_t>& segments) {
  std::uint64_t needed = 0;
  for (const std::uint64_t sequence : segments) needed += book.LiveBytes(sequence);
  return needed;
}

// Copies can leave half of each new segment unused. With at most a third needed, copying them
// still shortens the log, so it cannot go on forever.
bool IsMostlyTrimmed(const LogBook& book, const std::deque<std::uint64_t>& segments,
                     std::uint64_t log_bytes) {
  return NeededLogBytes(book, segments) <= log_bytes / 3;
}

}  // namespace

std::uint64_t FileLog::SegmentBytesFor(std::uint64_t budget_bytes) const {
  constexpr std::uint64_t kMinSegmentBytes = std::uint64_t{512} << 10;
  return std::min(options_.segment_bytes, std::max(budget_bytes / 4, kMinSegmentBytes));
}

// A large current segment is ended early, because only an ended one can be freed. That must not
// trade its remaining room for a wait, so the next one is prepared first.
void FileLog::FitToBudget() {
  const std::uint64_t budget = budget_bytes_;
  const bool tight = budget < options_.goal_bytes;
  segments_->SetSegmentBytes(tight ? SegmentBytesFor(budget) : options_.segment_bytes);
  if (!tight) return;
  check_tail_ = true;
  segments_->LimitSpares(kTightSpares);
  if (appender_.segment_bytes() <= 2 * budget || !segments_->PrepareWhole()) return;
  segments_->SetShort(false);
  if (Status rolled = appender_.Roll(first_, 0); !rolled) return Fail(rolled.error());
  marked_ = false;
  Mark();  // a segment becomes live with its first record
}

// Every start reads all live segments, and a few old votes can keep half of the goal live. So if
// little is needed, it moves to short segments. The margin keeps the next close from copying again.
void FileLog::ShrinkBeforeClosing() {
  if (failed_ || Tight()) return;
  const std::uint64_t needed = NeededLogBytes(book_, live_);
  if (needed > options_.segment_bytes || live_bytes_ / 4 <= needed + kShortSegmentBytes) return;
  shrink_to_ = live_.back() + 1;
  segments_->SetShort(true);
  if (Status rolled = appender_.Roll(first_, 0); !rolled) return Fail(rolled.error());
  marked_ = false;
  Mark();  // a segment becomes live with its first record
  DECREE_CHECK(failed_ || live_.back() == shrink_to_);
  while (!failed_ && first_ < shrink_to_ && RecycleOldest()) written_ = 0;
}

// A segment without live votes costs a few promises to free. One with a few live votes is worth
// copying once half of the goal is used up; one with many waits until their owner flushes
// (OldestPin). A closed replica never does, so at twice the goal they are copied too, provided that
// the budget has room for the copy.
bool FileLog::Recyclable(std::uint64_t sequence) const {
  const std::uint64_t live = book_.LiveBytes(sequence);
  if (live == 0 || sequence < shrink_to_) return true;
  const std::uint64_t budget = budget_bytes_;
  const bool overdue = live_bytes_ / 2 > std::min(budget, goal_segments_ * options_.segment_bytes);
  if (overdue && live <= budget && IsMostlyTrimmed(book_, live_, live_bytes_)) return true;
  if (Tight()) return live_bytes_ > budget / 2 && live <= sizes_[sequence - first_] / 8;
  return IsLongerThan(goal_segments_ / 2) && live <= options_.segment_bytes / 8;
}

// Appends wait meanwhile, so this does a little at a time: a few segments without live votes, or a
// piece of one that has some.
bool FileLog::RecycleOldest() {
  constexpr std::uint64_t kFew = 4;
  std::unique_lock recycling(recycling_mutex_, std::try_to_lock);
  if (!recycling) return false;  // somebody reads: at the next turn
  check_tail_ = false;
  Items items;
  std::uint64_t first = first_;
  bool more = false;
  bool lacks_files = false;
  while (!more && first != live_.back() && Recyclable(first)) {
    const bool votes = book_.LiveBytes(first) != 0;
    const Result<bool> collected = CollectVotes(first, &items);
    if (!collected && collected.error() != Errc::kBusy) {
      FailUntilRestart(collected.error());
      return false;
    }
    lacks_files = !collected;
    more = lacks_files || votes || first + 1 == first_ + kFew;  // too many open files: later
    if (!collected || !*collected) break;
    CollectStates(first, &items);
    ++first;
  }
  check_tail_ = more;
  if (first != first_) {
    Item tail;
    tail.type = LogRecordType::kTail;
    tail.number = first;
    items.push_back(std::move(tail));
  }
  if (more && WantsSpace() && !lacks_files) RequestTurn();
  if (items.empty()) return !lacks_files;
  recycling_ = &recycling;
  Commit(items);
  recycling_ = nullptr;
  if (failed_ || first == first_) return !lacks_files;
  SOMETIMES(log_segments_freed);
  Release(first);
  return !lacks_files;
}

// True once all votes of the segment that are still needed are among the items, of this turn or
// committed before. What a piece copied may be trimmed until the last one: that is harmless.
Result<bool> FileLog::CollectVotes(std::uint64_t sequence, Items* items) {
  // Faster than the log grows.
  const std::uint64_t piece = std::max(options_.segment_bytes / 16, 2 * written_);
  if (book_.LiveBytes(sequence) == 0 || DECREE_BUG(SEGMENT_RECYCLED_EARLY)) {
    collecting_.reset();
    return true;
  }
  if (!collecting_) {
    Result<SegmentBytes> segment = segments_->Read(sequence);
    if (!segment) return segment.error();
    collecting_ = Collecting{*std::move(segment)};
  }
  std::uint64_t& at = collecting_->at;
  const std::string_view bytes = collecting_->segment.bytes;
  for (const std::uint64_t until = at + piece; at < until;) {
    const auto record = ParseRecord(collecting_->segment.header, bytes.substr(at), at);
    if (!record) {
      return Error(Errc::kCorruption,
                   segments_->Path(sequence) + ": damaged record at byte " + std::to_string(at));
    }
    if (record->header.type == LogRecordType::kEnd) {
      collecting_.reset();
      return true;
    }
    if (Status kept = CollectVotesOf(*record, sequence, items); !kept) return kept.error();
    at += record->bytes;
  }
  SOMETIMES(log_segment_recycled_in_pieces);
  return false;
}

Status FileLog::CollectVotesOf(const LogRecord& record, std::uint64_t sequence,
                               Items* items) const {
  const ReplicaKey key = record.header.key;
  if (record.header.type != LogRecordType::kPersist) return {};
  if (!book_.NeedsSlots(sequence, key)) return {};
  Result<consensus::Persist> persist = Decode<consensus::Persist>(record.payload);
  if (!persist) return Error(Errc::kCorruption, segments_->Path(sequence) + ": malformed record");
  const Slot trimmed = book_.TrimmedTo(key);
  consensus::Persist live;
  const auto needed = [&](const auto& each) { return each.slot > trimmed; };
  std::copy_if(persist->votes.begin(), persist->votes.end(), std::back_inserter(live.votes),
               needed);
  std::copy_if(persist->chosen.begin(), persist->chosen.end(), std::back_inserter(live.chosen),
               needed);
  if (live.votes.empty() && live.chosen.empty()) return {};
  SOMETIMES(log_live_votes_forwarded);
  items->push_back({LogRecordType::kPersist, key, std::move(live), 0, {}, true});
  return {};
}

// What later segments do not have of promises, watermarks and trims, from memory. In one write with
// the tail record: any of them may grow until then.
void FileLog::CollectStates(std::uint64_t sequence, Items* items) const {
  for (LogBook::State& state : book_.States(sequence)) {
    if (state.trimmed) {
      items->push_back({LogRecordType::kTrim, state.key, {}, state.trimmed.value, {}, true});
    }
    items->push_back({LogRecordType::kPersist, state.key, std::move(state.record), 0, {}, true});
  }
}

// The tail record is durable: the files below are spare.
void FileLog::Release(std::uint64_t first) {
  const std::lock_guard lock(state_mutex_);
  for (; first_ < first; ++first_) {
    book_.Drop(first_);
    live_.pop_front();
    const bool reusable = sizes_.front() == segments_->segment_bytes();
    reusable ? segments_->AddSpare(first_) : segments_->Remove(first_);
    live_bytes_ -= sizes_.front();
    sizes_.pop_front();
  }
  if (Tight()) return segments_->LimitSpares(kTightSpares);
  const std::uint64_t goal = goal_segments_;
  segments_->LimitSpares(goal > live_.size() ? goal - live_.size() : 1);
}

}  // namespace decree::store
