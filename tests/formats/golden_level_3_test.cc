// What format level 3 adds to logs, calls and rows, byte for byte.
#include <gtest/gtest.h>

#include "consensus/split.h"
#include "kv/api/backup.h"
#include "kv/api/payload.h"
#include "kv/api/split.h"
#include "kv/api/transaction.h"
#include "kv/engine/row_cut.h"
#include "kv/state/apply_hash.h"
#include "kv/state/kv_rows.h"
#include "rebalance/placement/placement.h"
#include "server/node/common/node_rpc.h"
#include "tests/formats/golden_file.h"
#include "tests/store/machine_fixture.h"

namespace decree::formats {
namespace {

void ExpectRecorded(GoldenFile& file, const std::string& name, const std::string& now) {
  EXPECT_EQ(file.Bytes(name, now), now) << name << kAdvice;
}

TEST(GoldenLevel3Test, TheSameCommandsGiveTheSameApplyHash) {
  GoldenFile file("apply_hash.txt", kThirdRelease);
  Command mark = store::MarkCommand();
  mark.value = kHashMark;
  const CommandBatch batch{
      3, {store::PutCommand("k", "v"), store::DeleteCommand("k"), std::move(mark)}};
  const std::string payload = EncodePayload({.purge_limit = 9, .hashed = true}, batch);
  ExpectRecorded(file, "payload", payload);
  consensus::ChosenDecree chosen = store::BatchDecree(Slot{1}, 0, {});
  chosen.decree.payload = std::make_shared<const std::string>(payload);
  store::MachineOnDisk replica;
  ASSERT_TRUE(replica.machine().Apply({chosen}));
  ExpectRecorded(file, "mhash", replica.engine().Get("mhash").value().value_or(""));
  ExpectRecorded(file, "answer", store::HashForMark(chosen.decree, replica.facts()).value_or(""));
}

TEST(GoldenLevel3Test, CallsCarryValueLimitsAndCuts) {
  GoldenFile file("calls.txt", kThirdRelease);
  ExpectRecorded(file, "Prepare",
                 Encode(txn::Prepare{.positions = {1, 2}, .keep_ms = 3, .value_limits = {4, 500}}));
  ExpectRecorded(file, "ReadBatch", Encode(txn::ReadBatch{.positions = {1}, .value_limits = {6}}));
  ExpectRecorded(file, "BackupOpen", Encode(BackupOpen{Slot{7}, {8}}));
}

TEST(GoldenLevel3Test, RowsOfWatchedPrefixesAndOfAnUndoFile) {
  GoldenFile file("rows.txt", kThirdRelease);
  store::MachineOnDisk replica;
  replica.Reopen(store::HistoryLimits{.bytes = 2'000});
  Command watch = store::WatchCommand();
  watch.value = Encode(std::vector<std::string>{"a/"});
  replica.Do(watch);
  replica.Do(store::PutCommand("a/k", "v"));
  for (int i = 0; i < 3; ++i) replica.Do(store::PutCommand("b", std::string(1'000, 'x')));
  ExpectRecorded(file, "mprefixes", replica.engine().Get("mprefixes").value().value());
  const std::string event = store::HistoryKey(1, store::kPrefixHistoryPrefix);
  ExpectRecorded(file, "event", event + replica.engine().Get(event).value().value());
  ExpectRecorded(file, "UNDO",
                 Encode(store::UndoRecord{"da", "row"}) + Encode(store::UndoRecord{"db", {}}));
}

TEST(GoldenLevel3Test, EventsHaveExpiries) {
  GoldenFile file("events.txt", kThirdRelease);
  const std::string put = store::HistoryValue({5, KeyEventKind::kPut, "k", "v", {300}});
  const std::string expiry = store::HistoryValue({5, KeyEventKind::kDelete, "k", "", {0, true}});
  ExpectRecorded(file, "put", put);
  ExpectRecorded(file, "expiry", expiry);
  EXPECT_EQ(store::ParseHistoryValue(put).value().expiry.expires_at_ms, 300U);
  EXPECT_EQ(store::ParseHistoryValue(put).value().value, "v");
  EXPECT_TRUE(store::ParseHistoryValue(expiry).value().expiry.expired);
  ExpectRecorded(file, "WatchRequest",
                 Encode(WatchRequest{"p", WatchFrom::kTime, 2, 3, 4, {true}}));
  ExpectRecorded(file, "WatchResult",
                 Encode(WatchResult{{{KeyEventKind::kPut, "k", "v", 1}}, 2, 3, false, 0, {{300}}}));
}

TEST(GoldenLevel3Test, PlacementHasANewCommandRowAndReport) {
  GoldenFile file("placement.txt", kThirdRelease);
  const rebalance::ChangeLevel3Settings change{
      {.replicas = 5}, rebalance::MoveVerify::kFull, std::vector<std::string>{"east", "west"}};
  ExpectRecorded(file, "ChangeLevel3Settings", Encode(rebalance::PlacementChange(change)));
  rebalance::NodeRecord first;
  first.disks = {{Incarnation{1}, "/disk"}};
  rebalance::PlacementState state;
  state.Apply(Slot{1}, 2, {NodeId{1}, rebalance::BootstrapAtLevel{{ClusterId{5}, 1, 3, first}, 3}});
  state.Apply(Slot{2}, 3,
              {NodeId{1}, rebalance::ChangeLevel3Settings{{}, {}, change.leader_zones}});
  for (const auto& [key, value] : state.TakeChangedRows()) {
    if (key == "pf" || key == "pv" || key == "pz") ExpectRecorded(file, key, value.value_or(""));
  }
  const node::NodeLatencies latencies{{{NodeId{2}, 120'000}}, {{Incarnation{1}, 3'000}}};
  ExpectRecorded(file, "Level3Report",
                 Encode(node::WireReport{{.id = 8, .base = 7}, 3, latencies}));
}

TEST(GoldenLevel3Test, SplitsHaveDecreesRowsAndCalls) {
  GoldenFile file("splits.txt", kThirdRelease);
  const ShardRange range{ShardId{1}, 1, 1};
  ExpectRecorded(file, "Split", Encode(consensus::MakeSplit(MoveId{7}, range, {{{4}, {1}}}, {})));
  ExpectRecorded(file, "SweepStep", Encode(SweepStep{2, "next"}));
  store::MachineFacts facts;
  facts.split = {range.Upper(), "from"};
  ExpectRecorded(file, "mfacts", store::FactsRow(facts).value.value_or(""));
  ExpectRecorded(file, "Decision", Encode(txn::Decision{{1, 2}, 3, {{ShardId{3}, {}}}, {2}}));
  ExpectRecorded(file, "RpcRequest", Encode(RpcRequest{Method::kRead, {3}, 5, "body", {2}}));
  ShardMap map{ClusterId{7}, 9, std::vector<ShardEntry>(2), {}, {}};
  map.children[ShardId{3}].epoch = Epoch{2};
  ExpectRecorded(file, "ShardMap", Encode(map));
  rebalance::NodeRecord first;
  first.disks = {{Incarnation{1}, "/disk"}};
  rebalance::PlacementState state;
  state.Apply(Slot{1}, 2,
              {NodeId{1}, rebalance::BootstrapAtLevel{{ClusterId{5}, 1, 3, first}, 3, {true}}});
  const rebalance::PlacementChange start = rebalance::StartSplit{{0}, Epoch{1}, {}, "why"};
  ExpectRecorded(file, "StartSplit", Encode(start));
  state.Apply(Slot{2}, 3, {NodeId{1}, start});
  for (const auto& [key, value] : state.TakeChangedRows()) {
    if (key == "pl" || key.starts_with("pm")) {
      ExpectRecorded(file, key.substr(0, 2), value.value_or(""));
    }
  }
}

}  // namespace
}  // namespace decree::formats
