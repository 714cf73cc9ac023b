// Each class of errno at each call that changes a file, through the system's files and a disk.
// tests/cluster/failures/test_system_calls.py also makes the calls fail that only read.
#include "kv/fs/error_class.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/engine/rocksdb/rocks_status.h"
#include "tests/store/system_call_faults.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

struct ErrnoCase {
  int error;
  Errc ordinary;
  Errc link;
  Errc sync;
  Errc write_back;
};

constexpr ErrnoCase kErrnoCases[] = {
    {EMFILE, Errc::kBusy, Errc::kBusy, Errc::kIo, Errc::kIo},
    {ENFILE, Errc::kBusy, Errc::kBusy, Errc::kIo, Errc::kIo},
    {ENOMEM, Errc::kBusy, Errc::kBusy, Errc::kIo, Errc::kIo},
    {ENOBUFS, Errc::kBusy, Errc::kBusy, Errc::kIo, Errc::kIo},
    {EAGAIN, Errc::kBusy, Errc::kBusy, Errc::kIo, Errc::kIo},
    {ENOSPC, Errc::kNoSpace, Errc::kNoSpace, Errc::kNoSpace, Errc::kNoSpace},
    {EDQUOT, Errc::kNoSpace, Errc::kNoSpace, Errc::kNoSpace, Errc::kNoSpace},
    {EPERM, Errc::kIo, Errc::kImpossible, Errc::kIo, Errc::kOk},
    {ENOSYS, Errc::kIo, Errc::kImpossible, Errc::kIo, Errc::kOk},
    {EOPNOTSUPP, Errc::kIo, Errc::kImpossible, Errc::kIo, Errc::kOk},
    {EXDEV, Errc::kIo, Errc::kImpossible, Errc::kIo, Errc::kIo},
    {EMLINK, Errc::kIo, Errc::kImpossible, Errc::kIo, Errc::kIo},
    {EACCES, Errc::kIo, Errc::kImpossible, Errc::kIo, Errc::kIo},
    {EIO, Errc::kIo, Errc::kIo, Errc::kIo, Errc::kIo},
};

Errc CodeOfStatus(const Status& status) { return status ? Errc::kOk : status.error().code(); }

TEST(ErrorClassTest, EachCallOfTheSystemsFilesReportsEachClass) {
  const TempDir dir;
  Files& files = *SystemFiles();
  const auto file = files.Open(dir.Sub("a"), File::Mode::kCreate).value();
  for (const ErrnoCase& each : kErrnoCases) {
    SCOPED_TRACE(each.error);
    const SystemCallFaults faults([&each](const SystemCall&) { return each.error; });
    EXPECT_EQ(CodeOfStatus(file->WriteAt(0, "bytes")), each.ordinary);
    EXPECT_EQ(CodeOfStatus(files.Rename(dir.Sub("a"), dir.Sub("b"))), each.ordinary);
    EXPECT_EQ(CodeOfStatus(files.MakeDirectory(dir.Sub("b"))), each.ordinary);
    EXPECT_EQ(CodeOfStatus(files.RemoveFile(dir.Sub("a"))), each.ordinary);
    EXPECT_EQ(CodeOfStatus(files.Link(dir.Sub("a"), dir.Sub("b"))), each.link);
    EXPECT_EQ(CodeOfStatus(file->Sync()), each.sync);
    EXPECT_EQ(CodeOfStatus(files.SyncDirectory(dir.path())), each.sync);
    EXPECT_EQ(CodeOfStatus(file->WriteOutAwaited(1)), each.write_back);
  }
}

// RocksDB keeps only the text, and its opening wraps a failed stat in a corruption.
TEST(ErrorClassTest, AStatusOfRocksDbHasTheClassOfItsErrno) {
  for (int error = 1; error < 134; ++error) {
    const auto failed = rocksdb::Status::IOError("a path", std::generic_category().message(error));
    for (const auto& status : {failed, rocksdb::Status::Corruption(failed.ToString())}) {
      for (const FileCall call : {FileCall::kOrdinary, FileCall::kOptional}) {
        EXPECT_EQ(ClassifyStatus(call, status), ClassifyErrno(call, error)) << status.ToString();
      }
    }
  }
}

// Appends to the log, writes metadata and flushes rows, while the first such call on each kind of
// file fails. Returns whether everything succeeded, if need be after kBusy.
bool WorksAfterAFailed(const std::string& name, int error, const std::string& path) {
  const auto disk = OpenFileDisk({.path = path, .max_reserve_file_bytes = 1 << 12}).value();
  const auto rows = disk->OpenRows(Key(1, 1)).value();
  std::map<std::string, int> calls;
  const SystemCallFaults faults([&](const SystemCall& call) {
    const std::string kind = call.path.substr(path.size(), 5);  // the directory
    return call.name == name && calls[kind]++ == 0 ? error : 0;
  });
  const SpareTimeHere worker;
  const std::vector<std::function<Status()>> steps = {
      [&] { return AppendAndWait(disk->log(), Key(1, 1), PromiseRecord(1)); },
      [&] { return disk->PutMeta("fact", "1"); },
      [&] { return WriteRow(*rows, "row", "1"); },
      [&] { return FlushAndWait(*rows); },
      [&] { return CheckpointAndWait(*rows) ? Status() : Errc::kIo; },
  };
  bool works = true;
  for (const auto& step : steps) {
    Status status = step();
    for (int retries = 0; retries < 3 && CodeOfStatus(status) == Errc::kBusy; ++retries)
      status = step();
    works = works && status;
  }
  EXPECT_FALSE(calls.empty());
  return works;
}

TEST(ErrorClassTest, ADiskOutlastsTransientErrorsOfEveryCallButASync) {
  for (const int error : {ENOMEM, EAGAIN}) {
    for (const std::string name : {"pwrite", "rename", "mkdir", "link", "fdatasync", "fsync"}) {
      SCOPED_TRACE(name + " " + std::to_string(error));
      const TempDir dir;
      const bool is_sync = SystemCall{name}.syncs();
      EXPECT_EQ(WorksAfterAFailed(name, error, dir.Sub("disk")), !is_sync);
      EXPECT_EQ(OpenFileDisk({.path = dir.Sub("disk")}).has_value(), !is_sync);
    }
  }
}

}  // namespace
}  // namespace decree::store
