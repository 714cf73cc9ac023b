// Every kind of request, and every stored fact, in a form that no correct program produces.
#include <gtest/gtest.h>

#include "kv/api/backup.h"
#include "kv/api/limits.h"
#include "kv/api/transaction.h"
#include "server/node/common/node_rpc.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class BadInputScenarioTest : public ScenarioTest {
 protected:
  BadInputScenarioTest() { Form(3); }

  Errc CodeOf(Method method, std::string body, ShardId shard = ShardId{0}) {
    const MachineId at = shard == kPlacementShard ? 1 : AwaitLeader(shard.value);
    const auto answer = cluster_->Ask(at, {method, shard, 1000, std::move(body)});
    return answer ? answer->code : Errc::kOutcomeUnknown;
  }
  std::uint32_t StatusOf(const std::string& method, const std::string& target,
                         const std::string& body = "") {
    return cluster_->Admin(1, method, "/v1/admin/" + target, body).value().status;
  }
};

TEST_F(BadInputScenarioTest, AMalformedBodyIsRefusedByEveryMethod) {
  for (std::uint8_t number = 0; number <= static_cast<std::uint8_t>(Method::kMax); ++number) {
    const auto method = static_cast<Method>(number);
    const bool has_no_body = method == Method::kGetMap || method == Method::kBackupSlot ||
                             method == Method::kReadClock || method == Method::kGather;
    for (const ShardId shard : {ShardId{0}, kPlacementShard}) {
      const Errc code = CodeOf(method, std::string(11, '\xFF'), shard);
      EXPECT_NE(code, Errc::kOutcomeUnknown) << +number;
      EXPECT_TRUE(has_no_body || code != Errc::kOk) << +number;
    }
  }
  ExpectAllIsWell();
}

TEST_F(BadInputScenarioTest, RequestsAreCheckedAgainstTheirShardAndTheLimits) {
  const std::string foreign = cluster_->KeyOf(ShardId{1});
  const std::string own = cluster_->KeyOf(ShardId{0});
  const std::string too_long(kMaxKeyBytes + 1, 'k');
  const auto read_batch = [](const std::string& key, const txn::ValueLimits& limits) {
    return Encode(txn::ReadBatch{{{.kind = BatchOpKind::kGet, .key = key}}, {0}, true, limits});
  };
  EXPECT_EQ(CodeOf(Method::kReadMany, Encode(ReadManyRequest{{foreign, own}})),
            Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(Method::kReadBatch, read_batch(own, {1})), Errc::kOk);
  EXPECT_EQ(CodeOf(Method::kReadBatch, read_batch(own, {1, 2})), Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(Method::kReadBatch, read_batch(foreign, {})), Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(Method::kScan, Encode(ScanRequest{too_long})), Errc::kTooLarge);
  EXPECT_EQ(CodeOf(Method::kWatch, Encode(WatchRequest{too_long})), Errc::kTooLarge);
  EXPECT_EQ(CodeOf(Method::kWrite, Encode(Command{CommandKind::kPlacement})),
            Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(Method::kBackupOpen, Encode(BackupOpen{}), kPlacementShard),
            Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(Method::kBackupOpen, Encode(BackupOpen{{}, {7}})), Errc::kNotFound);
  EXPECT_EQ(CodeOf(Method::kBackupOpen, Encode(BackupOpen{{}, {kNewCut}})), Errc::kUnavailable);
  EXPECT_EQ(CodeOf(Method::kSnapshotOpen, Encode(node::SnapshotOpen{{ShardId{0}, ReplicaId{99}}})),
            Errc::kNotFound);
}

