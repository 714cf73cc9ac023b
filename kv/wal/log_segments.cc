#include "kv/wal/log_segments.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <utility>

#include "kv/base/mark.h"
#include "kv/base/unknown_format.h"

namespace decree::store {
namespace {

constexpr std::string_view kSuffix = ".log";
constexpr std::size_t kDigits = 16;
// Filling a whole segment would be most of the time that it takes to open a new store.
constexpr std::uint64_t kFirstSegmentBytes = std::uint64_t{2} << 20;

std::optional<std::uint64_t> SequenceOf(const std::string& name) {
  if (name.size() != kDigits + kSuffix.size() || !name.ends_with(kSuffix)) return std::nullopt;
  std::uint64_t sequence = 0;
  const auto parsed = std::from_chars(name.data(), name.data() + kDigits, sequence, 16);
  if (parsed.ptr != name.data() + kDigits) return std::nullopt;
  return sequence;
}

Status WriteHeader(File& file, const SegmentHeader& header) {
  if (Status written = file.WriteAt(0, EncodeSegmentHeader(header)); !written) return written;
  return file.Sync();
}

}  // namespace

LogSegments::LogSegments(std::string directory, std::uint64_t segment_bytes,
                         std::shared_ptr<Files> files)
    : directory_(std::move(directory)),
      segment_bytes_(segment_bytes),
      files_(std::move(files)),
      salts_(files_->RandomSeed()) {}

std::string LogSegments::Path(std::uint64_t sequence) const {
  char name[kDigits + 1];
  std::snprintf(name, sizeof name, "%016llx", static_cast<unsigned long long>(sequence));
  return directory_ + "/" + name + std::string(kSuffix);
}

Result<std::vector<std::uint64_t>> LogSegments::List() {
  Unneeded(PreparedPath());
  return Sequences();
}

Result<std::vector<std::uint64_t>> LogSegments::Sequences() const {
  const Result<std::vector<std::string>> names = files_->List(directory_);
  if (!names) return names.error();
  std::vector<std::uint64_t> sequences;
  for (const std::string& name : *names) {
    if (const auto sequence = SequenceOf(name)) sequences.push_back(*sequence);
  }
  std::sort(sequences.begin(), sequences.end());
  return sequences;
}

Error LogSegments::DamagedHeader(std::uint64_t sequence) const {
  return Error(Errc::kCorruption, Path(sequence) + ": damaged header of a log segment");
}

Result<SegmentHeader> LogSegments::ReadHeader(const File& file, std::uint64_t sequence) const {
  const Result<std::string> bytes = file.ReadAt(0, kSegmentHeaderBytes);
  if (!bytes) return bytes.error();
  const std::uint64_t format = FormatOfSegment(*bytes).value_or(kLogFormat);
  if (format != kLogFormat) return UnknownFormat(Path(sequence), format, kLogFormat);
  const std::optional<SegmentHeader> header = DecodeSegmentHeader(*bytes);
  // Records hold their offsets in 32 bits.
  if (!header || header->sequence != sequence || header->bytes > UINT32_MAX) {
    return DamagedHeader(sequence);
  }
  return *header;
}

Result<SegmentBytes> LogSegments::Read(std::uint64_t sequence) const {
  const auto file = files_->Open(Path(sequence), File::Mode::kRead);
  if (!file) return file.error();
  const Result<SegmentHeader> header = ReadHeader(**file, sequence);
  if (!header) return header.error();
  const Result<std::uint64_t> size = (*file)->Size();
  if (!size) return size.error();
  if (header->bytes != *size) {
    return Error(Errc::kCorruption, Path(sequence) + ": " + std::to_string(*size) +
                                        " bytes long, but its header specifies " +
                                        std::to_string(header->bytes));
  }
  Result<std::string> bytes = (*file)->ReadAt(0, static_cast<std::size_t>(*size));
  if (!bytes) return bytes.error();
  if (bytes->size() < kSegmentHeaderBytes) return DamagedHeader(sequence);
  return SegmentBytes{*header, *std::move(bytes)};
}

Result<OpenSegment> LogSegments::Open(const SegmentHeader& header) const {
  auto file = files_->Open(Path(header.sequence), File::Mode::kReadWrite);
  if (!file) return file.error();
  return OpenSegment{header, *std::move(file)};
}

Result<OpenSegment> LogSegments::Begin(std::uint64_t sequence, std::uint64_t first,
                                       std::uint64_t least_bytes) {
  SegmentHeader header;
  header.sequence = sequence;
  header.salt = salts_.Next();
  header.first = first;
  std::uint64_t bytes = segment_bytes_;
  if (sequence == 1) bytes = std::min(bytes, kFirstSegmentBytes);
  if (short_) bytes = std::min(bytes, kShortSegmentBytes);
  // One record larger than a segment gets a segment of its own.
  header.bytes = std::max(bytes, kSegmentHeaderBytes + least_bytes);
  if (spares_.empty() || header.bytes != segment_bytes_) return Create(header);
  return Recycle(header);
}

Result<OpenSegment> LogSegments::Recycle(const SegmentHeader& header) {
  SOMETIMES(log_segment_recycled);
  const std::uint64_t spare = spares_.back();
  const auto opened = files_->Open(Path(spare), File::Mode::kReadWrite);
  if (!opened && MayExist(*files_, Path(spare))) return opened.error();
  spares_.pop_back();
  if (!opened) return Create(header);
  const Result<std::uint64_t> size = (*opened)->Size();
  if (!size || *size != header.bytes) {
    Unneeded(Path(spare));  // made with another segment size
    return Create(header);
  }
  // Until the rename the file is still named as a spare: a crash in between leaves a spare.
  if (Status written = WriteHeader(**opened, header); !written) return written.error();
  return Name(Path(spare), header);
}

Result<OpenSegment> LogSegments::Create(const SegmentHeader& header) {
  Prepared prepared = std::exchange(prepared_, {});
  if (!prepared.file || header.bytes != segment_bytes_ || !Reopen(prepared)) {
    auto fresh = files_->Open(PreparedPath(), File::Mode::kCreate);
    if (!fresh) return fresh.error();
    prepared = {*std::move(fresh), 0};
  }
  if (prepared.filled != 0) SOMETIMES(log_segment_was_prepared);
  if (Status filled = prepared.file->ZeroFill(prepared.filled, header.bytes); !filled) {
    Unneeded(PreparedPath());  // a full disk gets its bytes back
    return filled.error();
  }
  if (Status written = WriteHeader(*prepared.file, header); !written) return written.error();
  return Name(PreparedPath(), header);
}

// The file may have been removed, cut or replaced since it was filled, and the segment will be
// whatever has its name.
bool LogSegments::Reopen(Prepared& prepared) const {
  auto named = files_->Open(PreparedPath(), File::Mode::kReadWrite);
  const Result<std::uint64_t> size = named ? (*named)->Size() : named.error();
  if (!size || *size != prepared.filled) return false;
  prepared.file = *std::move(named);
  return true;
}

// In steps, which the disk writes while the log goes on: 16 MiB at once held up all writes for 50
// to 200 ms.
void LogSegments::PrepareUpTo(std::uint64_t goal) {
  const std::uint64_t from = prepared_.filled;
  goal = std::min({goal, segment_bytes_, from + 8 * step()});
  if (!spares_.empty() || goal <= from || (goal < from + step() && goal < segment_bytes_)) return;
  if (from == 0) {
    auto fresh = files_->Open(PreparedPath(), File::Mode::kCreate);
    if (fresh) prepared_.file = *std::move(fresh);
  }
  if (!prepared_.file || !prepared_.file->ZeroFill(from, goal)) {
    prepared_ = {nullptr, segment_bytes_};  // not again before a segment has begun
    return Unneeded(PreparedPath());
  }
  prepared_.file->WriteOut(from, goal - from);
  prepared_.filled = goal;
}

bool LogSegments::PrepareWhole() {
  if (!spares_.empty()) return true;
  if (!prepared_.file) prepared_ = {};  // an earlier attempt failed
  while (prepared_.filled < segment_bytes_) PrepareUpTo(segment_bytes_);
  return prepared_.file != nullptr;
}

void LogSegments::SetSegmentBytes(std::uint64_t bytes) {
  if (std::exchange(segment_bytes_, bytes) == bytes) return;
  LimitSpares(0);
  prepared_ = {};
  Unneeded(PreparedPath());
}

Result<OpenSegment> LogSegments::Name(const std::string& prepared, const SegmentHeader& header) {
  if (Status renamed = files_->Rename(prepared, Path(header.sequence)); !renamed) {
    return renamed.error();
  }
  if (Status synced = SyncNames(); !synced) return synced.error();
  return Open(header);
}

void LogSegments::Unneeded(const std::string& path) const {
  [[maybe_unused]] const Status best_effort = files_->RemoveFile(path);
}

void LogSegments::LimitSpares(std::size_t keep) {
  while (spares_.size() > keep) {
    Unneeded(Path(spares_.front()));
    spares_.erase(spares_.begin());
  }
}

Status RecordReader::Use(std::uint64_t sequence) {
  if (header_.sequence == sequence) return {};
  header_ = SegmentHeader();
  auto file = segments_.files().Open(segments_.Path(sequence), File::Mode::kRead);
  if (!file) return file.error();
  const Result<SegmentHeader> header = segments_.ReadHeader(**file, sequence);
  if (!header) return header.error();
  header_ = *header;
  file_ = *std::move(file);
  return {};
}

Result<std::string> RecordReader::Read(const LogPlace& place) {
  if (Status used = Use(place.segment); !used) return used.error();
  return file_->ReadAt(place.offset, static_cast<std::size_t>(place.bytes));
}

}  // namespace decree::store
