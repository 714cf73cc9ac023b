// The state machine must not walk over unrelated deleted rows on a worker (S3).
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <filesystem>

#include "kv/engine/empty_ranges.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/state/earliest_expiry.h"
#include "kv/state/kv_reads.h"
#include "tests/store/machine_fixture.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

constexpr int kDeleted = 5000;
constexpr std::uint64_t kFewSkipped = 600;
constexpr WallMs kStart = 1'000'000;

class SkippedTombstonesTest : public testing::Test {
 protected:
  SkippedTombstonesTest() {
    std::filesystem::create_directories(dir_.Sub("rows"));
    const auto shared = std::make_shared<RocksShared>(RocksSharedOptions{});
    engine_ = std::make_unique<RocksEngine>(
        OpenRocksDatabase(dir_.Sub("rows"), true, shared).value(),
        EnginePools{std::make_shared<BackgroundPool>(1)}, dir_.Sub("staging"));
    Reopen();
  }

  void Reopen() { machine_ = KvMachine::Open(*engine_, GenesisConfig()).value(); }
  void Apply(WallMs time_ms, std::vector<Command> commands = {}) {
    const Slot slot = machine_->facts().applied.Next();
    ASSERT_TRUE(machine_->Apply({BatchDecree(slot, time_ms, std::move(commands))}));
  }
  void WriteTombstones(const std::string& prefix) {
    for (int i = 0; i < kDeleted; ++i) {
      ASSERT_TRUE(engine_->Write({{prefix + std::to_string(i), std::nullopt}}));
    }
  }
  static std::uint64_t SkippedBy(const std::function<void()>& work) {
    rocksdb::SetPerfLevel(rocksdb::kEnableCount);
    rocksdb::get_perf_context()->Reset();
    work();
    return rocksdb::get_perf_context()->internal_delete_skipped_count;
  }

  TempDir dir_;
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<KvMachine> machine_;
};

TEST_F(SkippedTombstonesTest, AScanSeeksPastARunThatWasMeasured) {
  WriteTombstones(DataKey("queue/a"));
  Apply(kStart, {PutCommand("queue/m", "v")});
  WriteTombstones(DataKey("queue/z"));
  const auto view = engine_->View();
  for (const bool reverse : {false, true}) {
    EmptyRanges ranges;
    const SkippingView skipping(*view, ranges);
    std::vector<std::string> keys;
    const auto scan = [&] {
      const std::string prefix = DataKey("queue/");
      const auto cursor = skipping.NewPrefixCursor(
          {.prefix = prefix, .mode = ReadMode::kNonBlocking, .reverse = reverse});
      keys.clear();
      cursor->Seek(reverse ? PrefixEnd(prefix) : prefix);
      for (; cursor->Valid(); cursor->Next()) keys.emplace_back(cursor->key());
      return cursor->status();
    };
    for (int run = 0; run < 2; ++run) {
      ASSERT_TRUE(WouldBlock(scan()));
      ranges.Add(MeasureRun(*view, skipping.tombstones().value()));
    }
    EXPECT_LT(SkippedBy([&] { EXPECT_TRUE(scan()); }), 3u);
    EXPECT_EQ(keys, std::vector{DataKey("queue/m")});
  }
}

TEST_F(SkippedTombstonesTest, APurgeLeavesRenewedTtlsToASearchElsewhere) {
  Apply(kStart, {PutCommand("due", "v", 100)});
  for (const std::uint64_t ttl_ms : {1000, 9000}) {
    for (int i = 0; i < kDeleted; ++i) Apply(kStart, {PutCommand(std::to_string(i), "v", ttl_ms)});
  }
  const Slot next = machine_->facts().applied.Next();
  EXPECT_TRUE(machine_->Prefetch(BatchDecree(next, kStart + 100, {})).ranges.empty());
  EXPECT_LT(SkippedBy([&] { Apply(kStart + 100); }), kFewSkipped);
  EXPECT_EQ(machine_->facts().keys, kDeleted);
  const WallMs from = machine_->BeginExpirySearch().value_or(0);
  ASSERT_EQ(from, kStart + 101);
  const auto search = [&] {
    machine_->EndExpirySearch(FindExpiry(*engine_->View(), from, ReadMode::kBlocking));
  };
  EXPECT_GE(SkippedBy(search), kDeleted);
  EXPECT_EQ(machine_->NextExpiry(), kStart + 9000);
}

TEST_F(SkippedTombstonesTest, AWatchStopsAtTheEndOfTheHistory) {
  Apply(kStart, {WatchCommand(), PutCommand("k", "v")});
  WriteTombstones("i");
  std::size_t events = 0;
  const auto watch = [&] {
    events += machine_->Watch({"", WatchFrom::kVersion, 0, 0, 1000}).value().events.size();
    EXPECT_TRUE(machine_->VisitEventKeys(0, [&](std::string_view) { ++events; }));
  };
  EXPECT_EQ(SkippedBy(watch), 0U);
  EXPECT_EQ(events, 2U);
}

TEST_F(SkippedTombstonesTest, PurgedIdempotencyKeysCostTheFirstBatchNothing) {
  Command put = PutCommand("k", "v");
  put.once.emplace();
  Apply(kStart, {put});
  WriteTombstones(std::string("x\0\0\0\0\0\0", 7));
  Reopen();
  EXPECT_EQ(SkippedBy([&] { Apply(kStart + 1); }), 0U);
}

}  // namespace
}  // namespace decree::store
