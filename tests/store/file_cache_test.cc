#include "kv/fs/file_cache.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>

#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

class FileCacheTest : public testing::Test {
 protected:
  std::unique_ptr<CachedFile> Opened(const std::string& name) {
    std::ofstream(dir_.Sub(name)) << name;
    auto file = std::make_unique<CachedFile>(cache_, dir_.Sub(name));
    EXPECT_TRUE(file->Open(&error_));
    return file;
  }
  static char FirstByte(const FileDescriptor& fd) {
    char byte = 0;
    EXPECT_EQ(::pread(fd.get(), &byte, 1, 0), 1);
    return byte;
  }

  TempDir dir_;
  std::shared_ptr<FileCache> cache_ = std::make_shared<FileCache>(2);
  int error_ = 0;
};

TEST_F(FileCacheTest, TheFileThatWasNotReadIsClosedAndReopensOnDemand) {
  const auto a = Opened("a");
  const auto b = Opened("b");
  EXPECT_TRUE(a->IfOpen());
  const auto c = Opened("c");
  EXPECT_TRUE(a->IfOpen());
  EXPECT_FALSE(b->IfOpen());
  EXPECT_EQ(FirstByte(*b->Open(&error_)), 'b');
}

TEST_F(FileCacheTest, AReaderKeepsItsDescriptorThroughAnEviction) {
  cache_->SetLimit(1);
  const auto a = Opened("a");
  const auto reading = a->IfOpen();
  const auto b = Opened("b");
  EXPECT_FALSE(a->IfOpen());
  EXPECT_EQ(FirstByte(*reading), 'a');
}

TEST_F(FileCacheTest, AFileThatGoesFreesItsPlace) {
  const auto a = Opened("a");
  Opened("b");
  const auto c = Opened("c");
  EXPECT_TRUE(a->IfOpen());
}

TEST_F(FileCacheTest, EvictClosesOnlyTheNamedFile) {
  const auto a = Opened("a");
  const auto b = Opened("b");
  cache_->Evict(dir_.Sub("b"));
  EXPECT_TRUE(a->IfOpen());
  EXPECT_FALSE(b->IfOpen());
}

TEST_F(FileCacheTest, AMissingFileGivesItsErrno) {
  EXPECT_FALSE(CachedFile(cache_, dir_.Sub("missing")).Open(&error_));
  EXPECT_EQ(error_, ENOENT);
}

}  // namespace
}  // namespace decree::store
