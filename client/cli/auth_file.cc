#include "client/cli/auth_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <fstream>

#include "client/cli/descriptor.h"
#include "client/cli/output.h"
#include "kv/text/token_file.h"
#include "kv/text/whole_text.h"

namespace decree::cli {

Status AppendToAuthFile(const std::string& path, const TokenEntry& entry) {
  const auto failed = [&path](Errc code, const std::string& reason) {
    return Error(code, "cannot write to '" + Printable(path) + "': " + reason);
  };
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666));
  struct stat status{};
  if (!file.valid() || fstat(file.get(), &status) != 0) return failed(Errc::kIo, LastSystemError());
  const bool regular = S_ISREG(status.st_mode);
  Result<std::string> bytes = std::string();
  if (regular) {
    if (flock(file.get(), LOCK_EX) != 0) return failed(Errc::kIo, LastSystemError());
    std::ifstream in(path, std::ios::binary);
    text::StreamSource source(in);
    bytes = text::ReadBytes(source, kMaxAuthFileBytes);
    if (!bytes) return failed(bytes.error().code(), bytes.error().detail());
  }
  const auto addition = AuthFileAddition(*bytes, entry);
  if (!addition) return failed(addition.error().code(), addition.error().detail());

  // One write, so that a node that reloads the file sees the whole line or none of it.
  errno = ENOSPC;  // a short write sets none
  const ssize_t written = write(file.get(), addition->data(), addition->size());
  if (written == static_cast<ssize_t>(addition->size()) && (!regular || fsync(file.get()) == 0)) {
    return {};
  }
  std::string reason = LastSystemError();
  if (regular && written > 0 && ftruncate(file.get(), static_cast<off_t>(bytes->size())) != 0) {
    reason += "; remove its last line";
  }
  return failed(Errc::kIo, reason);
}

}  // namespace decree::cli
