#include "client/backup/location/scratch_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "kv/base/host_process.h"

namespace decree::bulk {
namespace {

constexpr std::string_view kScratchPrefix = "decree-scratch-";
constexpr std::string_view kScratchSuffix = "XXXXXX";

int OpenScratch(const std::string& path) {
  return OpenForThisProcess(
      [&path] { return ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC); });
}

// The owner locks a directory before it writes into it. So an empty one may be in use.
void RemoveIfAbandoned(const std::string& path) {
  const int directory = OpenScratch(path);
  if (directory < 0) return;
  struct stat status{};
  std::error_code ignored;
  const bool abandoned = ::fstat(directory, &status) == 0 && status.st_uid == ::geteuid() &&
                         ::flock(directory, LOCK_EX | LOCK_NB) == 0 &&
                         !std::filesystem::is_empty(path, ignored);
  if (abandoned) std::filesystem::remove_all(path, ignored);
  CloseForThisProcess(directory);
}

}  // namespace

std::string ScratchDirectory::DefaultParent() {
  const char* const chosen = ::secure_getenv("TMPDIR");
  if (chosen != nullptr && *chosen != '\0') return chosen;
  return ::access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

void ScratchDirectory::RemoveAbandoned(const std::string& parent) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(parent, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    const bool scratch = name.starts_with(kScratchPrefix) &&
                         name.size() == kScratchPrefix.size() + kScratchSuffix.size();
    if (scratch) RemoveIfAbandoned(entry->path());
  }
}

Result<std::unique_ptr<ScratchDirectory>> ScratchDirectory::Create(const std::string& parent) {
  RemoveAbandoned(parent);
  const auto failed = [&parent](const std::error_code& error) {
    return Error(error == std::errc::no_space_on_device ? Errc::kNoSpace : Errc::kIo,
                 "cannot create a scratch directory in " + parent + ": " + error.message());
  };
  std::error_code error;
  std::filesystem::create_directories(parent, error);
  if (error) return failed(error);
  std::string path = std::filesystem::absolute(parent, error) / kScratchPrefix;
  if (error) return failed(error);
  path += kScratchSuffix;
  if (::mkdtemp(path.data()) == nullptr) return failed({errno, std::generic_category()});
  const int lock = OpenScratch(path);
  if (lock < 0) {
    error.assign(errno, std::generic_category());
    ::rmdir(path.c_str());
    return failed(error);
  }
  // Where the file system has no such locks, RemoveAbandoned gets none either.
  while (::flock(lock, LOCK_EX) != 0 && errno == EINTR) {
  }
  return std::make_unique<ScratchDirectory>(std::move(path), lock);
}

ScratchDirectory::~ScratchDirectory() {
  std::error_code left_to_the_next_run;
  std::filesystem::remove_all(path_, left_to_the_next_run);
  CloseForThisProcess(lock_);
}

}  // namespace decree::bulk
