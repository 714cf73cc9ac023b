#include "kv/wal/log_salvage.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/codec.h"
#include "kv/wal/log_recovery.h"

namespace decree::store {
namespace {

// Records carry their own checksums, so a wrong salt finds none.
std::uint64_t UncheckedSalt(std::string_view bytes) {
  constexpr std::size_t kSaltAt = 16;
  std::uint64_t salt = 0;
  for (std::size_t i = 0; i < sizeof salt && kSaltAt + i < bytes.size(); ++i) {
    salt |= std::uint64_t{static_cast<unsigned char>(bytes[kSaltAt + i])} << (8 * i);
  }
  return salt;
}

// The first valid record at or after `offset`.
std::optional<LogRecord> FindRecord(const SegmentHeader& header, std::string_view bytes,
                                    std::uint64_t offset) {
  for (; offset < bytes.size(); offset += kRecordAlignment) {
    if (auto record = ParseRecord(header, bytes.substr(offset), offset)) return record;
  }
  return std::nullopt;
}

// Only a record of a later write proves that the invalid bytes at `end` had been synced.
bool IsTorn(const SegmentHeader& header, std::string_view bytes, std::uint64_t end) {
  for (auto record = FindRecord(header, bytes, end); record;
       record = FindRecord(header, bytes, record->offset + record->bytes)) {
    if (record->header.batch > end) return false;
  }
  return true;
}

// Whether the writer provably got no further than `end` in this last segment. What the cut of a
// file has removed was unused only if zeros precede the cut.
bool EndsAt(const SegmentHeader& header, std::string_view bytes, std::uint64_t end) {
  if (bytes.size() >= header.bytes && header.bytes != 0) return true;
  return end + kRecordHeaderBytes <= bytes.size() &&
         bytes.find_first_not_of('\0', end) == std::string_view::npos;
}

}  // namespace

SalvagedLog::SalvagedLog(const std::string& directory, std::shared_ptr<Files> files,
                         ControlRecord synced)
    : directory_(directory),
      segments_(directory, kShortSegmentBytes, std::move(files)),
      synced_(synced) {}

Result<std::unique_ptr<SalvagedLog>> SalvagedLog::Read(const std::string& directory,
                                                       std::shared_ptr<Files> files) {
  const Result<ControlRecord> synced = ControlFile::Read(*files, ControlPathOfLog(directory));
  if (!synced) return synced.error();
  auto log = std::make_unique<SalvagedLog>(directory, std::move(files), *synced);
  if (const Status read = log->ReadSegments(); !read) return read.error();
  return log;
}

void SalvagedLog::NoteDamage(std::uint64_t sequence, const std::string& what) {
  if (!damage_) damage_ = Error(Errc::kCorruption, segments_.Path(sequence) + ": " + what);
}

void SalvagedLog::NoteGap(std::uint64_t sequence, const std::string& what) {
  NoteDamage(sequence, what);
  BeginGap();
}

void SalvagedLog::BeginGap() {
  has_gaps_ = true;
  wrote_after_gap_.clear();
}

Status SalvagedLog::ReadSegments() {
  const Result<bool> exists = segments_.files().Exists(directory_);
  if (!exists) return exists.error();
  if (*exists) {
    Result<std::vector<std::uint64_t>> found = segments_.Sequences();
    if (!found) return found.error();
    sequences_ = *std::move(found);
  }
  const Result<std::uint64_t> tail = FindTail();
  if (!tail) return tail.error();
  if (sequences_.empty() || sequences_.back() < *tail) NoteGap(*tail, "the log has no segments");
  std::optional<std::uint64_t> first_missing;
  std::uint64_t expected = *tail;
  for (const std::uint64_t sequence : sequences_) {
    if (sequence < *tail) continue;
    if (sequence != expected) {
      first_missing = first_missing.value_or(expected);
      BeginGap();
    }
    expected = sequence + 1;
    const Result<Segment> segment = ReadSegment(sequence);
    if (!segment) return segment.error();
    Replay(*segment, sequence == sequences_.back());
  }
  const bool lacks_newest = !sequences_.empty() && sequences_.back() < synced_.sequence;
  if (lacks_newest) NoteGap(synced_.sequence, "log segment is missing");
  // Last, because other damage may hide the record which says that this segment is obsolete.
  if (first_missing) NoteDamage(*first_missing, "log segment is missing");
  return {};
}

Result<SalvagedLog::Segment> SalvagedLog::ReadSegment(std::uint64_t sequence) const {
  // Four usual segments. What a longer file holds beyond that counts as a gap.
  constexpr std::uint64_t kMaxBytesWithoutHeader = std::uint64_t{64} << 20;
  const auto file = segments_.files().Open(segments_.Path(sequence), File::Mode::kRead);
  if (!file) return file.error();
  const Result<std::uint64_t> size = (*file)->Size();
  if (!size) return size.error();
  const Result<SegmentHeader> header = segments_.ReadHeader(**file, sequence);
  if (!header && header.error() != Errc::kCorruption) return header.error();
  const std::uint64_t limit = header ? header->bytes : kMaxBytesWithoutHeader;
  Result<std::string> bytes = (*file)->ReadAt(0, static_cast<std::size_t>(std::min(*size, limit)));
  if (!bytes) return bytes.error();
  if (header) return Segment{*header, true, *size, *std::move(bytes)};
  const SegmentHeader guessed{.sequence = sequence, .salt = UncheckedSalt(*bytes)};
  return Segment{guessed, false, *size, *std::move(bytes)};
}

// An earlier tail than the true one only adds obsolete records, and perhaps a gap.
Result<std::uint64_t> SalvagedLog::FindTail() const {
  std::uint64_t tail = 1;
  for (auto each = sequences_.rbegin(); each != sequences_.rend(); ++each) {
    const Result<Segment> segment = ReadSegment(*each);
    if (!segment) return segment.error();
    if (segment->bytes.size() < kSegmentHeaderBytes) continue;
    const auto note = [&](const LogRecord& record) -> Status {
      if (record.header.type != LogRecordType::kTail) return {};
      if (const auto noted = Decode<std::uint64_t>(record.payload)) tail = std::max(tail, *noted);
      return {};
    };
    const Result<SegmentScan> scan = ScanSegment(segment->header, segment->bytes, note);
    if (!scan) return scan.error();
    if (segment->has_header) return std::max(tail, segment->header.first);
  }
  return tail;
}

void SalvagedLog::Replay(const Segment& segment, bool is_last) {
  const SegmentHeader& header = segment.header;
  if (!segment.has_header) {
    NoteDamage(header.sequence, "damaged header of a log segment");
  } else if (header.bytes != segment.file_bytes) {
    NoteDamage(header.sequence, std::to_string(segment.file_bytes) +
                                    " bytes long, but its header specifies " +
                                    std::to_string(header.bytes));
  }
  std::uint64_t end = kSegmentHeaderBytes;
  const auto note_gap = [&] {
    NoteGap(header.sequence, "damaged record at byte " + std::to_string(end));
  };
  const auto may_end = [&] { return is_last && !EndsTooEarly(header.sequence, end, synced_); };
  while (const std::optional<LogRecord> record = FindRecord(header, segment.bytes, end)) {
    if (record->offset != end) {
      if (may_end() && IsTorn(header, segment.bytes, end)) break;
      note_gap();
    }
    if (!Take(*record)) note_gap();
    if (record->header.type == LogRecordType::kEnd) return;
    end = record->offset + record->bytes;
  }
  const bool has_salt = segment.has_header || end != kSegmentHeaderBytes;
  if (!may_end() || !has_salt || !EndsAt(header, segment.bytes, end)) note_gap();
}

bool SalvagedLog::Take(const LogRecord& record) {
  const ReplicaKey key = record.header.key;
  const LogRecordType type = record.header.type;
  if (type == LogRecordType::kForget) replicas_.erase(key);
  if (type == LogRecordType::kTail) return static_cast<bool>(Decode<std::uint64_t>(record.payload));
  if (type == LogRecordType::kTrim) {
    const Result<Slot> slot = Decode<Slot>(record.payload);
    if (!slot) return false;
    replicas_[key].Trim(*slot);
  }
  if (type != LogRecordType::kPersist) return true;
  Result<consensus::Persist> persist = Decode<consensus::Persist>(record.payload);
  if (!persist) return false;
  // A vote is a promise too, whose own record may be lost.
  for (const consensus::Vote& vote : persist->votes) {
    if (has_gaps_)
      persist->promised = std::max(persist->promised.value_or(vote.ballot), vote.ballot);
  }
  replicas_[key].Add(*persist);
  // Recycling copies old votes without a watermark. They say nothing about the last slot.
  if (!persist->votes.empty() && persist->watermark) wrote_after_gap_.insert(key);
  return true;
}

Result<consensus::Recovered> SalvagedLog::Recover(ReplicaKey key) {
  const auto found = replicas_.find(key);
  if (found == replicas_.end()) return consensus::Recovered();
  consensus::Recovered log = found->second.ToRecovered();
  const auto is_trimmed = [&](const auto& entry) { return entry.slot <= log.trimmed; };
  std::erase_if(log.votes, is_trimmed);
  std::erase_if(log.chosen, is_trimmed);
  return log;
}

std::vector<ReplicaKey> SalvagedLog::Replicas() {
  std::vector<ReplicaKey> keys;
  keys.reserve(replicas_.size());
  for (const auto& [key, merged] : replicas_) keys.push_back(key);
  return keys;
}

void SalvagedLog::Append(ReplicaKey /*key*/, consensus::Persist /*record*/, Done /*done*/) {
  DECREE_CHECK(false);
}
void SalvagedLog::Trim(ReplicaKey /*key*/, Slot /*slot*/) { DECREE_CHECK(false); }
void SalvagedLog::Forget(ReplicaKey /*key*/) { DECREE_CHECK(false); }

// Each record counts as a write of its own, so later damage never looks like a torn write.
std::string SalvagedLog::EncodeRecords(const SegmentHeader& header) {
  std::string bytes(kSegmentHeaderBytes, '\0');
  const auto add = [&](ReplicaKey key, LogRecordType type, const auto&... payload) {
    const std::size_t begin = BeginRecord(bytes);
    (AppendEncoded(bytes, payload), ...);
    FinishRecord(bytes, begin, header, begin,
                 {.key = key, .type = type, .batch = static_cast<std::uint32_t>(begin)});
  };
  for (const ReplicaKey key : Replicas()) {
    const consensus::Recovered log = *Recover(key);
    consensus::Persist head{.watermark = log.watermark};
    if (log.promised) head.promised = log.promised;
    add(key, LogRecordType::kPersist, head);
    if (log.trimmed) add(key, LogRecordType::kTrim, log.trimmed.value);
    for (const consensus::Vote& vote : log.votes) {
      add(key, LogRecordType::kPersist, consensus::Persist{.votes = {vote}});
    }
    for (const consensus::ChosenDecree& chosen : log.chosen) {
      add(key, LogRecordType::kPersist, consensus::Persist{.chosen = {chosen}});
    }
  }
  add({}, LogRecordType::kMark);
  return bytes;
}

// The new segment is the newest and names itself as the tail, so its rename is the commit point.
Status SalvagedLog::Rewrite(const std::map<ReplicaKey, Slot>& trims) {
  for (const auto& [key, slot] : trims) replicas_[key].Trim(slot);
  Files& files = segments_.files();
  const std::uint64_t sequence =
      std::max(sequences_.empty() ? 0 : sequences_.back(), synced_.sequence) + 1;
  SegmentHeader header{.sequence = sequence, .salt = files.RandomSeed(), .first = sequence};
  std::string bytes = EncodeRecords(header);
  if (sequence == 0 || bytes.size() > UINT32_MAX - kShortSegmentBytes) {
    return Error(Errc::kTooLarge, directory_ + ": no further segment can hold the log");
  }
  header.bytes = bytes.size() + kShortSegmentBytes;
  bytes.resize(header.bytes, '\0');
  bytes.replace(0, kSegmentHeaderBytes, EncodeSegmentHeader(header));
  Status status = files.MakeDirectory(directory_);
  if (status) status = files.SyncNameOf(directory_);
  if (status) status = ReplaceFile(files, segments_.Path(sequence), bytes);
  for (const std::uint64_t old : sequences_) {
    if (status) status = files.RemoveFile(segments_.Path(old));
  }
  return status;
}

}  // namespace decree::store
