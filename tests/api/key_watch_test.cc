#include "kv/routing/watch/key_watch.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>

#include "kv/api/shard_map.h"
#include "kv/base/random.h"
#include "tests/api/lone_watch.h"

namespace decree {
namespace {

struct Written {
  KeyEvent event;
  WallMs time_ms = 0;
};

// Shards that answer as their leaders do, each with a clock of its own.
class Writers {
 public:
  explicit Writers(std::uint32_t count) : logs_(count), times_(count, 1000), gone_(count) {}

  std::uint64_t Put(const std::string& key, const std::string& value = {}) {
    const ShardId shard = ShardOf(key, size());
    logs_[shard.value].push_back(
        {{KeyEventKind::kPut, key, value, ++version_}, times_[shard.value]});
    return version_;
  }
  void Pass(ShardId shard, WallMs ms) { times_[shard.value] += ms; }
  void Forget(ShardId shard) { gone_[shard.value] = version_; }

  WatchResult Answer(const LoneWatch::Poll& poll) const {
    const std::vector<Written>& log = logs_[poll.shard.value];
    const WatchRequest& request = poll.request;
    WatchResult result;
    result.after = version_;
    result.time_ms = times_[poll.shard.value];
    if (request.from == WatchFrom::kNow) return result;
    const bool by_time = request.from == WatchFrom::kTime;
    const std::uint64_t gone = gone_[poll.shard.value];
    std::uint64_t bytes = 0;
    for (const Written& each : log) {
      const bool due =
          by_time ? each.time_ms >= request.position : each.event.version > request.position;
      if (due && each.event.version <= gone) {
        result.events.clear();
        result.reset = true;
        return result;
      }
      if (!due || !each.event.key.starts_with(request.prefix)) continue;
      const std::uint64_t size = EventBytes(each.event.key.size(), each.event.value.size());
      if (bytes + size > request.max_bytes) {
        result.after = each.event.version - 1;
        result.time_ms = each.time_ms;
        if (result.events.empty()) result.next_bytes = size;
        return result;
      }
      bytes += size;
      result.events.push_back(each.event);
    }
    return result;
  }
  std::uint32_t size() const { return static_cast<std::uint32_t>(logs_.size()); }
  std::uint64_t version() const { return version_; }
  const std::vector<Written>& log(std::uint32_t shard) const { return logs_[shard]; }

