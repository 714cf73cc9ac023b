// What a short run of a log reads and writes must not depend on the runs before it.
#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <fstream>
#include <memory>
#include <string>
#include <utility>

#include "kv/base/codec.h"
#include "tests/base/scale.h"
#include "tests/store/log_files.h"

namespace decree::store {
namespace {

// The log runs on the test's thread, so the kernel's counters for that thread are exact.
class LogReopenTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kSegment = 4 * kShortSegmentBytes;
  static constexpr ReplicaKey kHot{ShardId{1}, ReplicaId{1}};
  static constexpr ReplicaKey kCold{ShardId{2}, ReplicaId{1}};

  static std::uint64_t IoCount(const std::string& wanted) {
    std::ifstream counters("/proc/thread-self/io");
    std::string name;
    for (std::uint64_t value = 0; counters >> name >> value;) {
      if (name == wanted + ":") return value;
    }
    ADD_FAILURE() << "/proc/thread-self/io has no " << wanted;
    return 0;
  }

  std::unique_ptr<FileLog> Open(LogFiles& files) {
    files.options().later = [this](Task turn) { turns_.push_back(std::move(turn)); };
    return files.Open();
  }
  // The model of a power loss would add its own reads and writes.
  std::unique_ptr<FileLog> Open() {
    files_.options().files = FaultyFiles([](FileOp op, const std::string&) {
      return op == FileOp::kSync || op == FileOp::kSyncDirectory ? kPretend : 0;
    });
    return Open(files_);
  }
  void Append(FileLog& log, ReplicaKey key, consensus::Persist record) {
    log.Append(key, std::move(record), nullptr);
    for (; !turns_.empty(); turns_.pop_front()) turns_.front()();
  }
  // Two small votes keep two segments live.
  void FillAndTrim(FileLog& log) {
    Append(log, kCold, PromiseRecord(5));
    Append(log, kCold, VoteRecord(1, 5, "old"));
    Append(log, kHot, VoteRecord(1, 1, std::string(1'200'000, 'v')));
    Append(log, kHot, VoteRecord(2, 1, std::string(1'200'000, 'v')));
    log.Trim(kHot, Slot{2});
    Append(log, kCold, VoteRecord(2, 5, "new"));
  }

 private:
  LogFiles files_{kSegment, 3 * kSegment};
  std::deque<Task> turns_;
};

TEST_F(LogReopenTest, OpeningReadsASegmentOnce) {
  Append(*Open(), kHot, PromiseRecord(1));
  const std::uint64_t before = IoCount("rchar");
  Open();
  EXPECT_LT(IoCount("rchar") - before, 3 * kShortSegmentBytes) << "the first segment has 2 MiB";
}

TEST_F(LogReopenTest, PromisesAndBarriersAreRecoveredWithoutAReadEach) {
  auto log = Open();
  for (std::uint64_t round = 1; round <= 100; ++round) {
    consensus::Persist barrier = VoteRecord(round, round, "");
    barrier.votes.front().decree = {};
    Append(*log, kHot, PromiseRecord(round));
    Append(*log, kHot, barrier);
  }
  log->Trim(kHot, Slot{10});
  Append(*log, kHot, VoteRecord(100, 101, "replaces a barrier"));
  const std::string votes = Encode(log->Recover(kHot).value().votes);
  log.reset();
  log = Open();
  const std::uint64_t before = IoCount("syscr");
  EXPECT_EQ(Encode(log->Recover(kHot).value().votes), votes);
  EXPECT_LT(IoCount("syscr") - before, 10U);
}

TEST_F(LogReopenTest, AShortRunWritesLittleWhereverTheLogEnds) {
  constexpr std::uint64_t kValueBytes = 100'000;
  Open();
  for (std::uint64_t slot = 1; slot <= 45; ++slot) {
    const std::uint64_t before = IoCount("wchar");
    auto log = Open();
    Append(*log, kHot, VoteRecord(slot, 1, std::string(kValueBytes, 'v')));
    for (int turn = 0; turn < 8; ++turn) Append(*log, kCold, PromiseRecord(slot));
    ASSERT_FALSE(log->OldestPin()) << "short segments count by their size";
    log.reset();
    ASSERT_LT(IoCount("wchar") - before, kShortSegmentBytes + (6 * kValueBytes)) << slot;
  }
  EXPECT_GE(Open()->live_segments(), 4U);
  EXPECT_EQ(Open()->Recover(kHot).value().votes.size(), 45U);
}

TEST_F(LogReopenTest, ClosingShrinksAMostlyTrimmedLog) {
  FillAndTrim(*Open());
  const std::uint64_t before = IoCount("rchar");
  EXPECT_EQ(DescribeLog(*Open(), kCold), "p5 w0 v1@5=old v2@5=new");
  EXPECT_LT(IoCount("rchar") - before, 2 * kShortSegmentBytes);
}

TEST_F(LogReopenTest, APowerLossAtAnyCallOfClosingLosesNothing) {
  bool shrunk = false;
  for (int calls = 0; !shrunk; calls += test::ScaledStep()) {
    ASSERT_LT(calls, 20 + test::ScaledStep()) << "closing never shrinks the log";
    LogFiles files(kSegment, 16 * kSegment);
    auto log = Open(files);
    FillAndTrim(*log);
    files.EndAfter(calls);
    log.reset();
    files.Crash(log);
    log = Open(files);
    ASSERT_EQ(DescribeLog(*log, kCold), "p5 w0 v1@5=old v2@5=new") << "after call " << calls;
    ASSERT_EQ(log->Recover(kHot).value().trimmed, Slot{2}) << "after call " << calls;
    shrunk = log->live_segments() == 1;
    files.Kill(log);
  }
}

}  // namespace
}  // namespace decree::store
