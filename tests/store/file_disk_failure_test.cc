#include <gtest/gtest.h>

#include <cerrno>

#include "kv/engine/rocksdb/file_disk.h"
#include "kv/engine/rocksdb/rocks_files.h"
#include "kv/fs/files.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

bool OpensAgainAfter(const Error& error) {
  const TempDir directory;
  FileDiskOptions options;
  options.path = directory.path() + "/disk";
  OpenFileDisk(options).value()->OnTakenOut(error);
  return OpenFileDisk(options).has_value();
}

TEST(FileDiskFailureTest, ADiskThatWasTakenOutForAFailedSyncStaysOut) {
  EXPECT_FALSE(OpensAgainAfter(SystemError("fsync", "rows", EIO)));
  EXPECT_FALSE(OpensAgainAfter(SystemError("fdatasync", "rows/4-15/CURRENT", EIO)));
  const auto status = AsSyncResult(rocksdb::IOStatus::NoSpace("whatever RocksDB calls it"));
  EXPECT_FALSE(OpensAgainAfter({Errc::kIo, "rows/4-15: " + status.ToString()}));
}

TEST(FileDiskFailureTest, AnErrorThatAnOperatorCanRepairLeavesNoMark) {
  EXPECT_TRUE(OpensAgainAfter(SystemError("open", "fsync tests/rows", EACCES)));
  const auto status = AsSyncResult(rocksdb::IOStatus::IOError(kDirectoryNotOpened, "denied"));
  EXPECT_TRUE(OpensAgainAfter({Errc::kIo, "rows/4-15: " + status.ToString()}));
  EXPECT_TRUE(OpensAgainAfter({Errc::kCorruption, "rows/4-15: a table is missing"}));
}

}  // namespace
}  // namespace decree::store