 private:
  std::vector<std::vector<Written>> logs_;
  std::vector<WallMs> times_;
  std::vector<std::uint64_t> gone_;
  std::uint64_t version_ = 0;
};

// Asks and answers until nobody has anything new to say.
void Settle(LoneWatch& watch, const Writers& shards) {
  for (std::uint32_t i = 0; i < 2 * shards.size(); ++i) {
    const auto poll = watch.Next();
    if (!poll) return;
    ASSERT_TRUE(watch.Take(poll->shard, shards.Answer(*poll)));
  }
}

std::vector<WatchItem> TakeAll(LoneWatch& watch, const Writers& shards) {
  std::vector<WatchItem> items;
  for (bool more = true; more;) {
    Settle(watch, shards);
    more = false;
    while (auto item = watch.TakeItem()) {
      items.push_back(std::move(*item));
      more = true;
    }
  }
  return items;
}

TEST(KeyWatchTest, BeginsWhenEveryShardHasSaidWhere) {
  Writers shards(4);
  shards.Put("before");
  LoneWatch watch({""}, std::nullopt, 4);
  std::vector<LoneWatch::Poll> polls;
  while (auto poll = watch.Next()) polls.push_back(*poll);
  ASSERT_EQ(polls.size(), 4u);
  for (const LoneWatch::Poll& poll : polls) {
    EXPECT_FALSE(watch.started());
    EXPECT_EQ(poll.request.wait_ms, 0u);
    EXPECT_TRUE(watch.Take(poll.shard, shards.Answer(poll)));
    EXPECT_EQ(watch.Next().has_value(), watch.started()) << "one place each, before it begins";
    if (watch.started()) break;
  }
  EXPECT_TRUE(watch.started());
  EXPECT_EQ(watch.cursor(), 1000u);
}

TEST(KeyWatchTest, APrefixWithAWholeTagIsWatchedInOneShard) {
  const Writers shards(64);
  LoneWatch watch({"{t}/"}, std::nullopt, 64);
  const auto poll = watch.Next();
  EXPECT_EQ(poll->shard, ShardOf("{t}/any", 64));
  EXPECT_FALSE(watch.Next());
  ASSERT_TRUE(watch.Take(poll->shard, shards.Answer(*poll)));
  EXPECT_TRUE(watch.started());
}

TEST(KeyWatchTest, AsksForNothingWhileMuchWaitsToBeTaken) {
  const Writers shards(1);
  LoneWatch watch({""}, std::nullopt, 1);
  ASSERT_TRUE(watch.Take(ShardId{0}, shards.Answer(*watch.Next())));
  ASSERT_TRUE(watch.Next());
  WatchResult result;
  result.events = {{KeyEventKind::kPut, "k", std::string(kWatchPollBytes, 'v'), 3}};
  result.after = 3;
  ASSERT_TRUE(watch.Take(ShardId{0}, result));
  EXPECT_FALSE(watch.Next());
  EXPECT_EQ(watch.TakeItem()->kind, WatchItemKind::kPut);
  EXPECT_FALSE(watch.TakeItem());
  EXPECT_TRUE(watch.Next());
}

// The one that is larger than an answer is asked for alone, one at a time.
TEST(KeyWatchTest, LargeValuesComeOneAfterTheOther) {
  Writers shards(8);
  LoneWatch watch({""}, std::nullopt, 8);
  for (int i = 0; i < 8; ++i) {
    const auto poll = watch.Next();
    ASSERT_TRUE(watch.Take(poll->shard, shards.Answer(*poll)));
  }
  const std::string large(kMaxValueBytes, 'v');
  for (int i = 0; i < 30; ++i) shards.Put("k" + std::to_string(i), large);
  std::deque<LoneWatch::Poll> under_way;
  std::size_t taken = 0;
  for (int turn = 0; turn < 1000 && taken < 30; ++turn) {
    while (auto poll = watch.Next()) under_way.push_back(*poll);
    const auto is_large = [](const LoneWatch::Poll& poll) {
      return poll.request.max_bytes > kMaxValueBytes;
    };
    EXPECT_LE(std::count_if(under_way.begin(), under_way.end(), is_large), 1);
    const LoneWatch::Poll poll = under_way.front();
    under_way.pop_front();
    ASSERT_TRUE(watch.Take(poll.shard, shards.Answer(poll)));
    while (watch.TakeItem()) ++taken;
  }
  EXPECT_EQ(taken, 30u);
}

TEST(KeyWatchTest, ManyShardsTakeTurns) {
  constexpr std::uint32_t kShards = 4 * kWatchPollsAtOnce;
  Writers shards(kShards);
  LoneWatch watch({""}, std::nullopt, kShards);
  std::set<ShardId> asked;
  std::deque<LoneWatch::Poll> under_way;
  while (asked.size() < kShards || !watch.started()) {
    while (auto poll = watch.Next()) under_way.push_back(*poll);
    ASSERT_LE(under_way.size(), kWatchPollsAtOnce);
    const LoneWatch::Poll poll = under_way.front();
    under_way.pop_front();
    if (watch.started()) asked.insert(poll.shard);
    ASSERT_TRUE(watch.Take(poll.shard, shards.Answer(poll)));
  }
}

TEST(KeyWatchTest, WhatIsGoneIsToldOnceForAllShards) {
  Writers shards(4);
  for (int i = 0; i < 40; ++i) shards.Put("k" + std::to_string(i));
  for (std::uint32_t i = 0; i < 3; ++i) shards.Forget(ShardId{i});
  LoneWatch watch({""}, 2, 4);
  const auto items = TakeAll(watch, shards);
  ASSERT_EQ(items.size(), 1u) << "what came before it is read anew anyway";
  EXPECT_EQ(items[0].kind, WatchItemKind::kReset);
  EXPECT_EQ(watch.taken, 1000u) << "whoever resumes from it is not reset again";
  shards.Put("new");
  EXPECT_EQ(TakeAll(watch, shards).size(), 1u);
}

TEST(KeyWatchTest, ACursorFromTheFutureIsNow) {
  Writers shards(2);
  LoneWatch watch({""}, 999'999'999, 2);
  Settle(watch, shards);
  EXPECT_EQ(watch.cursor(), 1000u);
}

TEST(KeyWatchTest, AShardThatGoesBackIsAnError) {
  Writers shards(1);
  shards.Put("a");
  LoneWatch watch({""}, std::nullopt, 1);
  ASSERT_TRUE(watch.Take(ShardId{0}, shards.Answer(*watch.Next())));
  watch.Next();
  EXPECT_EQ(watch.Take(ShardId{0}, WatchResult{}).error(), Errc::kCorruption);
}

// Whoever goes away at any moment, and comes back with the cursor he had then, misses nothing; and
// what comes for the first time comes in the order of its shard.
TEST(KeyWatchTest, NothingIsMissedOverAnyNumberOfResumes) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    Random random(seed);
    Writers shards(1u << random.Below(4));
    std::optional<LoneWatch> watch(std::in_place, WatchScope{}, std::nullopt, shards.size());
    Settle(*watch, shards);
    ASSERT_TRUE(watch->started());
    const std::uint64_t start = shards.version();
    std::map<std::uint32_t, std::uint64_t> done;  // by shard, the highest version that came
    std::set<std::uint64_t> seen;
    std::vector<LoneWatch::Poll> under_way;
    const auto take = [&](std::size_t most) {
      for (; most > 0; --most) {
        const auto item = watch->TakeItem();
        if (!item) return;
        ASSERT_EQ(item->kind, WatchItemKind::kPut);
        if (!seen.insert(item->version).second) continue;
        std::uint64_t& last = done[ShardOf(item->key, shards.size()).value];
        ASSERT_GT(item->version, last) << "seed " << seed;
        last = item->version;
      }
    };
    for (int step = 0; step < 400; ++step) {
      const std::uint64_t kind = random.Below(100);
      if (kind < 40) {
        shards.Put("k" + std::to_string(random.Below(50)), std::string(random.Below(9'000), 'v'));
      } else if (kind < 50) {
        shards.Pass(ShardId{static_cast<std::uint32_t>(random.Below(shards.size()))},
                    random.Below(30));
      } else if (kind < 75) {
        while (auto poll = watch->Next()) under_way.push_back(*poll);
        if (under_way.empty()) continue;
        std::swap(under_way[random.Below(under_way.size())], under_way.back());
        const LoneWatch::Poll poll = under_way.back();
        under_way.pop_back();
        if (random.Chance(0.2)) {
          watch->Missed(poll.shard);
        } else {
          ASSERT_TRUE(watch->Take(poll.shard, shards.Answer(poll)));
        }
      } else if (kind < 97) {
        take(random.Below(5));
      } else if (watch->started()) {
        const WallMs cursor = watch->cursor();
        watch.emplace(WatchScope{}, cursor, shards.size());
        under_way.clear();
      }
    }
    while (!under_way.empty()) {
      watch->Missed(under_way.back().shard);
      under_way.pop_back();
    }
    for (int round = 0; round < 1000 && seen.size() < shards.version() - start; ++round) {
      Settle(*watch, shards);
      take(1000);
    }
    EXPECT_EQ(seen.size(), shards.version() - start) << "seed " << seed;
  }
}

TEST(KeyWatchTest, AKeyIsFollowedIntoOnlyItsHalf) {
  LoneWatch watch({"lock", WatchScope::Kind::kKey}, std::nullopt, 1);
  ASSERT_TRUE(watch.Next());
  for (std::uint32_t id = 0; id < 16; ++id) watch.ranges.Learn({{id}, 4});
  watch->FollowSplits();
  EXPECT_EQ(watch.Next()->shard, watch.ranges.Locate("lock"));
  EXPECT_FALSE(watch.Next());
}

// It has read up to version 10 itself, and has then subscribed as the second.
class JoiningWatchTest : public testing::Test {
 protected:
  JoiningWatchTest() {
    EXPECT_TRUE(watch_.Take(watch_.Next()->shard, {.after = 10}));
    watch_->Subscribe(2);
  }
  // Returns the versions that the watch got.
  std::string Feed(Generation generation, const std::vector<std::uint64_t>& versions) {
    watch_->TakeJoining();
    for (const std::uint64_t version : versions) {
      watch_->OnFeedEvent({}, generation, watch_.items.Make({.key = "k", .version = version}));
    }
    watch_.feeds.Set({}, {versions.back()});
    watch_->OnFeedMoved({}, generation, {});
    std::string got;
    while (const auto item = watch_.TakeItem()) got += std::to_string(item->version) + " ";
    return got;
  }
  std::uint64_t ReadsAfter() { return watch_.Next().value_or(LoneWatch::Poll{}).request.position; }
  LoneWatch watch_{{""}, std::nullopt, 1};
};

TEST_F(JoiningWatchTest, SkipsWhatItHasAndThenReadsNoMore) {
  EXPECT_EQ(Feed(2, {9}), "");
  EXPECT_EQ(Feed(2, {10, 11}), "11 ");
  EXPECT_EQ(Feed(2, {12}), "12 ");
  EXPECT_FALSE(watch_.Next());
}

TEST_F(JoiningWatchTest, ReadsItselfWhatAPollWithoutItsPrefixHasPassed) {
  EXPECT_EQ(Feed(1, {12}), "");
  EXPECT_EQ(ReadsAfter(), 10u);
}

TEST_F(JoiningWatchTest, DoesNotJoinAFeedThatIsAhead) {
  watch_.feeds.Set({}, {11});
  EXPECT_EQ(Feed(2, {12}), "");
  EXPECT_EQ(ReadsAfter(), 10u);
}

TEST(ItemPoolTest, CountsAnEqualLargeItemOnceWhileItIsHeld) {
  ItemPool pool;
  std::vector<WatchItemPtr> held;
  const std::string value(kMaxValueBytes, 'v');
  for (int i = 0; i < 65; ++i) held.push_back(pool.Make({.key = "k", .value = value}));
  EXPECT_FALSE(pool.over_budget());
  for (std::uint64_t i = 0; i < 65; ++i) held[i] = pool.Make({.value = value, .version = i});
  EXPECT_TRUE(pool.over_budget());
  held.clear();
  EXPECT_FALSE(pool.over_budget());
}

TEST(KeyWatchBudgetTest, ReadsGrowButOnlyAPartIsTakenOnceMemoryIsShort) {
  Writers shard(1);
  LoneWatch watch({}, std::nullopt, 1);
  ASSERT_TRUE(watch.Take({}, shard.Answer(watch.Next().value())));
  for (int i = 0; i < 100; ++i) shard.Put("k", std::string(1000, 'v'));
  watch->TakeJoining();
  const WatchResult result = shard.Answer({{}, watch->NextRead().value().request});
  ASSERT_EQ(result.events.size(), 100U);
  const WatchItemPtr of_others = watch.items.Make({.value = std::string(65U << 20, 'v')});
  ASSERT_TRUE(watch.Take({}, result));
  EXPECT_EQ(watch->TakePage().entries.size(), 16U);
  EXPECT_EQ(watch.Next().value().request.position, 16U);
}

}  // namespace
}  // namespace decree
