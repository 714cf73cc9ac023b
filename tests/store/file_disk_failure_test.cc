#include <gtest/gtest.h>

#include <cerrno>

#include "kv/engine/rocksdb/file_disk.h"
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
  // As RocksDB reports it while it opens a received snapshot.
  EXPECT_FALSE(OpensAgainAfter(
      {Errc::kIo, "rows/4-15: IO error: While fsync: a directory: Input/output error"}));
}

TEST(FileDiskFailureTest, AnErrorThatAnOperatorCanRepairLeavesNoMark) {
  EXPECT_TRUE(OpensAgainAfter(SystemError("open", "fsync tests/rows", EACCES)));
  EXPECT_TRUE(OpensAgainAfter({Errc::kCorruption, "rows/4-15: a table is missing"}));
}

}  // namespace
}  // namespace decree::store
