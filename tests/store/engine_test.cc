// The contract of Engine (kv/engine/engine.h), for every kind of disk, with a PendingRows and
// without.
#include "kv/engine/engine.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "kv/engine/pending_rows.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

struct EngineKind {
  DiskKind disk;
  bool buffered = false;
};

std::vector<EngineKind> AllEngineKinds() {
  std::vector<EngineKind> kinds;
  for (const DiskKind& disk : AllDiskKinds()) {
    kinds.push_back({disk, false});
    kinds.push_back({disk, true});
  }
  return kinds;
}

class EngineTest : public testing::TestWithParam<EngineKind> {
 protected:
  void SetUp() override { Open(); }
  void Open() {
    auto opened = disk_->disk().OpenRows(key_);
    ASSERT_TRUE(opened) << opened.error().ToString();
    engine_ = *std::move(opened);
    if (GetParam().buffered) engine_ = std::make_unique<PendingRows>(std::move(engine_), 64 << 10);
  }
  void Crash() {
    disk_->Crash();
    engine_.reset();
    Open();
  }
  std::string Get(const std::string& key) { return RowOr(engine_->Get(key)); }

  std::unique_ptr<TestDisk> disk_ = GetParam().disk.make();
  const ReplicaKey key_ = Key(7, 3);
  std::unique_ptr<Engine> engine_;
};

INSTANTIATE_TEST_SUITE_P(Disks, EngineTest, testing::ValuesIn(AllEngineKinds()),
                         [](const auto& param) {
                           return param.param.disk.name + (param.param.buffered ? "Buffered" : "");
                         });

TEST_P(EngineTest, AWriteIsVisibleAtOnce) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}, {"b", "2"}, {"c", ""}}));
  EXPECT_EQ(Get("a"), "1");
  EXPECT_EQ(Get("c"), "");
  EXPECT_EQ(Get("d"), "-");
  ASSERT_TRUE(engine_->Write({{"a", std::nullopt}}));
  EXPECT_EQ(Get("a"), "-");
  EXPECT_EQ(Dump(*engine_->View()), "b=2 c=");
}

TEST_P(EngineTest, LaterEntriesOfABatchWin) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}, {"a", std::nullopt}, {"b", std::nullopt}, {"b", "2"}}));
  EXPECT_EQ(Dump(*engine_->View()), "b=2");
}

TEST_P(EngineTest, AReverseCursorStartsBelowItsKeyAndSkipsDeletedRows) {
  ASSERT_TRUE(
      engine_->Write({{"a", ""}, {"b", ""}, {"b1", ""}, {"b2", ""}, {"b3", ""}, {"c", ""}}));
  const auto before = engine_->View();
  ASSERT_TRUE(engine_->Write({{"b2", std::nullopt}}));
  const auto below = [](const RowView& view, std::string_view prefix, std::string_view key) {
    const auto cursor = view.NewPrefixCursor({.prefix = prefix, .reverse = true});
    std::string keys;
    for (cursor->Seek(key); cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
      keys.append(cursor->key()).append(" ");
    }
    EXPECT_TRUE(cursor->status());
    return keys;
  };
  EXPECT_EQ(below(*before, "b", PrefixEnd("b")), "b3 b2 b1 b ");
  EXPECT_EQ(below(*engine_->View(), "b", "b3"), "b1 b ");
  EXPECT_EQ(below(*engine_->View(), "b", "b"), "");
  EXPECT_EQ(below(*engine_->View(), "b", "a"), "");
  EXPECT_EQ(below(*engine_->View(), "", "z"), "c b3 b1 b a ");
}

TEST_P(EngineTest, KeysAreOrderedBytewise) {
  const std::string low(1, '\0');
  const std::string high(1, '\xff');
  ASSERT_TRUE(engine_->Write({{high, "h"}, {"a", "1"}, {low, "l"}, {"a" + low, "2"}, {"", "e"}}));
  const auto view = engine_->View();
  const auto cursor = view->NewCursor();
  std::string order;
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) order += cursor->value();
  EXPECT_EQ(order, "el12h");
  EXPECT_TRUE(cursor->status());
  cursor->Seek("a" + low);
  ASSERT_TRUE(cursor->Valid());
  EXPECT_EQ(cursor->value(), "2");
  cursor->Seek(high + high);
  EXPECT_FALSE(cursor->Valid());
}

