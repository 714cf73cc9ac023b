#include "server/node/group/log_replay.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace decree::node {
namespace {

constexpr ReplicaId kReplayer{1};

consensus::Recovered LogWithVotes(std::initializer_list<std::uint64_t> slots, Slot watermark) {
  consensus::Recovered log{.watermark = watermark, .trimmed = Slot{2}};
  log.config.epoch = Epoch{1};
  log.config.voters = {{kReplayer, NodeId{1}}};
  for (const std::uint64_t slot : slots)
    log.votes.push_back({Slot{slot}, {Epoch{1}, 1, kReplayer}, {}});
  return log;
}

TEST(LogReplayTest, ItStartsAboveTheLastGapBelowTheWatermark) {
  EXPECT_EQ(LowestReplayStart(LogWithVotes({3, 4, 5, 7}, Slot{5})), Slot{2});
  consensus::Recovered log = LogWithVotes({3, 5}, Slot{5});
  EXPECT_EQ(LowestReplayStart(log), Slot{4});
  log.chosen.push_back({Slot{4}, {}});
  EXPECT_EQ(LowestReplayStart(log), Slot{2});
  EXPECT_EQ(LowestReplayStart(LogWithVotes({3, 4}, Slot{5})), Slot{5});
  EXPECT_EQ(LowestReplayStart(LogWithVotes({3}, Slot{1})), Slot{2});
}

TEST(LogReplayTest, OnlyASoleVoterTrustsVotesAboveTheWatermark) {
  consensus::Recovered log = LogWithVotes({3, 4, 5}, Slot{4});
  log.applied = Slot{5};
  EXPECT_FALSE(RowsPassLog(kReplayer, log));
  EXPECT_TRUE(RowsPassLog(ReplicaId{2}, log));
  log.config.epoch = Epoch{2};
  EXPECT_TRUE(RowsPassLog(kReplayer, log));
  log.applied = Slot{4};
  EXPECT_FALSE(RowsPassLog(kReplayer, log));
}

}  // namespace
}  // namespace decree::node
