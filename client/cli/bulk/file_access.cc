#include "client/cli/bulk/file_access.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdio>
#include <filesystem>

namespace decree::cli {

Status RejectSpecialFile(const std::string& path) {
  struct stat found{};
  if (stat(path.c_str(), &found) != 0 || S_ISREG(found.st_mode)) return {};
  return Error(Errc::kCorruption, path + " is not a regular file");
}

int CreateNewFile(const std::string& path) {
  unlink(path.c_str());
  return open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
}

Status ReplaceDurably(const Descriptor& file, const std::string& path, const std::string& target) {
  struct stat former{};
  // Some file systems have no permissions to set.
  if (stat(target.c_str(), &former) == 0) fchmod(file.get(), former.st_mode & 07777);
  if (fsync(file.get()) != 0) return Error(Errc::kIo, "cannot sync: " + LastSystemError());
  if (std::rename(path.c_str(), target.c_str()) != 0) return Error(Errc::kIo, LastSystemError());
  const std::filesystem::path parent = std::filesystem::path(target).parent_path() / ".";
  const Descriptor directory(open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.valid() && fsync(directory.get()) == 0) return {};
  // A write-only directory cannot be opened, and some file systems do not sync directories.
  if (errno == EACCES || errno == EINVAL) return {};
  return Error(Errc::kIo, "cannot sync its directory: " + LastSystemError());
}

}  // namespace decree::cli