TEST_P(EngineTest, AViewDoesNotSeeLaterWrites) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}, {"b", "1"}}));
  const auto first = engine_->View();
  ASSERT_TRUE(engine_->Write({{"a", "2"}, {"b", std::nullopt}, {"c", "2"}}));
  const auto second = engine_->View();
  ASSERT_TRUE(engine_->Write({{"a", std::nullopt}, {"d", "3"}}));
  ASSERT_TRUE(FlushAndWait(*engine_));
  EXPECT_EQ(Dump(*first), "a=1 b=1");
  EXPECT_EQ(Dump(*second), "a=2 c=2");
  EXPECT_EQ(RowOr(first->Get("c")), "-");
  EXPECT_EQ(RowOr(second->Get("a")), "2");
  EXPECT_EQ(Dump(*engine_->View()), "c=2 d=3");
}

TEST_P(EngineTest, FlushedRowsSurviveACrash) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}, {"b", "1"}}));
  ASSERT_TRUE(FlushAndWait(*engine_));
  ASSERT_TRUE(engine_->Write({{"b", std::nullopt}}));
  ASSERT_TRUE(FlushAndWait(*engine_));
  Crash();
  EXPECT_EQ(Dump(*engine_->View()), "a=1");
}

TEST_P(EngineTest, ACrashLeavesWholeBatchesOnly) {
  ASSERT_TRUE(engine_->Write({{"x", "1"}, {"y", "1"}}));
  ASSERT_TRUE(FlushAndWait(*engine_));
  ASSERT_TRUE(engine_->Write({{"x", "2"}, {"y", "2"}}));
  Crash();
  EXPECT_EQ(Get("x"), Get("y"));
}

TEST_P(EngineTest, UnflushedBytesFallToNothingAfterAFlush) {
  ASSERT_TRUE(WriteRow(*engine_, "a", std::string(200'000, 'x')));
  EXPECT_GE(engine_->UnflushedBytes(), 200'000u);
  EXPECT_GE(engine_->ApproximateBytes(), 200'000u);
  ASSERT_TRUE(FlushAndWait(*engine_));
  EXPECT_LT(engine_->UnflushedBytes(), 100'000u);
}

TEST_P(EngineTest, ACheckpointHoldsTheRowsOfItsMoment) {
  for (int i = 0; i < 3000; ++i) {
    ASSERT_TRUE(WriteRow(*engine_, "k" + std::to_string(i), std::string(100, 'v')));
  }
  const std::string before = Dump(*engine_->View());
  auto source = CheckpointAndWait(*engine_);
  ASSERT_TRUE(source) << source.error().ToString();
  ASSERT_TRUE(WriteRow(*engine_, "late", "x"));
  ASSERT_TRUE(FlushAndWait(*engine_));

  auto staging = *disk_->disk().Stage(Key(7, 4));
  for (const SnapshotFile& file : (*source)->files()) {
    for (std::uint64_t at = 0; at < file.bytes; at += 1000) {
      const auto chunk = (*source)->Read(file.name, at, 1000);
      ASSERT_TRUE(chunk) << chunk.error().ToString();
      ASSERT_TRUE(staging->Append(file.name, at, *chunk));
    }
  }
  auto copy = staging->Commit();
  ASSERT_TRUE(copy) << copy.error().ToString();
  EXPECT_EQ(Dump(*(*copy)->View()), before);
  ASSERT_TRUE(WriteRow(**copy, "own", "1"));
  EXPECT_EQ(Get("own"), "-");
}

TEST_P(EngineTest, ACheckpointIsDurableToo) {
  ASSERT_TRUE(WriteRow(*engine_, "a", "1"));
  ASSERT_TRUE(CheckpointAndWait(*engine_));
  Crash();
  EXPECT_EQ(Get("a"), "1");
}

TEST_P(EngineTest, ASnapshotRefusesUnknownFilesAndEndsAtItsSize) {
  ASSERT_TRUE(WriteRow(*engine_, "a", "1"));
  const auto source = *CheckpointAndWait(*engine_);
  EXPECT_EQ(source->Read("../IDENTITY", 0, 10).error(), Errc::kNotFound);
  ASSERT_FALSE(source->files().empty());
  const SnapshotFile& file = source->files().front();
  EXPECT_EQ(source->Read(file.name, file.bytes, 10)->size(), 0u);
  EXPECT_EQ(source->Read(file.name, 0, file.bytes + 100)->size(), file.bytes);
}

TEST_P(EngineTest, ASnapshotOutlivesItsEngine) {
  ASSERT_TRUE(WriteRow(*engine_, "a", "1"));
  const auto source = *CheckpointAndWait(*engine_);
  engine_.reset();
  ASSERT_TRUE(disk_->disk().RemoveRows(key_));
  for (const SnapshotFile& file : source->files()) {
    EXPECT_EQ(source->Read(file.name, 0, file.bytes)->size(), file.bytes) << file.name;
  }
}

TEST_P(EngineTest, DestructionWithPendingBackgroundWorkIsSafe) {
  std::vector<std::future<Errc>> reports;
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(WriteRow(*engine_, "a" + std::to_string(i), std::string(1000, 'x')));
    auto promise = std::make_shared<std::promise<Errc>>();
    reports.push_back(promise->get_future());
    engine_->Flush([promise](Status status) {
      promise->set_value(status ? Errc::kOk : status.error().code());
    });
  }
  std::shared_ptr<RowView> view = engine_->View();
  auto read = std::make_shared<std::promise<std::string>>();
  auto seen = read->get_future();
  engine_->RunInBackground([view, read] { read->set_value(RowOr(view->Get("a0"))); });
  view.reset();
  engine_.reset();
  EXPECT_EQ(seen.get(), std::string(1000, 'x'));
  for (auto& report : reports) {
    const Errc code = report.get();
    EXPECT_TRUE(code == Errc::kOk || code == Errc::kCancelled);
  }
  Open();
  EXPECT_EQ(Get("nothing"), "-");
}

TEST_P(EngineTest, ACleanReopenAfterAFlushFindsEverything) {
  ASSERT_TRUE(WriteRow(*engine_, "a", "1"));
  ASSERT_TRUE(FlushAndWait(*engine_));
  engine_.reset();
  Open();
  EXPECT_EQ(Get("a"), "1");
}

TEST_P(EngineTest, ANonBlockingGetSeesWhatIsInMemory) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}, {"b", "2"}, {"b", std::nullopt}}));
  EXPECT_EQ(RowOr(engine_->TryGet("a")), "1");
  EXPECT_EQ(RowOr(engine_->TryGet("b")), "-");
}

