// A damaged manifest is found by each opening and each copy, and costs no table.
#include "kv/engine/rocksdb/integrity/rocks_opening.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

#include "kv/engine/rocksdb/database/lazy_engine.h"
#include "kv/engine/rocksdb/files/rocks_directory.h"
#include "kv/state/state_machine.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class RocksOpeningTest : public testing::Test {
 protected:
  RocksOpeningTest() {
    std::filesystem::create_directories(rows_.path);
    std::filesystem::create_directories(dir_.Sub("staging"));
    engine_->SetDamageListener([this](const Error&) { ++reports_; });
    WriteSlot(1);
    earlier_bytes_ = std::filesystem::file_size(Manifest());
    WriteSlot(2);
  }
  ~RocksOpeningTest() override {
    engine_.reset();
    database_.reset();
    pools_.jobs->Stop();
  }

  void AwaitJobs() {
    EXPECT_TRUE(Await<bool>(
        [this](const auto& done) { pools_.jobs->Submit(nullptr, [done] { done(true); }); }));
  }
  void WriteSlot(std::uint64_t slot) {
    MachineFacts facts;
    facts.applied = Slot{slot};
    EXPECT_TRUE(engine_->Write({{"k" + std::to_string(slot), "v"}, FactsRow(facts)}));
    EXPECT_TRUE(FlushAndWait(*engine_));
    AwaitJobs();
  }
  bool ClosesWhenIdle() {
    database_->CloseIfIdle(now_);
    database_->CloseIfIdle(now_ += LazyLimits().close_after);
    AwaitJobs();
    return database_->layers().writable == nullptr;
  }
  std::string Manifest() { return CurrentManifestIn(*SystemFiles(), rows_.path); }
  void CutManifest() { std::filesystem::resize_file(Manifest(), earlier_bytes_); }
  std::vector<std::string> FileNames() { return SystemFiles()->List(rows_.path).value(); }
  template <class T>
  void ExpectBlames(const Result<T>& result, const std::string& file) {
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error(), Errc::kCorruption) << result.error().ToString();
    EXPECT_THAT(result.error().detail(), testing::HasSubstr(file));
  }

  TempDir dir_;
  const RowsDirectory rows_{dir_.Sub("rows"), std::make_shared<RocksShared>(RocksSharedOptions{}),
                            std::make_shared<RowsUse>(), std::make_shared<CurrentFilter>()};
  EnginePools pools_{.jobs = std::make_shared<BackgroundPool>(1)};
  std::shared_ptr<LazyDatabase> database_ = std::make_shared<LazyDatabase>(
      LazyDatabase::Options{rows_.path, dir_.Sub("staging"), rows_.shared, pools_, rows_.use},
      nullptr, nullptr);
  std::unique_ptr<Engine> engine_ = NewLazyEngine(database_, std::make_shared<LazyDatabases>());
  std::chrono::seconds now_{100};
  std::uintmax_t earlier_bytes_ = 0;
  std::atomic<int> reports_{0};
};

TEST_F(RocksOpeningTest, AnIdleDatabaseDoesNotCloseOntoAnEarlierState) {
  CutManifest();
  EXPECT_FALSE(ClosesWhenIdle());
  EXPECT_EQ(RowOr(engine_->Get("k2")), "v");
  EXPECT_EQ(reports_, 1);
}

TEST_F(RocksOpeningTest, OpeningForWritingLeavesADamagedDirectoryAsItIs) {
  ASSERT_TRUE(ClosesWhenIdle());
  CutManifest();
  const std::vector<std::string> before = FileNames();
  ExpectBlames(database_->OpenForWriting(), Manifest());
  EXPECT_EQ(FileNames(), before);
  EXPECT_EQ(reports_, 1);
}

TEST_F(RocksOpeningTest, WithoutKnownTablesTheSlotDecides) {
  ASSERT_TRUE(ClosesWhenIdle());
  CutManifest();
  const std::vector<std::string> before = FileNames();
  for (const RocksAccess access : {RocksAccess::kReadOnly, RocksAccess::kReadWrite}) {
    ExpectBlames(OpenStoredRows(rows_, access, {Slot{2}, std::nullopt}), Manifest());
  }
  EXPECT_EQ(FileNames(), before);
  EXPECT_TRUE(OpenStoredRows(rows_, RocksAccess::kReadOnly, {Slot{1}, std::nullopt}));
}

TEST_F(RocksOpeningTest, NoFlippedBitInTheManifestHidesARow) {
  ASSERT_TRUE(ClosesWhenIdle());
  const RowsState state = StateOf(database_->layers().read_only);
  const std::string manifest = Manifest();
  const std::string whole = ReadWholeFile(*SystemFiles(), manifest).value();
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string damaged = whole;
    damaged[at] ^= 0x20;
    std::ofstream(manifest, std::ios::binary) << damaged;
    const auto opened = OpenStoredRows(rows_, RocksAccess::kReadOnly, state);
    if (!opened) ExpectBlames(opened, manifest);
    EXPECT_TRUE(!opened || StateOf(*opened).applied == Slot{2}) << at;
  }
}

TEST_F(RocksOpeningTest, ACheckpointIsComparedWithItsDatabase) {
  ASSERT_TRUE(CheckpointAndWait(*engine_));
  const std::string manifest = Manifest();
  const std::uintmax_t bytes = std::filesystem::file_size(manifest);
  CutManifest();
  std::filesystem::resize_file(manifest, bytes);
  ExpectBlames(CheckpointAndWait(*engine_), manifest);
  std::filesystem::remove(manifest);
  ExpectBlames(CheckpointAndWait(*engine_), rows_.path + "/CURRENT");
  EXPECT_EQ(reports_, 2);
}

TEST_F(RocksOpeningTest, VerifyReadsCurrentAndTheManifest) {
  const auto verify = [this] {
    return Await<Status>([this](const auto& done) { engine_->Verify(done); });
  };
  ASSERT_TRUE(verify());
  CutManifest();
  ExpectBlames(verify(), Manifest());
  std::filesystem::resize_file(rows_.path + "/CURRENT", std::uintmax_t{1} << 31);
  ExpectBlames(verify(), rows_.path + "/CURRENT");
}

// The open table no longer needs its end, so reading every row shows nothing.
TEST_F(RocksOpeningTest, ACutTableWouldNotOpenAgain) {
  const RowsState state = StateOf(database_->layers().stored());
  const std::string table = rows_.path + "/" + *state.tables.value().begin();
  std::filesystem::resize_file(table, std::filesystem::file_size(table) - 1);
  ExpectBlames(database_->VerifyManifest(), table);
  EXPECT_EQ(reports_, 1);
}

TEST_F(RocksOpeningTest, FlushesAndCompactionsAreNotTakenForDamage) {
  std::atomic<bool> writing{true};
  std::thread checker([&] {
    while (writing) {
      const Status whole = database_->VerifyManifest();
      EXPECT_TRUE(whole || whole.error() == Errc::kBusy) << whole.error().ToString();
    }
  });
  for (std::uint64_t slot = 3; slot < 300; ++slot) WriteSlot(slot);
  writing = false;
  checker.join();
  EXPECT_EQ(reports_, 0);
}

}  // namespace
}  // namespace decree::store
