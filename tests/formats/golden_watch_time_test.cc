// What format level 5 adds for watch time.
#include <gtest/gtest.h>

#include "kv/api/subscription.h"
#include "kv/state/history.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenWatchTimeTest, StampsLeasesAndTimesAreWrittenAsRecorded) {
  GoldenFile file("watch_time.txt", kFifthRelease);
  const auto expect = [&file](const std::string& name, const std::string& now) {
    EXPECT_EQ(file.Bytes(name, now), now) << name << kAdvice;
  };
  expect("payload", EncodePayload({.hashed = true, .level_5 = true, .watch = {7, 8}}, {3, {}}));
  file.Says("HistoryFacts", store::HistoryFacts{1, 2, 3, 4, 5, 6, {{7, 8, 9, 10}}});
  expect("WatchRequest", Encode(WatchRequest{.with_expiries = {true}, .with_times = {true}}));
  expect("WatchResult", Encode(WatchResult{.expiries = {{4, true}}, .times = {{5, {6}}}}));
  const SubscribeRequest request{.with_times = {true}, .advances = {{ShardId{3}, 40}}};
  expect("SubscribeRequest", Encode(request));
}

}  // namespace
}  // namespace decree::formats