TEST_F(BadInputScenarioTest, EveryAdminFieldIsCheckedForItsType) {
  for (const std::string value : {"\"1\"", "1.5", "-1", "4294967296", "[]", "true"}) {
    for (const std::string field : {"shard", "from", "to", "from_disk", "to_disk"}) {
      std::string body = R"({"shard":0,"from":1,"to":2,")";
      body.append(field).append("\":").append(value).append("}");
      EXPECT_EQ(StatusOf("POST", "moves", body), 400U) << body;
    }
    EXPECT_EQ(StatusOf("POST", "nodes/2:drain", R"({"for_s":)" + value + "}"), 400U) << value;
    EXPECT_EQ(StatusOf("POST", "shards/0:transfer-leader", R"({"to":)" + value + "}"), 400U);
  }
  for (const char* body : {"{}", R"({"to":2})", R"({"shard":0,"to":null})"}) {
    EXPECT_EQ(StatusOf("POST", "moves", body), 400U) << body;
  }
  for (const char* body : {R"({"shard":0,"to":0})", R"({"shard":0,"from":1,"to":9,"to_disk":0})",
                           R"({"shard":0,"from":1,"to":2,"from_disk":9})"}) {
    EXPECT_EQ(StatusOf("POST", "moves", body), 422U) << body;
  }
  EXPECT_EQ(StatusOf("POST", "nodes/2:drain", R"({"for_s":null})"), 400U);
}

TEST_F(BadInputScenarioTest, EveryAdminTargetIsChecked) {
  for (const char* target : {"shards/x", "moves/x", "moves?ended=x", "decrees?limit=x"}) {
    EXPECT_EQ(StatusOf("GET", target), 400U) << target;
  }
  for (const char* target : {"shards/9:check", "shards/9:transfer-leader", "moves/999:cancel"}) {
    EXPECT_EQ(StatusOf("POST", target), 404U) << target;
  }
  EXPECT_EQ(StatusOf("GET", "decrees?limit="), 200U);
  const std::size_t moves = cluster_->MoveStages().at("done");
  for (const std::size_t ended : {std::size_t{0}, std::size_t{1}, moves, moves + 5}) {
    const auto answer = cluster_->Admin(1, "GET", "/v1/admin/moves?ended=" + std::to_string(ended));
    EXPECT_EQ(boost::json::parse(answer.value().body).at("moves").as_array().size(),
              std::min(ended, moves));
  }
}

TEST_F(BadInputScenarioTest, ANodeWithADamagedFactGivesNoWrongAnswer) {
  ASSERT_EQ(cluster_->Put(1, "k", "v").code, Errc::kOk);
  Machine& machine = cluster_->node(2);
  machine.ExpectLoss(1);
  const auto facts = machine.open_disk(0).ListMeta("").value();
  ASSERT_GT(facts.size(), 5U);
  for (const auto& [name, unused] : facts) {
    machine.Crash();
    const std::string whole = machine.open_disk(0).GetMeta(name).value().value();
    ASSERT_TRUE(machine.open_disk(0).PutMeta(name, "\xFF"));
    machine.Boot();
    world_.RunFor(400 * kMillis);
    if (machine.started()) {
      const OperationResult read = cluster_->Get(2, "k", 50ms);
      EXPECT_TRUE(read.code == Errc::kOk ? read.read.value == "v" : read.code != Errc::kNotFound);
    }
    machine.Crash();
    if (machine.open_disk(0).GetMeta(name).value() != "\xFF")
      continue;  // the node has rewritten it
    ASSERT_TRUE(machine.open_disk(0).PutMeta(name, whole));
    machine.Boot();
    ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds)) << name;
  }
  machine.Boot();
  ExpectAllIsWell();
}

TEST_F(ScenarioTest, ANodeDoesNotStartWithTheDirectoryOfAnother) {
  Form(3, {.disks = 2});
  Machine& machine = cluster_->node(2);
  machine.ExpectLoss(1);
  machine.Crash();
  machine.RestoreDisk(1, *cluster_->node(3).disk(1).BackUp());
  machine.Boot();
  EXPECT_FALSE(world_.RunUntil([&] { return machine.started(); }, 5 * kSeconds));
}

}  // namespace
}  // namespace decree::sim
