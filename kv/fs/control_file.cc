#include "kv/fs/control_file.h"

#include <array>
#include <boost/endian/arithmetic.hpp>
#include <cstring>
#include <string_view>

#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree::store {
namespace {

// It lies within one sector, which a power loss does not tear.
struct ControlBytes {
  std::array<char, 8> magic = {'D', 'C', 'R', 'C', 'T', 'L', '1', '\0'};
  boost::endian::little_uint64_t sequence = 0;
  boost::endian::little_uint64_t value = 0;
  boost::endian::little_uint64_t checksum = 0;

  std::string_view view() const { return {reinterpret_cast<const char*>(this), sizeof *this}; }
};
static_assert(sizeof(ControlBytes) == 32);

ControlBytes ControlBytesOf(ControlRecord record) {
  ControlBytes bytes{.sequence = record.sequence, .value = record.value};
  bytes.checksum = Hash64(bytes.view().substr(0, sizeof bytes - sizeof bytes.checksum));
  return bytes;
}

}  // namespace

Result<ControlRecord> ControlFile::Read(Files& files, const std::string& path) {
  const auto file = files.Open(path, File::Mode::kRead);
  const Result<std::string> read = file ? (*file)->ReadAt(0, sizeof(ControlBytes)) : file.error();
  if (!read && read.error() == Errc::kBusy) return read.error();
  if (!read || read->size() != sizeof(ControlBytes)) return ControlRecord();
  ControlBytes bytes;
  std::memcpy(&bytes, read->data(), sizeof bytes);
  const ControlRecord record{bytes.sequence, bytes.value};
  return ControlBytesOf(record).view() == *read ? record : ControlRecord();
}

// A full disk must still open, so that keys can be deleted. Its next start creates the file.
Result<ControlFile> ControlFile::Open(Files& files, const std::string& path, ControlRecord record) {
  const Result<ControlRecord> stored = Read(files, path);
  if (!stored) return stored.error();
  // A higher sequence is that of an earlier store at this path, and must not outlast a power loss.
  const bool is_new = stored->sequence == 0 || stored->sequence > record.sequence;
  auto file = files.Open(path, is_new ? File::Mode::kCreate : File::Mode::kReadWrite);
  if (!file && file.error() == Errc::kNoSpace) return ControlFile();
  if (!file) return file.error();
  ControlFile control(*std::move(file));
  control.Write(record);
  if (stored->sequence == record.sequence) return control;
  Status synced = control.Sync();
  if (synced && is_new) synced = files.SyncDirectory(DirectoryOf(path));
  if (!synced) return synced.error();
  return control;
}

void ControlFile::Write(ControlRecord record) {
  DECREE_CHECK(record.sequence >= record_.sequence);
  record_ = record;
  if (!file_) return;
  [[maybe_unused]] const Status best_effort = file_->WriteAt(0, ControlBytesOf(record).view());
}

}  // namespace decree::store
