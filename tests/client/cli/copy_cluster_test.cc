// After which failures a backup tries again, and what it may then hold.
#include <gtest/gtest.h>

#include <atomic>

#include "client/backup/copy/backup.h"
#include "client/src/transport/node_calls.h"
#include "kv/api/read_snapshot.h"
#include "kv/base/frame.h"
#include "tests/client/cli/reading_sink.h"
#include "tests/client/fake_server.h"

namespace decree::bulk {
namespace {

// One node with one shard, which has one file.
class CopyClusterTest : public ::testing::Test {
 protected:
  using Server = test::FakeServer;
  static constexpr int kAlways = 1000;

  RpcResponse Answer(const RpcRequest& request) {
    switch (request.method) {
      case Method::kGetMap:
        return Server::Ok(Encode(server_.OneNodeMap(1)));
      case Method::kBackupSlot:
        return Server::Ok(Encode(BackupSlot{}));
      case Method::kTakeReadSnapshot: {
        ++snapshots_;
        const ReadSnapshotId id{1, "", ShardRanges(1), {NodeId{1}}};
        return Server::Ok(Encode(TakenReadSnapshot{.id = id.ToText(), .paused_ms = 3}));
      }
      case Method::kBackupOpen:
        return AnswerOpen(request);
      case Method::kBackupRead:
        return AnswerRead(Decode<BackupRead>(request.body).value());
      default:
        return Server::Ok("");
    }
  }
  RpcResponse AnswerOpen(const RpcRequest& request) {
    if (request.reads_view()) return Server::Ok(Encode(FrozenShard{7}));
    const bool of_cut = !Decode<BackupOpen>(request.body)->cut.empty();
    if (of_cut && failing_cuts_-- > 0) return {.code = cut_error_, .detail = "no files"};
    return Server::Ok(Encode(FrozenShard{7, {{"1.sst", 1}}}));
  }
  RpcResponse AnswerRead(const BackupRead& read) {
    if (!read.file.empty() && failing_reads_-- > 0) return {.code = Errc::kNotFound};
    std::string chunk;
    for (int byte = 0; byte < 8; ++byte) chunk += static_cast<char>(Hash64("x") >> (8 * byte));
    return Server::Ok(chunk + "x");
  }
  Result<CopyReport> Copy(bool partial = false) {
    ClientOptions options;
    options.endpoints = {server_.address()};
    return CopyCluster({.partial = partial}, sink_, calls_, Client::Connect(options).value());
  }

  std::atomic<int> snapshots_ = 0;
  std::atomic<int> failing_cuts_ = 0;
  std::atomic<Errc> cut_error_ = Errc::kUnavailable;
  std::atomic<int> failing_reads_ = 0;
  test::ReadingSink sink_;
  Server server_{[this](const auto& request, const auto& respond) { respond(Answer(request)); }};
  client::NodeCalls calls_{{server_.address()}};
};

TEST_F(CopyClusterTest, EachFailedCutOrSourceIsFollowedByANewInstant) {
  failing_cuts_ = 1;
  failing_reads_ = 2;
  const CopyReport report = Copy().value();
  EXPECT_EQ(snapshots_, 4);
  EXPECT_TRUE(report.one_instant);
  EXPECT_EQ(report.paused.count(), 4 * 3);
  EXPECT_EQ(report.bytes_read, 1U);
  EXPECT_EQ(sink_.begun.size(), 1U);
}

TEST_F(CopyClusterTest, ABackupFailsRatherThanHoldLessThanOneInstant) {
  failing_cuts_ = kAlways;
  const Result<CopyReport> report = Copy();
  ASSERT_FALSE(report);
  EXPECT_EQ(snapshots_, 5);
  EXPECT_TRUE(report.error().detail().contains("at one instant in 5 attempts")) << report.error();
  EXPECT_TRUE(report.error().detail().contains("no files")) << report.error();
}

TEST_F(CopyClusterTest, ASourceThatKeepsFailingEndsTheBackup) {
  failing_reads_ = kAlways;
  EXPECT_EQ(Copy().error(), Errc::kUnavailable);
  EXPECT_EQ(snapshots_, 10);
}

TEST_F(CopyClusterTest, AFailureOfTheSinkIsNotRetried) {
  sink_.result = Error(Errc::kNoSpace);
  for (const bool partial : {false, true}) EXPECT_EQ(Copy(partial).error(), Errc::kNoSpace);
  EXPECT_EQ(snapshots_, 2);
}

TEST_F(CopyClusterTest, APartialBackupHoldsOneInstantIfItCan) {
  EXPECT_TRUE(Copy(/*partial=*/true).value().one_instant);
}

TEST_F(CopyClusterTest, OnlyAPartialBackupSettlesForLess) {
  failing_cuts_ = kAlways;
  cut_error_ = Errc::kCorruption;
  EXPECT_EQ(Copy().error(), Errc::kCorruption);
  const CopyReport report = Copy(/*partial=*/true).value();
  EXPECT_FALSE(report.one_instant);
  EXPECT_TRUE(report.gaps.empty());
}

}  // namespace
}  // namespace decree::bulk
