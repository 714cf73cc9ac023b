// Each call that a disk makes on a name of the file system fails once.
#include <gtest/gtest.h>

#include <cerrno>
#include <set>
#include <thread>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/fs/reserved_files.h"
#include "tests/store/machine_fixture.h"
#include "tests/store/system_call_faults.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

// Only calls of the test's thread count, so that the operation under way is the one to report it.
// Directories are not really synced, because this test loses no power.
class FilesThatFailOnce final : public Files {
 public:
  explicit FilesThatFailOnce(int calls_before) : calls_before_(calls_before) {}
  const std::string& failed() const { return failed_; }

  Result<std::unique_ptr<File>> Open(const std::string& path, File::Mode mode) override {
    return Call("open", path, [&] { return real_->Open(path, mode); });
  }
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return Call("lock", path, [&] { return real_->Lock(path); });
  }
  Status Link(const std::string& from, const std::string& to) override {
    return Call("link", from, [&] { return real_->Link(from, to); });
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return Call("rename", from, [&] { return real_->Rename(from, to); });
  }
  Status MakeDirectory(const std::string& path) override {
    return Call("mkdir", path, [&] { return real_->MakeDirectory(path); });
  }
  Status RemoveFile(const std::string& path) override {
    return Call("unlink", path, [&] { return real_->RemoveFile(path); });
  }
  Status RemoveTree(const std::string& path) override { return real_->RemoveTree(path); }
  Status SyncDirectory(const std::string& path) override {
    return Call("sync", path, [] { return Status(); });
  }
  Status SyncNameOf(const std::string& path) override {
    return Call("sync the name of", path, [] { return Status(); });
  }
  Result<bool> Exists(const std::string& path) override {
    return Call("stat", path, [&] { return real_->Exists(path); });
  }
  Result<std::vector<std::string>> List(const std::string& path) override {
    return Call("list", path, [&] { return real_->List(path); });
  }
  DiskSpace Space(const std::string& path) override { return real_->Space(path); }
  std::uint64_t RandomSeed() override { return real_->RandomSeed(); }

 private:
  template <class Real>
  auto Call(const std::string& what, const std::string& path, const Real& real)
      -> decltype(real()) {
    // Outside a replica's directory, a file that cannot be examined is taken to exist (MayExist).
    const bool may_fail = (what == "stat" && path.find("/rows/") == std::string::npos) ||
                          path.ends_with(".tmp") || path.ends_with("/RESERVE");
    const bool counts = std::this_thread::get_id() == thread_ && !may_fail;
    if (!counts || calls_before_-- != 0) return real();
    failed_ = what + " " + path;
    return SystemError(what, path, EMFILE);
  }

  const std::shared_ptr<Files> real_ = SystemFiles();
  const std::thread::id thread_ = std::this_thread::get_id();
  int calls_before_;
  std::string failed_;
};

Result<std::unique_ptr<Disk>> OpenSmallDisk(const std::string& path, std::shared_ptr<Files> files) {
  return OpenFileDisk({.path = path,
                       .segment_bytes = 1 << 14,
                       .block_cache_bytes = 1 << 20,
                       .max_reserve_file_bytes = 1 << 12,
                       .files = std::move(files)});
}

Status InstallSnapshot(Disk& disk, ReplicaKey key, const SnapshotSource& source) {
  auto staging = disk.Stage(key);
  if (!staging) return staging.error();
  for (const SnapshotFile& file : source.files()) {
    const std::string bytes = source.Read(file.name, 0, file.bytes).value();
    if (Status added = (*staging)->Append(file.name, 0, bytes); !added) return added;
  }
  const auto installed = (*staging)->Commit();
  return installed ? Status() : installed.error();
}

// Stops at the first error.
Status LiveThroughEveryOperation(const std::string& path, const std::shared_ptr<Files>& files,
                                 const SnapshotSource& source) {
  const ReplicaKey key = Key(1, 1);
  for (int life = 0; life < 2; ++life) {
    auto disk = OpenSmallDisk(path, files);
    if (!disk) return disk.error();
    if (const auto listed = (*disk)->ListRows(); !listed) return listed.error();
    if (const auto opened = (*disk)->OpenRows(key); !opened) return opened.error();
    if (Status installed = InstallSnapshot(**disk, key, source); !installed) return installed;
    if (Status installed = InstallSnapshot(**disk, Key(2, 2), source); !installed) return installed;
    if (Status kept = (*disk)->KeepRowsAside(Key(2, 2)); !kept) return kept;
    if (Status removed = life == 0 ? Status() : (*disk)->RemoveRows(key); !removed) return removed;
  }
  return {};
}

