// No token guards a file, so whatever holds stored rows is private to its owner.
#pragma once

#include <sys/stat.h>

#include <string>

namespace decree::store {

inline constexpr mode_t kPrivateFileMode = 0600;
inline constexpr mode_t kPrivateDirectoryMode = 0700;

// Takes all rights of the group and of others. It reports no error, because some file systems have
// no permissions, and a missing path needs none.
inline void MakePrivate(const std::string& path) {
  constexpr mode_t kOthers = S_IRWXG | S_IRWXO;
  struct stat found{};
  if (::stat(path.c_str(), &found) != 0 || (found.st_mode & kOthers) == 0) return;
  ::chmod(path.c_str(), found.st_mode & ALLPERMS & ~kOthers);
}

}  // namespace decree::store
