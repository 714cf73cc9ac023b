#include <gtest/gtest.h>

#include <cerrno>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/fs/posix_file.h"
#include "tests/store/system_call_faults.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

using Work = std::function<void(Disk&)>;

// The error that takes the disk out has no text, so only the failed call can leave the mark.
bool OpensAgainAfter(const Work& work, const std::string& failing_call) {
  const TempDir directory;
  FileDiskOptions options;
  options.path = directory.path() + "/disk";
  {
    const auto disk = OpenFileDisk(options).value();
    std::atomic<int> failures = 0;
    {
      const SystemCallFaults faults([&](const SystemCall& call) {
        if (call.name != failing_call) return 0;
        ++failures;
        return EIO;
      });
      work(*disk);
    }
    EXPECT_GT(failures, 0) << failing_call;
    disk->OnTakenOut(Errc::kIo);
  }
  return OpenFileDisk(options).has_value();
}

void RaiseLevel(Disk& disk) { EXPECT_FALSE(disk.RaiseFormatLevel(kNewestFormatLevel)); }

void ReceiveSnapshot(Disk& disk) {
  const auto staging = disk.Stage({{1}, {1}}).value();
  EXPECT_FALSE(staging->Append("1.sst", 0, "bytes") && staging->Prepare());
}

TEST(FileDiskFailureTest, ADiskThatWasTakenOutForAFailedSyncStaysOut) {
  for (const char* call : {"fsync", "fdatasync"}) {
    EXPECT_FALSE(OpensAgainAfter(RaiseLevel, call)) << call;
    EXPECT_FALSE(OpensAgainAfter(ReceiveSnapshot, call)) << call;
  }
  EXPECT_FALSE(OpensAgainAfter(ReceiveSnapshot, "sync_file_range"));
}

TEST(FileDiskFailureTest, AnErrorThatAnOperatorCanRepairLeavesNoMark) {
  EXPECT_TRUE(OpensAgainAfter(RaiseLevel, "rename"));
  const TempDir directory;
  bool sync_failed = true;
  EXPECT_FALSE(SystemFiles()->OpenAndSyncDirectory(directory.Sub("fsync tests"), sync_failed));
  EXPECT_FALSE(sync_failed);
}

}  // namespace
}  // namespace decree::store
