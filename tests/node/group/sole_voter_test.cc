#include "server/node/group/sole_voter.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace decree::node {
namespace {

constexpr ReplicaId kSoleVoter{1};

consensus::Recovered FiveSoleVotes() {
  consensus::Recovered log;
  log.config.epoch = Epoch{1};
  log.config.voters = {{kSoleVoter, NodeId{1}}};
  log.watermark = Slot{1};
  for (std::uint64_t slot = 1; slot <= 5; ++slot) {
    log.votes.push_back({Slot{slot}, {Epoch{1}, slot, kSoleVoter}, {}});
  }
  return log;
}

TEST(SoleVoterTest, OnlyTheVotesOfASoleVoterAreChosen) {
  consensus::Recovered log = FiveSoleVotes();
  EXPECT_EQ(WatermarkWithSoleVotes(kSoleVoter, log), Slot{5});
  EXPECT_EQ(WatermarkWithSoleVotes(ReplicaId{2}, log), Slot{1});
  log.config.voters.push_back({ReplicaId{2}, NodeId{2}});
  EXPECT_EQ(WatermarkWithSoleVotes(kSoleVoter, log), Slot{1});
}

TEST(SoleVoterTest, StopsAtAGapThatTheRowsDoNotCover) {
  consensus::Recovered log = FiveSoleVotes();
  log.votes.erase(log.votes.begin() + 2);
  EXPECT_EQ(WatermarkWithSoleVotes(kSoleVoter, log), Slot{2});
  log.applied = Slot{3};
  EXPECT_EQ(WatermarkWithSoleVotes(kSoleVoter, log), Slot{5});
}

TEST(SoleVoterTest, StopsAtTheEndOfTheEpoch) {
  consensus::Recovered log = FiveSoleVotes();
  log.votes[2].decree.kind = consensus::DecreeKind::kSeal;
  log.votes[3].ballot.epoch = log.votes[4].ballot.epoch = Epoch{2};
  EXPECT_EQ(WatermarkWithSoleVotes(kSoleVoter, log), Slot{2});
  log.watermark = Slot{3};
  EXPECT_EQ(WatermarkWithSoleVotes(kSoleVoter, log), Slot{3});
}

}  // namespace
}  // namespace decree::node
