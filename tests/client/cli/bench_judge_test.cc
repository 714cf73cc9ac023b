#include "bench/cluster/load/bench_judge.h"

#include <gtest/gtest.h>

namespace decree::cli {
namespace {

constexpr std::size_t kBytes = 100;

class VersionJudgeTest : public testing::Test {
 protected:
  void Read(const std::string& key, std::uint64_t floor, std::uint64_t version,
            std::uint64_t number) {
    judge_.Read(key, floor, version, VersionJudge::ValueOf(key, number, kBytes));
  }
  std::uint64_t Written(const std::string& key, std::uint64_t version) {
    const std::uint64_t number = judge_.BeginWrite(key);
    judge_.Wrote(number, version);
    return number;
  }
  std::uint64_t Violations() {
    judge_.Close();
    return judge_.violations();
  }

  VersionJudge judge_{kBytes};
};

TEST_F(VersionJudgeTest, AnOrderByVersionsThatFitsTheTimesIsLinearizable) {
  judge_.FoundNothing("k", judge_.BeginRead("k"));
  const std::uint64_t first = Written("k", 5);
  const std::uint64_t floor = judge_.BeginRead("k");
  EXPECT_EQ(floor, 5u);
  const std::uint64_t lost = judge_.BeginWrite("k");  // its answer never comes
  Read("k", floor, 5, first);
  const std::uint64_t last = Written("k", 9);
  Read("k", floor, 7, lost);  // began before version 9 was known
  Read("k", judge_.BeginRead("k"), 9, last);
  judge_.Refused(judge_.BeginWrite("k"));
  Written("other", 5);
  EXPECT_EQ(judge_.unresolved(), 0u);
  judge_.BeginWrite("k");
  EXPECT_EQ(judge_.unresolved(), 1u);
  EXPECT_EQ(Violations(), 0u);
  EXPECT_EQ(judge_.judged(), 8u);
}

TEST_F(VersionJudgeTest, NothingComesBeforeWhatHadEndedWhenItBegan) {
  const std::uint64_t first = Written("k", 5);
  Written("k", 8);
  Read("k", judge_.BeginRead("k"), 5, first);
  EXPECT_EQ(judge_.violations(), 1u) << "a stale read";
  Written("k", 7);
  EXPECT_EQ(judge_.violations(), 2u) << "a write into the past";
  judge_.FoundNothing("k", judge_.BeginRead("k"));
  EXPECT_EQ(judge_.violations(), 3u) << "a lost write";
  const std::uint64_t lost = judge_.BeginWrite("k");
  Read("k", 0, 6, lost);
  EXPECT_EQ(judge_.violations(), 4u) << "a write of unknown outcome into the past";
  EXPECT_EQ(judge_.complaints().size(), 4u);
}

TEST_F(VersionJudgeTest, AReadTellsWhatWasWrittenThere) {
  const std::uint64_t mine = Written("k", 5);
  Read("k", 0, 6, std::uint64_t{1} << 40);
  EXPECT_EQ(judge_.violations(), 1u) << "a write that had not begun";
  const std::uint64_t other = Written("other", 5);
  judge_.Read("k", 0, 5, VersionJudge::ValueOf("other", other, kBytes));
  EXPECT_EQ(judge_.violations(), 2u) << "the value of another key";
  Read("k", 0, 5, other);
  EXPECT_EQ(judge_.violations(), 3u) << "the number of a write of another key";
  std::string harmed = VersionJudge::ValueOf("k", mine, kBytes);
  harmed.back() = static_cast<char>(harmed.back() ^ 1);
  judge_.Read("k", 0, 5, harmed);
  EXPECT_EQ(judge_.violations(), 4u) << "a bit has changed";
  judge_.Read("k", 0, 5, VersionJudge::ValueOf("k", mine, kBytes - 1));
  EXPECT_EQ(judge_.violations(), 5u) << "its end is gone";
}

TEST_F(VersionJudgeTest, AWriteHasOneVersionAndAVersionOneWrite) {
  const std::uint64_t first = Written("k", 5);
  Read("k", 0, 6, first);
  EXPECT_EQ(judge_.violations(), 1u) << "read at another version than it was acknowledged with";
  const std::uint64_t one = judge_.BeginWrite("j");
  const std::uint64_t two = judge_.BeginWrite("j");
  judge_.Wrote(one, 7);
  judge_.Wrote(two, 7);
  EXPECT_EQ(judge_.violations(), 1u);
  EXPECT_EQ(Violations(), 2u) << "a version given out twice";
}

TEST_F(VersionJudgeTest, WhatWasRefusedIsNeverRead) {
  const std::uint64_t first = judge_.BeginWrite("k");
  judge_.Refused(first);
  Read("k", 0, 5, first);
  EXPECT_EQ(judge_.violations(), 1u) << "refused, then read";
  const std::uint64_t second = judge_.BeginWrite("k");
  Read("k", 0, 6, second);
  judge_.Refused(second);
  EXPECT_EQ(judge_.violations(), 2u) << "read, then refused";
}

}  // namespace
}  // namespace decree::cli
