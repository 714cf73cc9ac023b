#include "server/node/group/log_archive.h"

#include <gtest/gtest.h>

#include "consensus/slot_log.h"
#include "tests/node/group/slow_copy_fixture.h"

namespace decree::node {
namespace {

using LogArchiveTest = SlowCopyTest;

TEST_F(LogArchiveTest, ATargetCatchesUpFromDiskAndTheFilesAreFreed) {
  Put(200);
  EXPECT_GT(source_->disk->scratch_bytes(), 30'000u);
  EXPECT_LT(source_->host->replica().log_bytes(), 10'000u);
  EXPECT_EQ(CopiesNeeded(), 1);
  cluster_.executor().RunFor(3s);
  EXPECT_EQ(source_->disk->scratch_bytes(), 0u);
}

TEST_F(LogArchiveTest, ABriefLackOfDescriptorsLosesNothing) {
  source_->disk->RefuseScratchWrites(2);
  Put(200);
  EXPECT_EQ(CopiesNeeded(), 1);
}

TEST_F(LogArchiveTest, AMemberIsServedAgainAfterAReadLackedADescriptor) {
  Put(200);
  source_->disk->FailNextScratchRead(Errc::kBusy);
  EXPECT_EQ(CopiesNeeded(), 1);
}

TEST_F(LogArchiveTest, ADamagedFileCostsAnotherCopy) {
  Put(200);
  source_->disk->DamageScratchFiles();
  EXPECT_EQ(CopiesNeeded(), 2);
  EXPECT_NE(log_.find("checksum mismatch"), std::string::npos) << log_;
  EXPECT_EQ(target_.times().repeated_snapshots, 1u);
  EXPECT_FALSE(source_->failure);
}

TEST_F(LogArchiveTest, TheFilesStayWithinTheirBudget) {
  source_->config_.log_archive_bytes = 30'000;
  for (int i = 0; i < 10; ++i) {
    Put(20);
    ASSERT_LE(source_->disk->scratch_bytes(), 30'000u);
  }
  EXPECT_NE(log_.find("disk budget of 30000 bytes"), std::string::npos) << log_;
  EXPECT_EQ(CopiesNeeded(), 2);
}

TEST_F(LogArchiveTest, TheFilesAreFreedIfTheTargetNeverReturns) {
  Put(200);
  ASSERT_GT(source_->disk->scratch_bytes(), 0u);
  target_.Crash();
  source_->ForgetSnapshots();
  cluster_.executor().RunFor(SnapshotPins::kPatience + 3s);
  EXPECT_EQ(source_->disk->scratch_bytes(), 0u);
}

// An archive by itself. A page holds two slots, and each payload is the number of its slot.
class LogArchiveFaultTest : public testing::Test, public HostLoop {
 protected:
  LogArchiveFaultTest() {
    node_.config_.consensus.max_page_bytes = 2 * consensus::SizeOf(DecreeAt(1));
    node_.config_.log = [this](LogLevel /*level*/, std::string_view line) { log_ += line; };
  }
  void Mark() override { marked_ = true; }
  void WakeAt(Instant /*when*/) override {}
  void WakeUp() override {}
  RpcResponse Redirect() override { return {}; }
  bool AwaitsLeader() const override { return false; }
  void ApplyWaiting() override {}
  void Fail(const Error& error) override { ADD_FAILURE() << error; }

  const consensus::Replica& OpenReplica() {
    cluster_.OpenVoters(1);
    return cluster_.AwaitLeader()->host().replica();
  }
  static consensus::Decree DecreeAt(std::uint64_t slot) {
    return {.payload = std::make_shared<const std::string>(std::to_string(slot))};
  }
  void AppendPage(std::uint64_t first) {
    archive_.Append(Slot{first}, {DecreeAt(first), DecreeAt(first + 1)});
    reported_bytes_ = archive_.unwritten_bytes();
  }
  void Settle() { cluster_.executor().RunFor(2s); }
  bool Ask(std::uint64_t slot, std::uint32_t member = 2) {
    return archive_.Answer({ReplicaId{member}, NodeId{member}}, {.first = Slot{slot}});
  }
  // Asks for a slot, and returns the payloads of all answers, or "refused".
  std::string Served(std::uint64_t slot) {
    if (!Ask(slot)) return "refused";
    cluster_.executor().RunFor(10ms);
    std::string payloads;
    for (const consensus::Outgoing& answer : archive_.TakeAnswers()) {
      for (const auto& decree : std::get<consensus::Learned>(answer.message).decrees) {
        payloads += View(decree.payload);
      }
    }
    EXPECT_EQ(std::exchange(marked_, false), !payloads.empty());
    return payloads;
  }
  void ExpectDroppedButUsable(std::string_view reason) {
    Settle();
    EXPECT_NE(log_.find(reason), std::string::npos) << log_;
    EXPECT_EQ(Served(1), "refused");
    EXPECT_EQ(reported_bytes_, 0u);
    EXPECT_EQ(disk_.scratch_bytes(), 0u);
    AppendPage(7);
    Settle();
    EXPECT_EQ(reported_bytes_, 0u);
    EXPECT_EQ(Served(7), "78");
  }

  std::string log_;
  bool marked_ = false;
  std::uint64_t reported_bytes_ = 0;  // what the write limit takes to be in memory
  HostCluster cluster_{2};
  HostNode& node_ = cluster_.node(2);  // has no replica, so its faults hit only the archive
  store::MemDisk& disk_ = *node_.disk;
  ReplicaContext context_{node_,
                          *node_.disk,
                          {HostCluster::kShard, ReplicaId{1}},
                          OpenReplica(),
                          cluster_.AwaitLeader()->machine()};
  LogArchive archive_{context_, *this, disk_,
                      [this] { reported_bytes_ = archive_.unwritten_bytes(); }};
};

TEST_F(LogArchiveFaultTest, AReadErrorDropsTheArchiveButNotTheMember) {
  AppendPage(1);
  Settle();
  disk_.FailNextScratchRead(Errc::kIo);
  EXPECT_EQ(Served(1), "");
  ExpectDroppedButUsable("a failed read");
}

TEST_F(LogArchiveFaultTest, EachMemberHasOneReadAtATime) {
  AppendPage(1);
  EXPECT_TRUE(Ask(1));
  EXPECT_TRUE(Ask(2, 3));
  EXPECT_EQ(Served(1), "122");
}

TEST_F(LogArchiveFaultTest, SlotsThatItLacksAreRefused) {
  AppendPage(3);
  EXPECT_EQ(Served(2), "refused");
  EXPECT_EQ(Served(5), "refused");
}

TEST_F(LogArchiveFaultTest, AFullDiskDropsTheArchiveWithoutARetry) {
  disk_.SetFull(true);
  AppendPage(1);
  AppendPage(3);
  cluster_.executor().RunFor(10ms);
  disk_.SetFull(false);
  ExpectDroppedButUsable("the disk is full");
}

TEST_F(LogArchiveFaultTest, EachWriteIsRetriedTenTimesWhileMemoryServesItsPages) {
  for (const std::uint64_t first : {1u, 3u}) {
    disk_.RefuseScratchWrites(10);
    AppendPage(first);
    cluster_.executor().RunFor(900ms);
    EXPECT_EQ(Served(first + 1), std::to_string(first + 1));
    EXPECT_GT(reported_bytes_, 0u);
    Settle();
    EXPECT_EQ(reported_bytes_, 0u);
  }
  EXPECT_EQ(Served(1), "12");
}

TEST_F(LogArchiveFaultTest, ALastingLackOfDescriptorsDropsTheArchive) {
  disk_.RefuseScratchWrites(11);
  AppendPage(1);
  ExpectDroppedButUsable("too many open files");
}

TEST_F(LogArchiveFaultTest, MemoryThatIsFreedBeforeARetryIsReported) {
  disk_.RefuseScratchWrites(1);
  AppendPage(1);
  cluster_.executor().RunFor(10ms);
  archive_.Abandon("some reason");
  ExpectDroppedButUsable("some reason");
}

TEST_F(LogArchiveFaultTest, AWriteOfDroppedPagesIsFollowedByTheNextOne) {
  node_.config_.log = nullptr;
  AppendPage(1);
  archive_.Abandon("not logged");
  AppendPage(5);
  Settle();
  EXPECT_EQ(reported_bytes_, 0u);
  EXPECT_EQ(Served(1), "refused");
  EXPECT_EQ(Served(5), "56");
}

TEST_F(LogArchiveFaultTest, AClosedReplicaDoesNotRetry) {
  disk_.RefuseScratchWrites(1);
  AppendPage(1);
  cluster_.executor().RunFor(10ms);
  context_.Close();
  const int jobs = node_.background_jobs;
  Settle();
  EXPECT_EQ(node_.background_jobs, jobs);
}

}  // namespace
}  // namespace decree::node
