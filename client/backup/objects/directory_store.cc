#include "client/backup/objects/directory_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "client/backup/objects/pause.h"
#include "kv/base/hex.h"
#include "kv/base/interrupt.h"
#include "kv/base/process_exit.h"
#include "kv/fs/backup_target_files.h"

namespace decree::objects {
namespace {

using store::SystemError;

constexpr std::string_view kTemporaryPrefix = ".decree-tmp-";
constexpr std::uint64_t kAbandonedAfterMs = std::uint64_t{24} * 3600 * 1000;
constexpr std::size_t kBytesBetweenStopChecks = std::size_t{1} << 20;
constexpr mode_t kOwnerOnly = 0700;
constexpr int kStaleHandleAttempts = 5;
constexpr Duration kFirstStaleHandlePause = 20ms;

// NFS reports ESTALE for a file or directory that another machine has replaced. Looking the path up
// again finds the new one, so `call` has to start from the path. An Error keeps only errno's text.
template <class Call>
auto RepeatWhileStale(const Call& call) -> decltype(call()) {
  const std::string stale = std::generic_category().message(ESTALE);
  Duration pause = kFirstStaleHandlePause;
  for (int attempt = 1;; ++attempt, pause *= 2) {
    auto result = call();
    if (result || attempt == kStaleHandleAttempts || !result.error().detail().ends_with(stale)) {
      return result;
    }
    if (const Status slept = SleepUnlessInterrupted(pause); !slept) return slept.error();
  }
}

std::uint64_t ModifiedMs(const struct stat& info) {
  if (info.st_mtim.tv_sec < 0) return 0;
  return static_cast<std::uint64_t>(info.st_mtim.tv_sec) * 1000 +
         static_cast<std::uint64_t>(info.st_mtim.tv_nsec) / 1'000'000;
}

Status CheckDirectory(const std::string& path) {
  struct stat info{};
  const int error = ::stat(path.c_str(), &info) != 0 ? errno : S_ISDIR(info.st_mode) ? 0 : ENOTDIR;
  if (error == 0) return {};
  return Error(Errc::kUnavailable,
               "cannot use the directory " + path + ": " + std::generic_category().message(error));
}

bool IsAbsent(const std::string& path) {
  struct stat info{};
  return ::lstat(path.c_str(), &info) != 0 && errno == ENOENT;
}

Status WriteAndSync(store::File& file, std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += kBytesBetweenStopChecks) {
    PauseIfExiting();
    if (Interrupted()) return GivenUp();
    const std::string_view part = bytes.substr(at, kBytesBetweenStopChecks);
    if (Status written = store::WriteInPieces(file, at, part); !written) return written;
  }
  return file.Sync();
}

Result<std::string> ReadRegularFile(int fd, const std::string& path, std::uint64_t offset,
                                    std::size_t length) {
  struct stat info{};
  if (::fstat(fd, &info) != 0) return SystemError("stat", path, errno);
  if (!S_ISREG(info.st_mode)) return Error(Errc::kIo, path + " is not a regular file");
  const auto size = static_cast<std::uint64_t>(info.st_size);
  std::string bytes(std::min<std::uint64_t>(length, size - std::min(offset, size)), '\0');
  std::size_t have = 0;
  while (have < bytes.size()) {
    const ssize_t count =
        ::pread(fd, bytes.data() + have, bytes.size() - have, static_cast<off_t>(offset + have));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return SystemError("read", path, errno);
    if (count == 0) break;
    have += static_cast<std::size_t>(count);
  }
  bytes.resize(have);
  return bytes;
}

class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(std::string root, bool exists) : root_(std::move(root)), existed_(exists) {}

  Status Put(const std::string& name, std::string_view bytes) override {
    return RepeatWhileStale([&] { return TryPut(name, bytes); });
  }
  Result<std::string> Get(const std::string& name, std::uint64_t offset,
                          std::size_t length) override {
    return RepeatWhileStale([&] { return TryGet(name, offset, length); });
  }
  Result<std::vector<ObjectInfo>> List(const std::string& prefix) override {
    return RepeatWhileStale([&] { return TryList(prefix); });
  }
  Status Delete(const std::string& name) override {
    return RepeatWhileStale([&] { return TryDelete(name); });
  }
  Result<std::uint64_t> NowMs() override {
    return RepeatWhileStale([&] { return TryNowMs(); });
  }