TEST(FileDiskErrorsTest, AFailedCallIsReportedAndTheDiskOpensAgain) {
  const TempDir dir;
  const auto origin = OpenSmallDisk(dir.Sub("origin"), SystemFiles()).value();
  const auto rows = origin->OpenRows(Key(0, 1)).value();
  ASSERT_TRUE(WriteRow(*rows, "row", "value"));
  const auto source = CheckpointAndWait(*rows).value();
  for (int calls = 0;; ++calls) {
    const std::string path = dir.Sub("disk" + std::to_string(calls));
    const auto files = std::make_shared<FilesThatFailOnce>(calls);
    const Status lived = LiveThroughEveryOperation(path, files, *source);
    if (files->failed().empty()) {
      EXPECT_TRUE(lived) << lived.error();
      EXPECT_GT(calls, 50);
      return;
    }
    EXPECT_EQ(lived ? Errc::kOk : lived.error().code(), Errc::kBusy) << files->failed();
    const auto again = OpenSmallDisk(path, SystemFiles());
    ASSERT_TRUE(again) << files->failed() << ": " << again.error();
    const std::string found = Dump(*(*again)->OpenRows(Key(1, 1)).value()->View());
    EXPECT_TRUE(found.empty() || found == "row=value") << files->failed() << ": " << found;
  }
}

// Stops at the first error. The surplus files make the staging sync some files early.
Status ReceiveWithSurplus(Staging& staging, const SnapshotSource& source) {
  for (const char* name : {"a", "b", "c", "d"}) {
    if (Status added = staging.Append(name, 0, "surplus"); !added) return added;
  }
  std::set<std::string> names;
  for (const SnapshotFile& file : source.files()) {
    names.insert(file.name);
    const bool links = file.name.ends_with(".sst");
    if (links && staging.Size(file.name) > 0) continue;
    Status added = links ? staging.Link(file.name, source.directory() + "/" + file.name)
                         : staging.Append(file.name, 0, *source.Read(file.name, 0, file.bytes));
    if (!added) return added;
  }
  if (Status kept = staging.KeepOnly(names); !kept) return kept;
  return staging.Prepare();
}

TEST(FileDiskErrorsTest, AReceivedSnapshotReportsEachFailedCallAndIsLostAfterAFailedSync) {
  const TempDir dir;
  const auto disk = OpenSmallDisk(dir.Sub("disk"), SystemFiles()).value();
  const auto rows = disk->OpenRows(Key(0, 1)).value();
  ASSERT_TRUE(WriteRow(*rows, "row", "value"));
  const auto source = CheckpointAndWait(*rows).value();
  std::set<std::string> names;
  for (const int error : {EIO, ENOSPC}) {
    for (int calls = 0;; ++calls) {
      const auto staging = disk->Stage(Key(1, 1)).value();
      SystemCall failed;
      const SystemCallFaults faults(SystemCallFaults::FailOnce(calls, error, failed));
      const Status received = ReceiveWithSurplus(*staging, *source);
      SCOPED_TRACE(SystemError(failed.name, failed.path, error).detail());
      EXPECT_EQ(received.has_value(), failed.name.empty());
      if (failed.name.empty()) break;
      names.insert(failed.name);
      EXPECT_EQ(ReceiveWithSurplus(*staging, *source).has_value(), !failed.syncs());
    }
  }
  EXPECT_EQ(names, (std::set<std::string>{"fdatasync", "fsync", "link", "mkdir", "pwrite",
                                          "sync_file_range", "unlink"}));
}

TEST(FileDiskErrorsTest, AWriteBackWithoutSpaceIsNotRetriedWithTheReserve) {
  const TempDir dir;
  const auto reserve = std::make_shared<FileReserve>(dir.Sub(""), SystemFiles(), 0, LogSink());
  const auto file = WithReserve(SystemFiles(), reserve)->Open(dir.Sub("file"), File::Mode::kCreate);
  const SystemCallFaults faults([](const SystemCall& call) { return call.syncs() ? ENOSPC : 0; });
  const Status written = WriteInPieces(**file, 0, "bytes");
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error(), Errc::kIo);
}

}  // namespace
}  // namespace decree::store
