#include "kv/wal/shard_log.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/codec.h"
#include "kv/base/host_process.h"
#include "kv/base/mark.h"
#include "kv/base/spare_time.h"
#include "kv/wal/log_merge.h"

namespace decree::store {
namespace {

// A worker writes by itself only while it would hardly be missed: if a sync usually takes no
// longer, none of the last seconds stalled, and there is not much to write.
constexpr std::chrono::milliseconds kQuickSync{2};
constexpr std::chrono::milliseconds kStall{20};
constexpr std::chrono::seconds kTrustedAgain{3};
constexpr int kUsualOf = 16;  // syncs, roughly
constexpr std::size_t kSmallWrite = std::size_t{256} << 10;

std::size_t RoughBytes(const consensus::Persist& record) {
  constexpr std::size_t kAround = 128;
  std::size_t bytes = kAround;
  for (const auto& vote : record.votes) bytes += kAround + View(vote.decree.payload).size();
  for (const auto& chosen : record.chosen) bytes += kAround + View(chosen.decree.payload).size();
  return bytes;
}

bool HasClientWrites(ReplicaKey key, const consensus::Persist& record) {
  const auto is_batch = [](const auto& entry) {
    return entry.decree.kind == consensus::DecreeKind::kCommandBatch;
  };
  return key.shard != kPlacementShard && (std::ranges::any_of(record.votes, is_batch) ||
                                          std::ranges::any_of(record.chosen, is_batch));
}

}  // namespace

Result<std::unique_ptr<FileLog>> FileLog::Open(FileLogOptions options) {
  if (Status made = options.files->MakeDirectory(options.directory); !made) return made.error();
  auto segments =
      std::make_unique<LogSegments>(options.directory, options.segment_bytes, options.files);
  const std::string& control_path = options.control_path;
  const Result<ControlRecord> synced =
      control_path.empty() ? ControlRecord() : ControlFile::Read(*options.files, control_path);
  if (!synced) return synced.error();
  Result<RecoveredLog> recovered = RecoverLog(*segments, options.create, *synced);
  if (!recovered) return recovered.error();
  Result<ControlFile> control = control_path.empty()
                                    ? ControlFile()
                                    : ControlFile::Open(*options.files, control_path,
                                                        {recovered->live.back(), recovered->end});
  if (!control) return control.error();
  return std::unique_ptr<FileLog>(new FileLog(std::move(options), std::move(segments),
                                              *std::move(recovered), *std::move(control)));
}

FileLog::FileLog(FileLogOptions options, std::unique_ptr<LogSegments> segments,
                 RecoveredLog recovered, ControlFile control)
    : options_(std::move(options)),
      goal_segments_(std::max<std::uint64_t>(2, options_.goal_bytes / options_.segment_bytes)),
      segments_(std::move(segments)),
      book_(std::move(recovered.book)),
      live_(std::move(recovered.live)),
      synced_{live_.back(), recovered.end},
      appender_(*segments_, std::move(recovered.current), recovered.end,
                [this](const Error& error) { return WaitAfter(error); }),
      control_(std::move(control)),
      first_(recovered.first),
      sizes_(std::move(recovered.sizes)),
      self_(std::make_shared<Self>()) {
  for (const std::uint64_t bytes : sizes_) live_bytes_ += bytes;
  self_->log = this;
  if (!options_.later) writer_ = StartThread([this] { Run(); });
}

FileLog::~FileLog() {
  {
    const std::lock_guard lock(self_->mutex);
    self_->log = nullptr;
  }
  {
    const std::lock_guard lock(queue_mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  if (writer_.joinable()) {
    writer_.join();
    return;
  }
  for (Items items = TakeQueue(); !items.empty(); items = TakeQueue()) Turn(std::move(items));
  ShrinkBeforeClosing();
  Mark();
}

void FileLog::Enqueue(Item item, bool wake) {
  bool first = false;
  {
    const std::lock_guard lock(queue_mutex_);
    queued_bytes_ += RoughBytes(item.record);
    queue_.push_back(std::move(item));
    first = wake && !work_;
    work_ = work_ || wake;
  }
  if (wake) WakeWriter(first);
}

void FileLog::AppendAll(std::vector<LogEntry> entries, Done done) {
  DECREE_CHECK(!entries.empty());
  bool first = false;
  {
    const std::lock_guard lock(queue_mutex_);
    for (LogEntry& entry : entries) {
      queued_bytes_ += RoughBytes(entry.record);
      queue_.push_back({LogRecordType::kPersist, entry.key, std::move(entry.record), 0, {}});
    }
    queue_.back().done = std::move(done);
    first = !std::exchange(work_, true);
  }
  WakeWriter(first);
}

// Each thread sees to it that its own is written: another one may be busy for long.
void FileLog::WakeWriter(bool first) {
  if (options_.later && !first) return;
  if (options_.later) return TurnLater();
  if (spare_time == nullptr || !options_.in_spare_time) return wake_.notify_one();
  if (spare_time->IsAskedBy(self_.get())) return;  // not `this`: a later log may have its address
  spare_time->Ask(self_.get(), [self = self_](bool free) {
    const std::shared_lock lock(self->mutex);
    if (self->log) self->log->WriteInSpareTime(free);
  });
}

// What is queued until then becomes one write, as with the thread.
void FileLog::TurnLater() {
  options_.later([self = self_] {
    const std::shared_lock lock(self->mutex);
    if (!self->log) return;
    Items items = self->log->TakeQueue();
    if (!items.empty() || self->log->WantsSpace()) self->log->Turn(std::move(items));
  });
}

void FileLog::Append(ReplicaKey key, consensus::Persist record, Done done) {
  Enqueue({LogRecordType::kPersist, key, std::move(record), 0, std::move(done)}, true);
}

// A trim is only advice: it travels with the next append and costs no fsync of its own,
// unless space is short or the log is over its goal.
void FileLog::Trim(ReplicaKey key, Slot slot) {
  Enqueue({LogRecordType::kTrim, key, {}, slot.value, {}}, WantsSpace());
}

void FileLog::Forget(ReplicaKey key) { Enqueue({LogRecordType::kForget, key, {}, 0, {}}, true); }

std::vector<ReplicaKey> FileLog::Replicas() {
  const std::lock_guard lock(state_mutex_);
  return book_.Replicas();
}

std::optional<ReplicaKey> FileLog::OldestPin() {
  const std::lock_guard lock(state_mutex_);
  const bool over_budget = Tight() && live_.size() > 1 && live_bytes_ > budget_bytes_;
  if (!IsLongerThan(goal_segments_) && !over_budget) return std::nullopt;
  return book_.LargestShare(live_.front());
}

void FileLog::SetBudget(std::uint64_t bytes) {
  if (budget_bytes_.exchange(bytes) > bytes && Tight()) RequestTurn();
}

void FileLog::RequestTurn() {
  {
    const std::lock_guard lock(queue_mutex_);
    if (stopping_ || std::exchange(work_, true)) return;
  }
  options_.later ? TurnLater() : wake_.notify_one();
}

Slot FileLog::TrimmedTo(ReplicaKey key) {
  const std::lock_guard lock(state_mutex_);
  return book_.TrimmedTo(key);
}

std::size_t FileLog::live_segments() {
  const std::lock_guard lock(state_mutex_);
  return live_.size();
}

void FileLog::Count(DiskCounts& counts) {
  const std::lock_guard lock(state_mutex_);
  counts.syncs = syncs_;
  const auto began = sync_began_.load(std::memory_order_relaxed);
  if (began != decltype(began){}) counts.running_sync = std::chrono::steady_clock::now() - began;
  counts.log_bytes = logged_bytes_;
}

// ---- recovery of one replica ----

Result<FileLog::Places> FileLog::FindPlaces(ReplicaKey key,
                                            const std::vector<std::uint64_t>& segments,
                                            ControlRecord synced) {
  Places places;
  for (const std::uint64_t sequence : segments) {
    SOMETIMES(log_records_found_by_reading);
    const Result<SegmentBytes> segment = segments_->Read(sequence);
    if (!segment) return segment.error();
    const auto note = [&](const LogRecord& record) -> Status {
      if (record.header.key == key && record.header.type == LogRecordType::kPersist) {
        places.push_back({sequence, record.offset, record.bytes});
      }
      return {};
    };
    const auto scan = ScanSegment(segment->header, segment->bytes, note);
    if (!scan) return scan.error();
    if (sequence < synced.sequence ? !scan->complete : EndsTooEarly(sequence, scan->end, synced)) {
      return Error(Errc::kCorruption, segments_->Path(sequence) + ": damaged record at byte " +
                                          std::to_string(scan->end));
    }
  }
  return places;
}

Result<consensus::Persist> FileLog::ReadRecord(RecordReader& reader, const LogPlace& place) {
  const Result<std::string> bytes = reader.Read(place);
  if (!bytes) return bytes.error();
  const std::optional<LogRecord> record = ParseRecord(reader.header(), *bytes, place.offset);
  if (record) {
    Result<consensus::Persist> persist = Decode<consensus::Persist>(record->payload);
    if (persist) return persist;
  }
  return Error(Errc::kCorruption, segments_->Path(place.segment) + ": damaged record at byte " +
                                      std::to_string(place.offset));
}

// Where the records stand is remembered from opening until the first append. Later they are looked
// for, and appends go on meanwhile.
Result<consensus::Recovered> FileLog::Recover(ReplicaKey key) {
  const std::lock_guard recycling(recycling_mutex_);
  LogMerge merged;
  Slot trimmed;
  std::optional<Places> known;
  std::vector<std::uint64_t> segments;
  ControlRecord synced;
  {
    const std::lock_guard lock(state_mutex_);
    if (failed_) return *failed_;
    merged.Add(book_.HeadOf(key));
    merged.Add(book_.BarriersOf(key));
    trimmed = book_.TrimmedTo(key);
    if (const Places* remembered = book_.PlacesOf(key)) known = *remembered;
    segments = book_.SegmentsOf(key);
    synced = synced_;
  }
  const Result<Places> places =
      known ? Result<Places>(*std::move(known)) : FindPlaces(key, segments, synced);
  if (!places) return places.error();
  RecordReader reader(*segments_);
  for (const LogPlace& place : *places) {
    const Result<consensus::Persist> record = ReadRecord(reader, place);
    if (!record) return record.error();
    merged.Add(*record);
  }
  merged.Trim(trimmed);
  return merged.ToRecovered();
}

// ---- the writer ----

void FileLog::Run() {
  for (;;) {
    {
      std::unique_lock lock(queue_mutex_);
      wake_.wait(lock, [this] { return !busy_ && (work_ || upkeep_ || stopping_); });
      busy_ = true;
      if (stopping_ && queue_.empty()) break;
    }
    Turn(TakeQueue());
    Leave(false);
  }
  ShrinkBeforeClosing();
  Mark();
}

// An exception ends the process, as on the writer thread.
void FileLog::WriteInSpareTime(bool free) noexcept {
  Items items;
  {
    const std::lock_guard lock(queue_mutex_);
    if (busy_ || !work_) return;  // who is busy looks again
    // Several records mean concurrent requests, which the worker can serve while the thread syncs.
    const bool small =
        queue_.size() <= 1 && queued_bytes_ <= std::min(kSmallWrite, appender_.room());
    if (!free || !small || upkeep_ || needs_thread_ || !IsQuick()) return wake_.notify_one();
    busy_ = true;
    items = TakeLocked();
  }
  in_spare_time_ = true;
  Commit(items);
  in_spare_time_ = false;
  Leave(check_tail_ || written_ >= segments_->step() || Tight());
}

void FileLog::Leave(bool upkeep) {
  const std::lock_guard lock(queue_mutex_);
  busy_ = false;
  upkeep_ = upkeep;
  if (work_ || upkeep_ || stopping_) wake_.notify_one();
}

FileLog::Items FileLog::TakeQueue() {
  const std::lock_guard lock(queue_mutex_);
  return TakeLocked();
}

FileLog::Items FileLog::TakeLocked() {
  work_ = needs_thread_ = false;
  queued_bytes_ = 0;
  Items items = std::exchange(queue_, {});
  queue_.reserve(items.size());
  return items;
}

void FileLog::Turn(Items items) {
  if (!items.empty()) Commit(items);
  if (!failed_) FitToBudget();
  if (check_tail_ && !failed_) RecycleOldest();
  // The next segment is to be ready when this one is half full, also if this one is shorter.
  const auto scale =
      std::max<std::uint64_t>(1, segments_->segment_bytes() / appender_.segment_bytes());
  const std::uint64_t due = 2 * scale * appender_.end();
  // The next start discards what is prepared, so it stays in proportion to what this run wrote.
  const std::uint64_t earned = logged_bytes_ * (segments_->segment_bytes() / kShortSegmentBytes);
  if (!failed_) segments_->PrepareUpTo(WantsShortSegments() ? std::min(due, earned) : due);
  written_ = 0;
}

// Not while space is short: the next segment must then be a spare or the prepared one.
bool FileLog::WantsShortSegments() const {
  if (Tight() || segments_->segment_bytes() <= kShortSegmentBytes) return false;
  return logged_bytes_ < kShortSegmentBytes || shrink_to_ != 0;
}

Status FileLog::Sync(const Items& items) {
  if (options_.later) return appender_.Sync();
  const auto begun = std::chrono::steady_clock::now();
  sync_began_.store(begun, std::memory_order_relaxed);
  Status synced = appender_.Sync();
  const auto ended = std::chrono::steady_clock::now();
  usual_sync_ += (ended - begun - usual_sync_) / kUsualOf;
  if (ended - begun > kStall) stalled_at_ = ended;
  const auto of_clients = [](const Item& item) {
    return !item.forwarded && HasClientWrites(item.key, item.record);
  };
  if (options_.on_client_sync && std::ranges::any_of(items, of_clients)) {
    options_.on_client_sync(ended - begun);
  }
  const std::lock_guard lock(state_mutex_);
  syncs_.Record(ended - begun);
  sync_began_.store({}, std::memory_order_relaxed);
  return synced;
}

bool FileLog::IsQuick() const {
  return usual_sync_ <= kQuickSync &&
         std::chrono::steady_clock::now() - stalled_at_ >= kTrustedAgain;
}

void FileLog::Mark() {
  if (marked_ || failed_) return;
  Items mark(1);
  mark.front().type = LogRecordType::kMark;
  Commit(mark);
}

// One write and one fdatasync for all items, or one for each segment they touch; then the reports.
void FileLog::Commit(Items& items) {
  std::size_t reported = 0;
  Places places;
  places.reserve(items.size());
  for (std::size_t i = 0; i < items.size() && !failed_; ++i) {
    const Result<LogPlace> place = Write(items[i]);
    if (!place) {
      Fail(place.error());
      break;
    }
    if (!places.empty() && places.back().segment != place->segment) {
      Publish(&items[reported], places);  // beginning a segment synced the one before
      reported = i;
      places.clear();
    }
    if (place->segment == first_ + sizes_.size()) {
      live_bytes_ += sizes_.emplace_back(appender_.segment_bytes());
    }
    places.push_back(*place);
    written_ += place->bytes;
  }
  if (!failed_) {
    const Status synced = Sync(items);
    if (!synced && in_spare_time_ && MayPass(synced.error())) return Requeue(items);
    if (!synced) Fail(synced.error());
  }
  if (!failed_) return Publish(&items[reported], places);
  for (std::size_t i = reported; i < items.size(); ++i) {
    if (items[i].done) items[i].done(*failed_);
  }
}

// A worker writes only what fits into the current segment, so none of the items was reported.
void FileLog::Requeue(Items& items) {
  appender_.Discard();
  const std::lock_guard lock(queue_mutex_);
  for (const Item& item : items) queued_bytes_ += RoughBytes(item.record);
  queue_.insert(queue_.begin(), std::make_move_iterator(items.begin()),
                std::make_move_iterator(items.end()));
  work_ = needs_thread_ = true;
}

Result<LogPlace> FileLog::Write(const Item& item) {
  marked_ = item.type == LogRecordType::kMark;
  segments_->SetShort(WantsShortSegments());
  return appender_.Add(item.type, item.key, first_, [&](std::string& out) {
    if (item.type == LogRecordType::kPersist) AppendEncoded(out, item.record);
    if (item.type == LogRecordType::kTrim || item.type == LogRecordType::kTail) {
      AppendEncoded(out, item.number);
    }
  });
}

// The items from `items` on are durable at their places.
void FileLog::Publish(const Item* items, const Places& places) {
  {
    const std::lock_guard lock(state_mutex_);
    for (std::size_t i = 0; i < places.size(); ++i) Note(items[i], places[i]);
  }
  RecordSynced();
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (items[i].done) items[i].done(Status());
  }
}

// Before any report, so that the control file of a killed process covers all that it has reported.
// A second sync for each write would halve the speed, so a power loss keeps only the segment.
void FileLog::RecordSynced() {
  const bool is_new_segment = synced_.sequence != control_.record().sequence;
  control_.Write(synced_);
  if (const Status synced = is_new_segment ? control_.Sync() : Status(); !synced) {
    Fail(synced.error());
  }
}

void FileLog::Note(const Item& item, const LogPlace& place) {
  synced_ = {place.segment, place.offset + (item.type == LogRecordType::kMark ? 0 : place.bytes)};
  logged_bytes_ += place.bytes;
  if (place.segment != live_.back()) {
    live_.push_back(place.segment);
    book_.AddSegment(place.segment);
    check_tail_ = true;
  }
  if (item.type == LogRecordType::kPersist) {
    if (!item.forwarded) book_.ForgetPlaces(item.key);
    book_.Add(item.key, place, item.record);
  } else if (item.type == LogRecordType::kTrim) {
    book_.Trim(item.key, Slot{item.number}, place.segment);
    if (!item.forwarded) check_tail_ = true;
  } else if (item.type == LogRecordType::kForget) {
    book_.Forget(item.key);
    check_tail_ = true;
  }
}

bool FileLog::MayPass(const Error& error) const {
  return error == Errc::kBusy || (error == Errc::kNoSpace && options_.waits_for_space);
}

// Pauses so that descriptors, memory or space can be freed. False: do not retry.
bool FileLog::WaitAfter(const Error& error) {
  constexpr auto kPause = std::chrono::milliseconds(20);
  if (!may_wait_ || !MayPass(error)) return false;
  if (options_.later || in_spare_time_) return false;  // whoever could help waits for us
  if (error == Errc::kNoSpace) segments_->SetSegmentBytes(SegmentBytesFor(0));
  // Recover must not wait for space, because its threads also run the jobs that free some.
  if (recycling_ != nullptr) recycling_->unlock();
  std::unique_lock lock(queue_mutex_);
  const bool stopping = wake_.wait_for(lock, kPause, [this] { return stopping_; });
  lock.unlock();
  if (recycling_ != nullptr) recycling_->lock();
  return !stopping;
}

// P8: a disk whose write or fdatasync failed once is out for good; nothing is retried.
void FileLog::Fail(const Error& error) {
  if (options_.on_failure) options_.on_failure(error);
  FailUntilRestart(error);
}

// A failed read has lost no write, and the next start reads the whole log again.
void FileLog::FailUntilRestart(const Error& error) {
  const std::lock_guard lock(state_mutex_);
  failed_ = error;
}

}  // namespace decree::store