 private:
  // NFS can report a failure for a rename that has happened (rename(2)). A file of that name proves
  // nothing, because it may be the one that was to be replaced. So the object is written again.
  Status TryPut(const std::string& name, std::string_view bytes) const {
    if (Status begun = Begin(name); !begun) return begun;
    if (Status made = MakeFolders(name); !made) return made;
    const std::string path = PathOf(name);
    const std::string folder = store::DirectoryOf(path);
    for (bool repeated = false;; repeated = true) {
      const std::string temporary = TemporaryIn(folder);
      const Status written = WriteFile(temporary, bytes);
      Status renamed = written ? files_->Rename(temporary, path) : written;
      if (renamed) return files_->SyncDirectory(folder);
      ::unlink(temporary.c_str());
      if (!written || repeated) return renamed;
    }
  }

  Result<std::string> TryGet(const std::string& name, std::uint64_t offset,
                             std::size_t length) const {
    if (const Status begun = Begin(name); !begun) return begun.error();
    const std::string path = PathOf(name);
    // Without O_NONBLOCK, opening a FIFO waits for a writer.
    const int fd = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0) {
      if (errno != ENOENT) return SystemError("open", path, errno);
      if (const Status reachable = CheckReachable(); !reachable) return reachable.error();
      return Error(Errc::kNotFound, path + " does not exist");
    }
    Result<std::string> bytes = ReadRegularFile(fd, path, offset, length);
    ::close(fd);
    return bytes;
  }

  Result<std::vector<ObjectInfo>> TryList(const std::string& prefix) const {
    const std::string folder = prefix.substr(0, prefix.rfind('/') + 1);
    if (const Status begun = Begin(folder); !begun) return begun.error();
    std::vector<ObjectInfo> objects;
    if (!IsAbsent(PathOf(folder.substr(0, folder.size() - 1)))) {
      const Result<std::vector<std::string>> files = files_->List(PathOf(folder));
      if (!files) return files.error();
      for (const std::string& file : *files) {
        if (Interrupted()) return GivenUp();
        const std::string name = folder + file;
        if (file.starts_with('.') || !name.starts_with(prefix)) continue;
        if (const Status added = Describe(name, objects); !added) return added.error();
      }
    }
    if (const Status reachable = CheckReachable(); !reachable) return reachable.error();
    return objects;
  }

  Status TryDelete(const std::string& name) const {
    if (Status begun = Begin(name); !begun) return begun;
    const std::string path = PathOf(name);
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return SystemError("remove", path, errno);
    const std::string folder = store::DirectoryOf(path);
    // Also if the file was missing, because whoever removed it may not have synced yet.
    return IsAbsent(folder) ? CheckReachable() : files_->SyncDirectory(folder);
  }

  // A file server sets modification times by its own clock, so a new file shows that clock.
  Result<std::uint64_t> TryNowMs() const {
    if (Interrupted()) return GivenUp();
    if (const Status present = CheckDirectory(root_); !present) return present.error();
    const std::string probe = TemporaryIn(root_);
    if (const auto file = files_->Open(probe, store::File::Mode::kCreate); !file) {
      return file.error();
    }
    struct stat info{};
    const int error = ::stat(probe.c_str(), &info) == 0 ? 0 : errno;
    ::unlink(probe.c_str());
    if (error != 0) return SystemError("stat", probe, error);
    RemoveAbandoned(root_, ModifiedMs(info), /*with_folders=*/true);
    return ModifiedMs(info);
  }

  std::string PathOf(const std::string& name) const { return root_ + "/" + name; }

  std::string TemporaryIn(const std::string& folder) const {
    return folder + "/" + std::string(kTemporaryPrefix) + ToHex64(files_->RandomSeed());
  }

  // Names can come from a stored object, so they must not lead out of the root.
  Status Begin(const std::string& name) const {
    if (Interrupted()) return GivenUp();
    if (("/" + name).find("/.") == name.npos && name.find('\0') == name.npos) return {};
    return Error(Errc::kInvalidArgument, "invalid object name in " + root_);
  }

  // Whether a missing file means that there is no such object.
  Status CheckReachable() const {
    return CheckDirectory(existed_ ? root_ : store::DirectoryOf(root_));
  }

  // Syncs even if a folder exists: its creator may have crashed, or may still be about to sync.
  Status MakeFolders(const std::string& name) const {
    if (Status present = CheckDirectory(root_); !present) return present;
    for (std::size_t end = name.find('/'); end != name.npos; end = name.find('/', end + 1)) {
      const std::string folder = PathOf(name.substr(0, end));
      if (::mkdir(folder.c_str(), kOwnerOnly) != 0 && errno != EEXIST) {
        return SystemError("mkdir", folder, errno);
      }
      if (Status synced = files_->SyncDirectory(store::DirectoryOf(folder)); !synced) return synced;
    }
    return {};
  }

  Status WriteFile(const std::string& path, std::string_view bytes) const {
    const auto file = files_->Open(path, store::File::Mode::kCreate);
    return file ? WriteAndSync(**file, bytes) : file.error();
  }

  // A FIFO or a broken link is listed too, so that reading it fails and is noticed.
  Status Describe(const std::string& name, std::vector<ObjectInfo>& objects) const {
    const std::string path = PathOf(name);
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0 && ::lstat(path.c_str(), &info) != 0) {
      return errno == ENOENT ? Status() : SystemError("stat", path, errno);
    }
    if (!S_ISDIR(info.st_mode)) {
      objects.push_back({name, static_cast<std::uint64_t>(info.st_size), ModifiedMs(info)});
    }
    return {};
  }

  // Removes what a crashed Put left. A failure only wastes space, until the next call.
  void RemoveAbandoned(const std::string& folder, std::uint64_t now_ms, bool with_folders) const {
    const Result<std::vector<std::string>> files = files_->List(folder);
    if (!files) return;
    for (const std::string& file : *files) {
      const bool temporary = file.starts_with(kTemporaryPrefix);
      if (!temporary && (!with_folders || file.starts_with('.'))) continue;
      if (Interrupted()) return;
      const std::string path = std::string(folder).append("/").append(file);
      struct stat info{};
      if (!temporary) {
        RemoveAbandoned(path, now_ms, /*with_folders=*/false);
      } else if (::lstat(path.c_str(), &info) == 0 &&
                 ModifiedMs(info) + kAbandonedAfterMs < now_ms) {
        ::unlink(path.c_str());
      }
    }
  }

  const std::shared_ptr<store::Files> files_ = store::BackupTargetFiles();
  const std::string root_;
  const bool existed_;  // when the store was opened
};

Result<std::shared_ptr<ObjectStore>> TryOpenDirectory(const std::string& root, Access access) {
  if (IsAbsent(root)) {
    if (const Status parent = CheckDirectory(store::DirectoryOf(root)); !parent)
      return parent.error();
    if (access == Access::kRead) return std::make_shared<DirectoryStore>(root, /*exists=*/false);
    if (::mkdir(root.c_str(), kOwnerOnly) != 0 && errno != EEXIST) {
      return SystemError("mkdir", root, errno);
    }
  }
  if (const Status present = CheckDirectory(root); !present) return present.error();
  if (access == Access::kCreate) {
    if (const Status synced = store::BackupTargetFiles()->SyncNameOf(root); !synced)
      return synced.error();
  }
  return std::make_shared<DirectoryStore>(root, /*exists=*/true);
}

}  // namespace

Result<std::shared_ptr<ObjectStore>> OpenDirectoryStore(const std::string& root, Access access) {
  return RepeatWhileStale([&] { return TryOpenDirectory(root, access); });
}

}  // namespace decree::objects
