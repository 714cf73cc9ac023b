// What format level 5 stores and reports about space, health and the use of disks.
#include "kv/upgrade/old_levels.h"
#include "server/node/placement/report_changes.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenDiskUseTest, CommandsRowsAndReportsStayTheSame) {
  GoldenFile file("disk_use.txt", kFifthRelease);
  const auto expect = [&](const std::string& name, const std::string& bytes) {
    EXPECT_EQ(file.Bytes(name, bytes), bytes) << name << kAdvice;
  };
  const rebalance::PlacementChange mark =
      rebalance::ChangeLevel5Settings{80, {{.repair = false}}, false};
  const rebalance::PlacementChange drain =
      rebalance::SetDiskUse{NodeId{1}, 1, rebalance::DiskUse::kDraining};
  expect("ChangeLevel5Settings", Encode(mark));
  expect("SetDiskUse", Encode(drain));

  rebalance::PlacementState state;
  const rebalance::NodeRecord founder{.disks = {{Incarnation{7}}, {Incarnation{8}}}};
  state.Apply(Slot{1}, 1, {{}, rebalance::Founding{{1}, 1, 1, kFormatLevel5, {founder}}});
  for (const auto& change : {mark, drain}) state.Apply(Slot{2}, 1, {{}, change});
  std::vector<std::pair<std::string, std::string>> rows;
  for (const auto& [key, value] : state.TakeChangedRows()) {
    expect("Row" + std::to_string(rows.size()), key + *value);
    rows.emplace_back(key, *value);
  }
  const auto opened = rebalance::PlacementState::FromRows(rows).value();
  EXPECT_EQ(opened.settings().disk_high_percent, 80U);
  EXPECT_FALSE(opened.settings().follower_reads);
  EXPECT_TRUE(opened.IsDraining({.node = {1}, .disk = {8}}));

  node::ReportChanges changes;
  changes.report.vitals = {
      {{rebalance::LatencyKind::kRead, 900}}, {40, 50}, {{Incarnation{7}, {512, 3}}}};
  changes.report.replicas.emplace_back().vitals = {1000, 20, true, Errc::kNoSpace, 250, 9, 8};
  const std::string bytes = Encode(ToWire(changes, kFormatLevel5));
  expect("Report", bytes);
  const node::NodeReport received = FromWire(Decode<node::WireReport>(bytes).value()).report;
  EXPECT_TRUE(received.vitals == changes.report.vitals &&
              received.replicas == changes.report.replicas);
}

TEST(GoldenReportTest, HealthTravels) {
  node::ReportChanges changes;
  changes.report.health = {{NodeId{2}, NodeId{300}},
                           {NodeId{4}},
                           {{Incarnation{5}, rebalance::LatencyKind::kRead, 2500}},
                           {{{ShardId{6}, ReplicaId{7}}, Incarnation{8}, Errc::kNoSpace}},
                           90,
                           true};
  GoldenFile file("reports.txt", kSixthRelease);
  const std::string bytes = file.Bytes("Report", Encode(ToWire(changes, kFormatLevel6)));
  EXPECT_EQ(FromWire(Decode<node::WireReport>(bytes).value()).report.health, changes.report.health)
      << kAdvice;
}

TEST(GoldenPlannerTest, Level6AddsProfilesAndTheMonitorsHistory) {
  using namespace rebalance;
  node::ReportChanges changes;
  changes.report.profile = {true, 350, true};
  const MonitorHistory history{{{NodeId{2}, 400}},
                               {{NodeId{3}, {{900, 30'000}, true, 2, SlowCause::kStall}}},
                               {{Incarnation{4}, {901, 60'000}}},
                               {{{NodeId{1}, NodeId{2}}, {902, 30'000}}}};
  const GoldenFile::Lines lines{{"Report", Encode(ToWire(changes, kFormatLevel6))},
                                {"MonitorHistory", Encode(PlacementChange(history))}};
  EXPECT_EQ(GoldenFile("planner.txt", kSixthRelease).All(lines), lines) << kUpgradeAdvice;
  EXPECT_EQ(FromWire(Decode<node::WireReport>(lines[0].second).value()).report.profile,
            changes.report.profile);
}

}  // namespace
}  // namespace decree::formats
