#include "client/cli/bulk/partial_export.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "client/cli/bulk/file_access.h"
#include "client/cli/bulk/gzip_file.h"
#include "client/cli/input/record_reader.h"
#include "kv/text/whole_text.h"

namespace decree::cli {
namespace {

input::InputOptions OptionsOfExport(RecordFormat format) {
  input::InputOptions options;
  options.format = format == RecordFormat::kJsonLines ? input::FileFormat::kJsonLines
                   : format == RecordFormat::kTsv     ? input::FileFormat::kTsv
                                                      : input::FileFormat::kCsv;
  options.encoding = text::kUtf8;
  options.repeats = input::Repeats::kLast;  // which needs no memory
  options.header = format == RecordFormat::kCsv;
  options.may_be_compressed = false;
  return options;
}

// Whether `rest`, which follows the last complete record, can be the start of another.
bool IsRecordStart(RecordFormat format, std::string_view rest, bool first) {
  if (format != RecordFormat::kCsv) return !rest.contains('\n');
  if (first) return rest.starts_with(kCsvHeader) || kCsvHeader.starts_with(rest);
  return !rest.ends_with('\n') || std::count(rest.begin(), rest.end(), '"') % 2 == 1;
}

// Must directly follow the call that opened `file`, whose errno it reads.
Status LockPartialFile(const Descriptor& file, const std::string& path) {
  if (file.valid() && flock(file.get(), LOCK_EX | LOCK_NB) == 0) return {};
  if (errno == EWOULDBLOCK) return Error(Errc::kLocked, "another export is writing " + path);
  if (errno != ENOENT && errno != ENOTDIR) return Error(Errc::kIo, LastSystemError());
  return Error(Errc::kIo,
               "no such directory: " + std::filesystem::path(path).parent_path().string());
}

}  // namespace

PartialExport::PartialExport(std::string path)
    : path_(std::move(path)),
      file_(open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR)),
      locked_(LockPartialFile(file_, path_)) {
  // It may have existed. Some file systems have no permissions to set.
  if (locked_ && file_.get() >= 0) fchmod(file_.get(), S_IRUSR | S_IWUSR);
}

// Reads from the start, because only that tells whether a line break in CSV is within quotes.
Result<std::string> PartialExport::TruncateToLastRecord(RecordFormat format) const {
  const off_t size = lseek(file_.get(), 0, SEEK_END);
  char last_byte = '\n';
  if (size < 0 || (size > 0 && pread(file_.get(), &last_byte, 1, size - 1) != 1)) {
    return Error(Errc::kIo, "cannot read " + path_ + ": " + LastSystemError());
  }
  std::ifstream in(path_, std::ios::binary);
  text::StreamSource bytes(in);
  input::RecordReader reader(bytes, OptionsOfExport(format));
  std::string key;
  off_t end = 0;
  for (auto record = reader.Next(); record && *record; record = reader.Next()) {
    const auto offset = static_cast<off_t>(reader.offset());
    if (offset == size && last_byte != '\n') break;
    key = std::move((*record)->key);
    end = offset;
  }
  in.clear();
  in.seekg(end);
  const auto rest = text::ReadBytes(bytes, text::kMaxLineBytes);
  if (!rest || !IsRecordStart(format, *rest, end == 0)) {
    return Error(Errc::kInvalidArgument,
                 path_ + " is not a partial export; run again without --resume");
  }
  if (ftruncate(file_.get(), end) != 0) return Error(Errc::kIo, path_ + ": " + LastSystemError());
  return key;
}

// Records gather uncompressed, because a gzip stream cannot be continued after an interruption.
Status PartialExport::Publish(const std::string& target, bool compress) const {
  if (!compress) return ReplaceDurably(file_, path_, target);
  const std::string packed_path = path_ + ".gz";
  const Descriptor packed(CreateNewFile(packed_path));
  if (!packed.valid()) return Error(Errc::kIo, packed_path + ": " + LastSystemError());
  Status done = GzipFile(file_.get(), packed.get());
  if (done) done = ReplaceDurably(packed, packed_path, target);
  unlink((done ? path_ : packed_path).c_str());
  return done;
}

}  // namespace decree::cli
