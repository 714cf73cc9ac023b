#include "kv/routing/watch/initial_values.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/api/lone_watch.h"

namespace decree {
namespace {

constexpr WallMs kShardTime = 5000;

// A watch of one shard, whose answers the test supplies.
class InitialValuesTest : public testing::Test {
 protected:
  void Begin(WatchScope scope, std::optional<WallMs> cursor = std::nullopt) {
    watch_ = std::make_unique<LoneWatch>(std::move(scope), cursor, 1);
  }
  WatchRequest Answer(WatchResult result) {
    const LoneWatch::Poll poll = watch_->Next().value_or(LoneWatch::Poll{{kMaxShards}, {}});
    EXPECT_EQ(poll.shard, ShardId{0});
    result.time_ms = kShardTime;
    EXPECT_TRUE(watch_->Take(ShardId{0}, result));
    return poll.request;
  }
  KeyRange Scan(std::vector<ScanRow> rows, bool complete) {
    const Operation scan = (*watch_)->NextValues().value_or(Operation{});
    EXPECT_TRUE(scan.range);
    EXPECT_FALSE(watch_->Next()) << "events follow the values";
    (*watch_)->OnValues({.scan = {std::move(rows), complete}});
    return scan.range ? *scan.range : KeyRange{};
  }
  // Each item, with a * if a watch can resume after it.
  std::string Items() {
    std::string text;
    while (const auto item = watch_->TakeItem()) {
      const char* const names[] = {"+", "-", "reset", "synced"};
      text += names[static_cast<int>(item->kind)] + item->key + item->value;
      text += watch_->taken == kExpiredCursor ? " " : "* ";
    }
    return text;
  }
  static WatchResult At(std::uint64_t after, std::vector<KeyEvent> events = {}) {
    return {std::move(events), after};
  }
  static KeyEvent PutOf(const std::string& key, std::uint64_t version) {
    return {KeyEventKind::kPut, key, std::to_string(version), version};
  }
  // An event's time is its version.
  void AnswerWithTimes(std::uint64_t after, WallMs closed_ms, std::vector<KeyEvent> events = {}) {
    WatchResult result{.events = std::move(events), .after = after, .time_ms = closed_ms};
    result.times->latest_ms = after;
    for (const KeyEvent& event : result.events) result.times->of_events.push_back(event.version);
    ASSERT_TRUE(watch_->Next());
    ASSERT_TRUE(watch_->Take(ShardId{0}, result));
    (*watch_)->TrySync(false);
  }