TEST_P(EngineTest, ABackgroundGetSeesFlushedAndUnflushedRows) {
  ASSERT_TRUE(engine_->Write({{"old", "1"}, {"deleted", "2"}}));
  ASSERT_TRUE(FlushAndWait(*engine_));
  ASSERT_TRUE(engine_->Write({{"new", "3"}, {"deleted", std::nullopt}}));
  const auto get = [&](const char* key) {
    return RowOr(Await<StoredRow>([&](auto done) { engine_->GetInBackground(key, done); }));
  };
  EXPECT_EQ(get("old") + get("new") + get("deleted") + get("never"), "13--");
}

TEST_P(EngineTest, ABackgroundReadSeesTheRowsAsOfItsCall) {
  ASSERT_TRUE(engine_->Write({{"a", "1"}, {"b", "2"}}));
  const std::string seen = Await<std::string>([&](auto done) {
    engine_->ReadInBackground([done](const RowView& view) { done(Dump(view)); });
    EXPECT_TRUE(engine_->Write({{"a", "3"}, {"b", std::nullopt}}));
  });
  EXPECT_EQ(seen, "a=1 b=2");
}

TEST_P(EngineTest, APrefixCursorReachesEveryRowOfItsPrefix) {
  const std::vector<std::string> keys = {"a", "a\xff", "a\xff\xff", "b", "\xff", "\xff\xff"};
  for (const std::string& key : keys) ASSERT_TRUE(WriteRow(*engine_, key, "v"));
  const auto view = engine_->View();
  for (const std::string& prefix : keys) {
    const auto cursor = view->NewPrefixCursor({prefix});
    std::ptrdiff_t rows = 0;
    for (cursor->Seek(prefix); cursor->Valid(); cursor->Next()) {
      rows += cursor->key().starts_with(prefix);
    }
    EXPECT_EQ(rows, std::ranges::count_if(keys, [&](auto& k) { return k.starts_with(prefix); }));
  }
}

}  // namespace
}  // namespace decree::store
