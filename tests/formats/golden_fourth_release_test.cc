// The calls, rows and tokens that release 0.4.0 added. golden_level_4_test.cc has those of splits.
// Fields that earlier releases recorded may be left empty here.
#include "kv/api/range_check.h"
#include "kv/api/subscription.h"
#include "kv/api/watch_cursor.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/state/catalog.h"
#include "tests/formats/golden_file.h"
#include "tests/txn/shard_fixture.h"

namespace decree::formats {
namespace {

TEST(GoldenFourthReleaseTest, SubscriptionsAreWrittenAndReadAsBefore) {
  GoldenFile file("subscriptions.txt", kFourthRelease);
  ExpectWrittenAndRead(file, "Method", Method::kSubscribe);
  file.Says("SubscribeRequest", SubscribeRequest{.id = 900,
                                                 .sequence = 2,
                                                 .prefix = "app/",
                                                 .added = {{"app/new", 77, true}},
                                                 .removed = {{"app/old", 78, false}},
                                                 .polls = {{ShardId{3}, 4, 5, 6, 700, true}},
                                                 .flushes = {ShardId{8}}});
  file.Says("SubscribeResult",
            SubscribeResult{"app/", {{ShardId{30}, 50, Errc::kBusy, Epoch{70}, "body"}}});
  const WatchResult events{{{KeyEventKind::kPut, "key", "value", 7}}, 8, 900, true, 10, {{11}}};
  file.Says("ShardChanges", ShardChanges{12, events});
}

TEST(GoldenFourthReleaseTest, CallsAreWrittenAndReadAsBefore) {
  GoldenFile file("calls.txt", kFourthRelease);
  ExpectWrittenAndRead(file, "FrameType", static_cast<std::uint16_t>(FrameType::kClaim));
  ExpectWrittenAndRead(file, "RefusalCause",
                       std::vector{RefusalCause::kKeyLocked, RefusalCause::kReplicaBehind});
  ExpectWrittenAndRead(
      file, "RpcResponse",
      RpcResponse{.body = "body", .info = {{RefusalCause::kReplicaBehind, true, 4}}});
  ExpectWrittenAndRead(
      file, "StatusRequest",
      node::StatusRequest{.key = {ShardId{7}, ReplicaId{3}}, .write_limit = {500}});
  ExpectWrittenAndRead(file, "StatusWithLog", node::StatusWithLog{{1, 2, 3}, {.problem = "why"}});
  const node::RelayedCall inner{NodeId{2}, {Method::kRead, ShardId{3}, 500, "body"}};
  ExpectWrittenAndRead(file, "TwoRelays",
                       node::RelayedCall{{}, {Method::kRelay, {}, 600, Encode(inner)}});
}

TEST(GoldenFourthReleaseTest, TokensAndCursorsKeepTheirMeaning) {
  GoldenFile file("tokens.txt", kFourthRelease);
  txn::RangeDigest digest;
  digest.Add("r/b", 7);
  digest.Add("r/c{tag}", 8);
  digest.Add("r/d{tag}", 900);
  const BatchOp check = txn::RangeCheck{{1, 4094}, {"r/", "r/a", "r/z"}, digest.Take()}.ToOp();
  const std::string token = file.Bytes("range_token", txn::ToRangeToken(check));
  EXPECT_EQ(txn::ToRangeToken(check), token) << kAdvice;
  EXPECT_EQ(Encode(txn::ParseRangeToken(token).value()), Encode(check)) << kAdvice;

  constexpr WallMs kTime = 1'798'597'308'114;
  const ClusterId cluster{77'042};
  const std::uint64_t cursor =
      std::stoull(file.Bytes("watch_cursor", std::to_string(TaggedCursor(kTime, cluster))));
  EXPECT_EQ(TimeOfCursor(cursor, cluster), kTime) << kAdvice;
  EXPECT_EQ(TimeOfCursor(cursor, ClusterId{77'043}), kExpiredCursor) << kAdvice;
}

TEST(GoldenFourthReleaseTest, RecordsOfANodeAndOfThePlacementAreKept) {
  GoldenFile file("records.txt", kFourthRelease);
  file.Bytes("old_client", "");  // no longer read
  store::MemDisk disk(store::MemDiskOptions{});
  node::Catalog catalog(disk);
  ASSERT_TRUE(catalog.SaveClaim(ClusterId{77}));
  ASSERT_TRUE(disk.PutMeta("claim", file.Bytes("claim", disk.GetMeta("claim").value().value())));
  EXPECT_EQ(catalog.LoadClaim().value(), ClusterId{77}) << kAdvice;

  using rebalance::SplitCause;
  rebalance::NodeRecord first;
  first.disks = {{Incarnation{1}, "/disk"}};
  rebalance::PlacementState state;
  state.Apply(Slot{1}, 2, {NodeId{1}, rebalance::BootstrapAtLevel{{ClusterId{5}, 4, 3, first}, 4}});
  const rebalance::SplitWaits waits{{{ShardId{0}, SplitCause::kNodes}, 700},
                                    {{ShardId{3}, SplitCause::kSize}, 800}};
  state.Apply(Slot{2}, 900, {NodeId{1}, rebalance::SetSplitWaits{waits}});
  for (const auto& [key, value] : state.TakeChangedRows()) {
    if (key != "pf" && key != "pw") continue;
    EXPECT_EQ(file.Bytes(key, value.value_or("")), value) << key << kAdvice;
  }
}

// A kept TTL, a failed range check, a locked range, and a history that ends at skipped versions.
TEST(GoldenFourthReleaseTest, TheSameCommandsWriteTheSameRows) {
  store::MachineOnDisk replica;
  replica.EnterLevel4();
  replica.Apply({store::OpenCommand(7), store::WatchCommand()});
  txn::RangeDigest digest;
  digest.Add("r/a", replica.Do(store::PutCommand("r/a", "1", 5000)).version);
  const BatchOp check = txn::RangeCheck{.range = {"r/"}, .digests = digest.Take()}.ToOp();
  const std::vector<Command> commands{
      store::PutCommand("kept", "1", 6000),
      store::InSession(txn::BatchOf({check, txn::PutOp("kept", "2", kKeepTtlMs)}), 7, 1),
      store::InSession(txn::BatchOf({txn::RangeCheck{}.ToOp()}), 7, 2),
      txn::PrepareOf(1, {check, txn::PutOp("kept", "3", kKeepTtlMs)}),
      {.kind = CommandKind::kSkip, .condition = {.version = 2 * txn::kStart * kVersionsPerMs}}};
  replica.Apply(commands);
  GoldenFile::Lines lines{{"commands", Encode(commands)}};
  const auto view = replica.engine().View();
  const auto cursor = view->NewCursor();
  for (cursor->Seek(""); cursor->Valid(); cursor->Next())
    lines.emplace_back(cursor->key(), cursor->value());
  EXPECT_EQ(GoldenFile("rows.txt", kFourthRelease).All(lines), lines) << kUpgradeAdvice;
  replica.Reopen();
  EXPECT_EQ(replica.Do(store::PutCommand("r/b", "v")).code, Errc::kLocked) << kAdvice;
}

}  // namespace
}  // namespace decree::formats
