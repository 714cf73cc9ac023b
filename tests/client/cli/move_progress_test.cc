#include "client/cli/commands/move_progress.h"

#include <gtest/gtest.h>

namespace decree::cli {
namespace {

constexpr double kOneMib = 1 << 20;

TEST(MoveProgressTest, TheEtaFollowsTheObservedRate) {
  MoveProgress progress;
  progress.Observe({.moves = 10, .bytes = 90 * kOneMib}, 0);
  EXPECT_EQ(progress.Line(), "[..........] 0 %, 10 moves and 90.0 MiB left, ETA unknown");
  progress.Observe({.moves = 10, .active = 2, .bytes = 90 * kOneMib, .bytes_per_s = kOneMib}, 5);
  EXPECT_EQ(progress.Json().at("eta_s"), 90) << "from the copy rate, before there is progress";
  progress.Observe({.moves = 6, .active = 2, .bytes = 54 * kOneMib}, 25);
  EXPECT_EQ(progress.Line(), "[####......] 40 %, 6 moves and 54.0 MiB left, ETA 30 s");
  progress.Observe({.moves = 6, .active = 2, .paused = 2, .bytes = 54 * kOneMib}, 26);
  EXPECT_TRUE(progress.Line().ends_with("2 paused, ETA unknown")) << progress.Line();
  progress.Observe({}, 60);
  EXPECT_EQ(progress.Line(), "[##########] 100 %, no moves left");
}

TEST(MoveProgressTest, PlannedMovesCountUnlessTheyAreSwitchedOff) {
  const admin::Moves active{{{.bytes_total = 10, .bytes_done = 4}}};
  admin::Plan plan{.more = 3, .bytes = 1300};
  plan.moves = {{.shard = {1}, .from = 1, .to = 2, .bytes = 100},
                {.shard = {2}, .from = 1, .to = 2, .bytes = 200}};
  EXPECT_EQ(RemainingInCluster(active, &plan).moves, 6);
  EXPECT_EQ(RemainingInCluster(active, &plan).bytes, 1306);
  plan.rejected = {{{1}, 1, 2, "in_flight_limit"}, {{2}, 1, 2, "switched_off"}};
  EXPECT_EQ(RemainingInCluster(active, &plan).moves, 2);
  EXPECT_EQ(RemainingInCluster(active, &plan).bytes, 106);
  EXPECT_EQ(RemainingInCluster(active, nullptr).moves, 1);
}

TEST(MoveProgressTest, ADrainEndsOnlyWhenTheNodeIsDrained) {
  const admin::Moves active{{{.from = 2, .bytes_done = 30}, {.from = 1, .bytes_done = 5}}};
  const auto on = [&active](const char* node) {
    return RemainingOnNode(active, *ParseJson<admin::Node>(node));
  };
  EXPECT_EQ(on(R"({"id":2,"state":"draining","replicas":4,"bytes":100})").moves, 4);
  EXPECT_EQ(on(R"({"id":2,"state":"draining","replicas":4,"bytes":100})").bytes, 70);
  EXPECT_EQ(on(R"({"id":3,"state":"dead","replicas":0})").moves, 1);
  EXPECT_EQ(on(R"({"id":3,"state":"drained"})").moves, 0);
}

}  // namespace
}  // namespace decree::cli
