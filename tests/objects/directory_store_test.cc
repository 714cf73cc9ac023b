#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

#include "client/backup/objects/location.h"
#include "kv/base/interrupt.h"
#include "kv/fs/posix_file.h"
#include "tests/objects/failing_calls.h"
#include "tests/objects/support.h"
#include "tests/store/temp_dir.h"

namespace decree::objects {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::IsEmpty;

class DirectoryStoreTest : public testing::Test {
 protected:
  Result<std::shared_ptr<ObjectStore>> Open(const std::string& name, Access access) const {
    return Location::Parse("file://" + dir_.Sub(name)).value().Open(access);
  }
  std::string Path(const std::string& name) const { return dir_.Sub("a b/" + name); }

  const store::TempDir dir_;
  const std::shared_ptr<ObjectStore> store_ = Open("a%20b", Access::kCreate).value();
};

TEST_F(DirectoryStoreTest, StoresListsReadsAndDeletes) {
  EXPECT_THAT(NamesOf(store_->List("packs/")), IsEmpty());
  for (const char* const name : {"packs/b", "packs/a1", "packs/deeper/c", "index/a"}) {
    ASSERT_THAT(store_->Put(name, "0123456789"), Succeeds());
  }
  EXPECT_THAT(NamesOf(store_->List("packs/")), ElementsAre("packs/a1", "packs/b"));
  EXPECT_THAT(NamesOf(store_->List("packs/a")), ElementsAre("packs/a1"));
  EXPECT_EQ(store_->List("index/").value().at(0).bytes, 10U);
  EXPECT_EQ(store_->Get("packs/b", 2, 3).value(), "234");
  EXPECT_EQ(store_->Get("packs/b", 8, SIZE_MAX).value(), "89");
  EXPECT_EQ(store_->Get("packs/b", UINT64_MAX, 1).value(), "");
  for (const char* const name : {"packs/b", "packs/b", "other/b"}) {
    EXPECT_THAT(store_->Delete(name), Succeeds());
  }
  EXPECT_THAT(store_->Get("packs/b", 0, 1), FailsWith(Errc::kNotFound, "packs/b"));
  EXPECT_EQ(fs::status(Path("")).permissions(), fs::perms::owner_all);
  EXPECT_EQ(fs::status(Path("packs")).permissions(), fs::perms::owner_all);
}

TEST_F(DirectoryStoreTest, AMissingDirectoryIsEmptyOnlyIfItsParentExists) {
  EXPECT_THAT(NamesOf(Open("new", Access::kRead).value()->List("index/")), IsEmpty());
  EXPECT_FALSE(fs::exists(dir_.Sub("new")));
  for (const Access access : {Access::kRead, Access::kCreate}) {
    EXPECT_THAT(Open("volume/new", access), FailsWith(Errc::kUnavailable, "volume"));
  }
}

TEST_F(DirectoryStoreTest, ARootThatDisappearsIsNeitherEmptyNorCreatedAgain) {
  fs::remove(Path(""));
  EXPECT_THAT(store_->Put("packs/a", "x"), FailsWith(Errc::kUnavailable, "a b"));
  EXPECT_THAT(store_->List("packs/"), FailsWith(Errc::kUnavailable, "a b"));
  EXPECT_THAT(store_->Get("packs/a", 0, 1), FailsWith(Errc::kUnavailable, "a b"));
  EXPECT_THAT(store_->Delete("packs/a"), FailsWith(Errc::kUnavailable, "a b"));
  EXPECT_THAT(store_->NowMs(), FailsWith(Errc::kUnavailable, "a b"));
  EXPECT_FALSE(fs::exists(Path("")));
}

TEST_F(DirectoryStoreTest, SpecialFilesGiveErrors) {
  ASSERT_THAT(store_->Put("index/a", "x"), Succeeds());
  ASSERT_EQ(::mkfifo(Path("index/fifo").c_str(), 0600), 0);
  ASSERT_EQ(::mkfifo(Path("packs").c_str(), 0600), 0);
  fs::create_symlink("nowhere", Path("index/link"));
  EXPECT_THAT(NamesOf(store_->List("index/")), ElementsAre("index/a", "index/fifo", "index/link"));
  EXPECT_THAT(store_->Get("index/fifo", 0, 1), FailsWith(Errc::kIo, "not a regular file"));
  EXPECT_THAT(store_->List("packs/"), FailsWith(Errc::kIo, "packs"));
  EXPECT_THAT(store_->Put("packs/a", "x"), FailsWith(Errc::kIo, "packs"));
  EXPECT_THAT(store_->NowMs(), Succeeds());
}

TEST_F(DirectoryStoreTest, NamesCannotLeaveTheRoot) {
  std::ofstream(dir_.Sub("outside")) << "x";
  EXPECT_THAT(store_->Get("../outside", 0, 1), FailsWith(Errc::kInvalidArgument, "name"));
  EXPECT_THAT(store_->Delete("packs/../../outside"), FailsWith(Errc::kInvalidArgument, "name"));
}

TEST_F(DirectoryStoreTest, TimesAreModificationTimesAndOldTemporaryFilesGo) {
  using namespace std::chrono_literals;
  ASSERT_THAT(store_->Put("packs/a", "x"), Succeeds());
  const auto written = fs::last_write_time(Path("packs/a"));
  const std::uint64_t stored_ms = store_->List("packs/").value().at(0).stored_ms;
  for (const char* const name : {"a", ".decree-tmp-old", ".decree-tmp-new", ".foreign"}) {
    const std::string path = Path("packs/") + name;
    std::ofstream(path) << "x";
    fs::last_write_time(path, written - (path.ends_with("new") ? 1h : 48h));
  }
  EXPECT_EQ(store_->List("packs/").value().at(0).stored_ms,
            stored_ms - std::uint64_t{48} * 3'600'000);
  EXPECT_THAT(NamesOf(store_->List("packs/")), ElementsAre("packs/a"));
  EXPECT_GE(store_->NowMs().value(), stored_ms);
  EXPECT_FALSE(fs::exists(Path("packs/.decree-tmp-old")));
  EXPECT_EQ(std::distance(fs::recursive_directory_iterator(Path("")), {}), 4);
}

TEST_F(DirectoryStoreTest, AnInterruptedPutLeavesNothing) {
  int checks = 0;
  const StopCondition stop = [&] { return ++checks > 2; };
  {
    const StopScope scope(&stop);
    EXPECT_THAT(store_->Put("packs/a", std::string(3 << 20, 'x')), FailsWith(Errc::kCancelled, ""));
  }
  EXPECT_TRUE(fs::is_empty(Path("packs")));
  EXPECT_FALSE(Interrupted());
}

TEST_F(DirectoryStoreTest, AReplacedObjectIsNeverMissingOrMixed) {
  const std::string first(1000, 'a');
  const std::string second(3000, 'b');
  ASSERT_THAT(store_->Put("owner/beat", first), Succeeds());
  std::atomic<bool> done{false};
  const std::jthread writer([&] {
    for (int i = 0; i < 20; ++i) {
      EXPECT_THAT(store_->Put("owner/beat", i % 2 == 0 ? first : second), Succeeds());
    }
    done = true;
  });
  while (!done) {
    ASSERT_THAT(store_->Get("owner/beat", 0, 4000).value(), testing::AnyOf(first, second));
  }
  EXPECT_EQ(store_->Get("owner/beat", 0, 4000).value(), second);
  EXPECT_THAT(NamesOf(store_->List("owner/")), ElementsAre("owner/beat"));
}

TEST_F(DirectoryStoreTest, OnlyBackupsDoWithoutDirectorySyncs) {
  FailingCalls faults;
  for (const int error : {EINVAL, ENOTSUP}) {
    faults.directory_sync_errno = error;
    EXPECT_THAT(Open("new", Access::kCreate), Succeeds());
    EXPECT_THAT(store_->Put("packs/a", "x"), Succeeds());
    EXPECT_THAT(store_->Delete("packs/a"), Succeeds());
    EXPECT_THAT(store::SystemFiles()->SyncDirectory(Path("")), FailsWith(Errc::kIo, "fsync"));
  }
  faults.directory_sync_errno = EIO;
  EXPECT_THAT(store_->Put("packs/a", "x"), FailsWith(Errc::kIo, "fsync"));
}

TEST_F(DirectoryStoreTest, AFailedRenameIsRepeatedWhetherOrNotItHappened) {
  FailingCalls faults;
  faults.rename_errno = ENOENT;
  for (const bool happened : {true, false}) {
    faults.renames_anyway = happened;
    faults.failing_renames = 1;
    const std::string bytes = happened ? "first" : "second";
    EXPECT_THAT(store_->Put("packs/a", bytes), Succeeds());
    EXPECT_EQ(store_->Get("packs/a", 0, 9).value(), bytes);
  }
  faults.failing_renames = 100;
  EXPECT_THAT(store_->Put("packs/a", "third"), FailsWith(Errc::kIo, "rename"));
  EXPECT_EQ(std::distance(fs::directory_iterator(Path("packs")), {}), 1);
}

TEST_F(DirectoryStoreTest, AStaleFileHandleIsRetriedAFewTimes) {
  FailingCalls faults;
  faults.rename_errno = ESTALE;
  faults.failing_renames = 3;
  ASSERT_THAT(store_->Put("packs/a", "x"), Succeeds());
  faults.stale_reads = 2;
  EXPECT_EQ(store_->Get("packs/a", 0, 1).value(), "x");
  faults.stale_reads = 100;
  EXPECT_THAT(store_->Get("packs/a", 0, 1), FailsWith(Errc::kIo, "Stale"));
}

}  // namespace
}  // namespace decree::objects