  std::unique_ptr<LoneWatch> watch_;
};

TEST_F(InitialValuesTest, ComeInPagesAndOnlySyncedHasACursor) {
  Begin({.text = "", .initial = true});
  Answer(At(10));
  EXPECT_EQ(watch_->cursor(), kExpiredCursor);
  EXPECT_EQ(Scan({{"a", "3", 3}}, false).consistency, Consistency::kPerShard);
  EXPECT_EQ(Items(), "+a3 ");
  EXPECT_EQ(watch_->cursor(), kExpiredCursor);
  EXPECT_EQ(Scan({{"b", "4", 4}}, true).after, "a");
  EXPECT_EQ(Items(), "+b4 synced* ");
  EXPECT_EQ(watch_->cursor(), kShardTime);
  EXPECT_EQ(Answer(At(10)).position, 10U);
}

TEST_F(InitialValuesTest, TheLastPageBecomesTheStateAtTheCursorOfSynced) {
  Begin({.text = "", .initial = true});
  AnswerWithTimes(10, 10);
  Scan({{"a", "3", 3}, {"b", "4", 4}, {"c", "14", 14}}, true);
  EXPECT_EQ(Items(), "");
  const KeyEvent deleted{KeyEventKind::kDelete, "b", "", 12};
  AnswerWithTimes(14, 14, {PutOf("a", 11), deleted, PutOf("c", 13), PutOf("c", 14)});
  EXPECT_EQ(Items(), "");
  EXPECT_EQ((*watch_)->WantedTime(), 15U);
  AnswerWithTimes(16, 16, {PutOf("a", 16)});
  EXPECT_EQ(Items(), "+a11 +c14 synced* +a16* ");
}

TEST_F(InitialValuesTest, SyncedHasNoCursorIfAnEarlierPageHasChanged) {
  Begin({.text = "", .initial = true});
  AnswerWithTimes(10, 11);
  Scan({{"a", "3", 3}}, false);
  EXPECT_EQ(Items(), "+a3 ");
  Scan({{"b", "13", 13}}, true);
  AnswerWithTimes(13, 14, {PutOf("a", 11), PutOf("b", 12), PutOf("b", 13)});
  EXPECT_EQ(Items(), "+b13 synced +a11* ");
}

TEST_F(InitialValuesTest, AShardThatLagsDelaysTheCursorButNotTheValues) {
  Begin({.text = "", .initial = true});
  AnswerWithTimes(10, 10);
  Scan({{"a", "10", 10}}, true);
  (*watch_)->TrySync(true);
  EXPECT_EQ(Items(), "+a10 synced ");
  AnswerWithTimes(10, 11);
  EXPECT_EQ(watch_->cursor(), 11U);
}

TEST_F(InitialValuesTest, NoEventIsOlderThanTheScannedValue) {
  Begin({.text = "", .initial = true});
  Answer(At(10));
  Scan({{"a", "12", 12}, {"b", "4", 4}}, true);
  EXPECT_EQ(Items(), "+a12 +b4 synced* ");
  Answer(At(14, {PutOf("a", 11), PutOf("a", 12), PutOf("b", 13), PutOf("a", 14)}));
  EXPECT_EQ(Items(), "+b13* +a14* ");
}

TEST_F(InitialValuesTest, AResumeHasNoneUntilAReset) {
  Begin({.text = "", .initial = true}, 4000);
  Answer(At(11, {PutOf("a", 11)}));
  EXPECT_EQ(Items(), "+a11* ");
  Answer({.events = {}, .after = 20, .reset = true});
  EXPECT_EQ(Items(), "");
  EXPECT_EQ(Answer(At(21)).from, WatchFrom::kNow);
  EXPECT_EQ(Items(), "reset ");
  Scan({{"a", "15", 15}}, true);
  EXPECT_EQ(Items(), "+a15 synced* ");
}

TEST_F(InitialValuesTest, AResumeFromWithinThemStartsOver) {
  Begin({.text = "", .initial = true}, kExpiredCursor);
  EXPECT_EQ(Answer(At(10)).from, WatchFrom::kNow);
  EXPECT_EQ(Items(), "reset ");
  Scan({}, true);
  EXPECT_EQ(Items(), "synced* ");
}

TEST_F(InitialValuesTest, AKeyIsNotAPrefix) {
  Begin({"a", WatchScope::Kind::kKey, true});
  Answer(At(10));
  EXPECT_EQ((*watch_)->NextValues().value_or(Operation{}).key, "a") << "a get needs no other shard";
  (*watch_)->OnValues({Errc::kNotFound});
  EXPECT_EQ(Items(), "synced* ");
  Answer(At(12, {PutOf("a", 11), PutOf("ab", 12)}));
  EXPECT_EQ(Items(), "+a11* ");
}

TEST_F(InitialValuesTest, TooManyWritesDuringTheScanStartItOver) {
  Begin({.text = "", .initial = true});
  Answer(At(10));
  std::vector<ScanRow> rows(17'000);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    rows[i] = {std::to_string(i) + std::string(1000, 'k'), "", 11 + i};
  }
  Scan(std::move(rows), true);
  Answer(At(20'000));
  EXPECT_EQ(Items(), "reset ");
}

}  // namespace
}  // namespace decree
