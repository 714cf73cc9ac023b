// Cuts whose rows are written faster than their checkpoints are made.
#include <gtest/gtest.h>

#include <algorithm>
#include <future>

#include "kv/engine/pending_rows.h"
#include "kv/engine/rocksdb/read/rocks_reader.h"
#include "kv/engine/undo_reader.h"
#include "tests/store/test_disk.h"
#include "tests/support/mem_disk.h"
#include "tests/support/mem_snapshot.h"

namespace decree::store {
namespace {

using CutFiles = Result<std::shared_ptr<SnapshotSource>>;

constexpr std::size_t kRememberedKeyBytes = kBytesPerWrittenKey + 5;
constexpr std::size_t kKeysPerBatch = 3;

RowCutOptions OptionsForKeys(std::size_t keys) {
  return {.prefix = "d", .memory_limit = keys * kRememberedKeyBytes};
}

RowBatch DrawCutBatch(Random& random) {
  RowBatch batch;
  for (std::size_t i = 0; i < kKeysPerBatch; ++i) {
    batch.push_back({"d" + std::to_string(random.Between(1000, 1400)), std::nullopt});
    if (random.Chance(0.7)) batch.back().value = std::to_string(random.Below(1000));
  }
  return batch;
}

std::string DumpCut(const SnapshotSource& checkpoint) {
  MemFiles files;
  for (const SnapshotFile& file : checkpoint.files()) {
    files[file.name] = checkpoint.Read(file.name, 0, file.bytes).value();
  }
  const auto undo_file = files.extract(std::string(kUndoFile));
  const std::string undo = undo_file ? undo_file.mapped() : "";
  if (!checkpoint.directory().empty()) {
    return Dump(*Undo(OpenRocksReadOnly(checkpoint.directory()).value(), undo).value());
  }
  RowBatch batch;
  for (const auto& [key, value] : UnpackRows(files).value()) batch.push_back({key, *value});
  const RowLayers layers{{std::make_shared<RowTable>(ChangesOf(batch))}};
  return Dump(*Undo(std::make_unique<LayeredView>(layers, nullptr), undo).value());
}

// The test decides when each job of the disk runs, and in which order.
class RowCutLimitTest : public testing::Test {
 protected:
  struct Taken {
    std::shared_ptr<RowCut> cut;
    std::string rows;
    std::optional<CutFiles> files;
    bool asked = false;
  };

  void RunJob(std::size_t index) {
    const Task job = std::move(jobs_[index]);
    jobs_.erase(jobs_.begin() + static_cast<std::ptrdiff_t>(index));
    job();
  }
  void RunAllJobs() {
    while (!jobs_.empty()) RunJob(random_.Below(jobs_.size()));
  }
  void Write(int batches) {
    for (int i = 0; i < batches; ++i) ASSERT_TRUE(rows_.Write(DrawCutBatch(random_)));
  }
  Taken Take() { return {rows_.TakeCut(options_), Dump(*rows_.View())}; }
  void Ask(Taken& taken) {
    if (std::exchange(taken.asked, true)) return;
    taken.cut->TakeCheckpoint(rows_, [&taken](CutFiles files) { taken.files = std::move(files); });
  }
  void ExpectRowsOfCut(Taken& taken) {
    Ask(taken);
    RunAllJobs();
    ASSERT_TRUE(taken.files && *taken.files);
    EXPECT_EQ(DumpCut(***taken.files), taken.rows);
  }

  Random random_{1};
  const RowCutOptions options_ = OptionsForKeys(40);
  std::vector<Task> jobs_;
  MemDisk disk_{{.background = [this](Task job) { jobs_.push_back(std::move(job)); }}};
  PendingRows rows_{disk_.OpenRows(Key(0, 1)).value(), 300};
};

TEST_F(RowCutLimitTest, ACutThatIsHalfFullDoesNotWaitForItsReader) {
  Write(50);
  Taken taken = Take();
  Write(10);
  EXPECT_GT(*options_.memory, 0U);
  RunAllJobs();
  EXPECT_EQ(*options_.memory, 0U);
  Write(100);
  EXPECT_EQ(*options_.memory, 0U);
  ExpectRowsOfCut(taken);
}

TEST_F(RowCutLimitTest, CutsKeepTheirRowsAndTheirLimitInAnyOrderOfJobs) {
  for (int round = 0; round < 200 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const double job_chance = 0.1 * static_cast<double>(random_.Below(10));
    std::vector<Taken> cuts;
    cuts.reserve(3);  // Ask keeps references
    for (int step = 0; step < 60; ++step) {
      if (step % 7 == 0 && cuts.size() < 3) cuts.push_back(Take());
      if (random_.Chance(0.03)) Ask(cuts[random_.Below(cuts.size())]);
      if (random_.Chance(0.05)) rows_.Flush([](const Status&) {});
      Write(1);
      ASSERT_LE(*options_.memory, options_.memory_limit + 3 * kKeysPerBatch * kRememberedKeyBytes);
      while (!jobs_.empty() && random_.Chance(job_chance)) RunJob(random_.Below(jobs_.size()));
    }
    for (Taken& taken : cuts) ExpectRowsOfCut(taken);
    bool flushed = false;
    rows_.Flush([&flushed](const Status& status) { flushed = status.has_value(); });
    RunAllJobs();
    ASSERT_TRUE(flushed) << "the writes to the engine are still paused";
    ASSERT_EQ(*options_.memory, 0U);
  }
}

// The refused table is written later, and nothing would then hold back those after it.
TEST_F(RowCutLimitTest, ASealedCutFailsIfTheEngineRefusesItsRows) {
  Taken taken = Take();
  Ask(taken);
  Write(30);
  disk_.SetFull(true);
  RunJob(1);  // the first table; the checkpoint is before it
  disk_.SetFull(false);
  rows_.Flush([](const Status&) {});
  while (!jobs_.empty()) RunJob(jobs_.size() - 1);
  ASSERT_TRUE(taken.files);
  EXPECT_EQ(taken.files->error(), Errc::kUnavailable);
}

TEST(RowCutOnRocksDbTest, ASealedCutHoldsNoLaterWrite) {
  const std::vector<DiskKind> kinds = AllDiskKinds();
  const auto disk = std::ranges::find(kinds, "File", &DiskKind::name)->make();
  PendingRows rows(disk->disk().OpenRows(Key(0, 1)).value(), 300);
  Random random(1);
  for (int round = 0; round < 5; ++round) {
    const std::string expected = Dump(*rows.View());
    const auto cut = rows.TakeCut(OptionsForKeys(10));
    for (int i = 0; i < 20; ++i) ASSERT_TRUE(rows.Write(DrawCutBatch(random)));
    std::promise<CutFiles> promise;
    std::future<CutFiles> files = promise.get_future();
    cut->TakeCheckpoint(rows, [promise = std::make_shared<decltype(promise)>(std::move(promise))](
                                  CutFiles made) { promise->set_value(std::move(made)); });
    while (files.wait_for(std::chrono::microseconds(50)) != std::future_status::ready) {
      ASSERT_TRUE(rows.Write(DrawCutBatch(random)));
    }
    EXPECT_EQ(DumpCut(*files.get().value()), expected);
  }
}

}  // namespace
}  // namespace decree::store
