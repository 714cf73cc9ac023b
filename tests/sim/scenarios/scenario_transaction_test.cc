// Transactions across shards (docs/internals/transactions.md) with whole nodes.
#include <algorithm>
#include <array>
#include <numeric>
#include <variant>

#include "kv/routing/key_scan.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

class TransactionScenarioTest : public ScenarioTest {
 protected:
  using Balances = std::vector<std::int64_t>;
  using Pending = std::shared_ptr<std::optional<OperationResult>>;
  static constexpr ShardId kParticipant{0};
  static constexpr ShardId kHome{3};

  // Account i is in shard i modulo 4.
  void FormBank(MachineId machines, std::uint32_t accounts) {
    Form(machines);
    for (std::uint32_t i = 0; i < accounts; ++i) {
      accounts_.push_back(cluster_->KeyOf(ShardId{i % 4}, "account" + std::to_string(i) + "-"));
    }
    expected_.assign(accounts, 0);
  }

  // The first account pays 1 to each of the others.
  Operation Transfer(const std::vector<std::size_t>& accounts) const {
    Operation batch = BatchOf({});
    for (const std::size_t account : accounts) {
      const std::string change =
          batch.ops.empty() ? "-" + std::to_string(accounts.size() - 1) : "1";
      batch.ops.push_back({.kind = BatchOpKind::kAdd, .key = accounts_[account], .value = change});
    }
    return batch;
  }

  Pending Begin(MachineId at, Operation operation) {
    auto answer = std::make_shared<std::optional<OperationResult>>();
    cluster_->Start(at, std::move(operation),
                    [answer, life = cluster_->node(at).life()](const OperationResult& result) {
                      if (life->alive) *answer = result;
                    });
    return answer;
  }

  Balances ReadBalances(MachineId at) {
    const OperationResult read = cluster_->Do(at, BatchOfGets(accounts_));
    EXPECT_EQ(read.code, Errc::kOk) << read.detail;
    Balances balances;
    for (const std::string& value : read.command.values) {
      balances.push_back(value.empty() ? 0 : std::stoll(value));
    }
    return balances;
  }

  // The client's node is the coordinator, so the batch is not retried. Then another transfer must
  // commit within 2 s.
  template <class Step>
  void KillTheCoordinatorAfter() {
    FormBank(3, 4);
    const MachineId coordinator = AwaitLeader(kHome.value);
    const MachineId survivor = OthersThan(coordinator).front();
    std::size_t applied = 0;
    CoreChecker& checker = cluster_->network().core_checker();
    checker.TellOfSteps([&](const LoggedCommand&, const txn::Step& step) {
      if (std::holds_alternative<Step>(step)) ++applied;
    });
    const Pending lost = Begin(coordinator, Transfer({0, 1, 2, 3}));
    const std::size_t steps = std::is_same_v<Step, txn::Prepare> ? 3 : 1;
    const bool reached = world_.RunUntil([&] { return applied == steps; }, 1 * kSeconds);
    checker.TellOfSteps(nullptr);
    ASSERT_TRUE(reached);
    cluster_->node(coordinator).Crash();
    const Nanos killed = world_.now();
    world_.RunFor(100 * kMillis);
    ASSERT_FALSE(lost->has_value());
    ASSERT_NE(checker.applied().intents().Leftovers().find("has 1 intents"), std::string::npos);

    const OperationResult next = cluster_->Do(survivor, Transfer({3, 2, 1, 0}));
    EXPECT_EQ(next.code, Errc::kOk) << next.detail;
    EXPECT_LT(world_.now() - killed, 2 * kSeconds);
    cluster_->BootAll();
    ExpectAllIsWell();
  }

  void StartClients(std::size_t clients, Nanos max_pause) {
    commits_.assign(clients, 0);
    max_pause_ = max_pause;
    running_ = clients;
    for (std::size_t client = 0; client < clients; ++client) NextTransfer(client);
  }

  void NextTransfer(std::size_t client) {
    if (stopping_) return static_cast<void>(--running_);
    std::vector<std::size_t> accounts(accounts_.size());
    std::iota(accounts.begin(), accounts.end(), 0);
    for (std::size_t i = 0; i < 3; ++i) {
      std::swap(accounts[i], accounts[i + world_.random().Below(accounts.size() - i)]);
    }
    accounts.resize(world_.random().Between(2, 3));
    Operation transfer = Transfer(accounts);
    transfer.timeout = 5s;
    const auto done = [this, client, accounts](const OperationResult& result) {
      EXPECT_EQ(result.code, Errc::kOk) << result.detail;
      ++commits_[client];
      for (const std::size_t account : accounts) ++expected_[account];
      expected_[accounts.front()] -= static_cast<std::int64_t>(accounts.size());
      world_.After(world_.Between(0, max_pause_), [this, client] { NextTransfer(client); });
    };
    cluster_->Start(1 + static_cast<MachineId>(client % cluster_->size()), transfer, done);
  }

  void StopClientsAndCheckBalances() {
    stopping_ = true;
    ASSERT_TRUE(world_.RunUntil([this] { return running_ == 0; }, 10 * kSeconds));
    EXPECT_EQ(ReadBalances(1), expected_);
    ExpectAllIsWell();
  }

  CommandResult RunStep(ShardId shard, const txn::Step& step, std::vector<BatchOp> ops = {}) {
    const std::string body = Encode(txn::StepCommand(step, std::move(ops)));
    const OperationResult result = cluster_->Do(1, ShardCall(shard, Method::kWrite, body, 2s));
    EXPECT_EQ(result.code, Errc::kOk) << result.detail;
    EXPECT_EQ(result.command.code, Errc::kOk) << result.command.detail;
    return result.command;
  }

  std::vector<std::string> accounts_;
  Balances expected_;
  std::vector<std::size_t> commits_;  // by client
  Nanos max_pause_ = 0;
  std::size_t running_ = 0;
  bool stopping_ = false;
};

TEST_F(TransactionScenarioTest, ACoordinatorKilledBeforeItDecidesAppliesNothing) {
  ASSERT_NO_FATAL_FAILURE(KillTheCoordinatorAfter<txn::Prepare>());
  EXPECT_EQ(ReadBalances(1), (Balances{1, 1, 1, -3}));
}

TEST_F(TransactionScenarioTest, ACoordinatorKilledBeforeItResolvesAppliesEverything) {
  ASSERT_NO_FATAL_FAILURE(KillTheCoordinatorAfter<txn::Decide>());
  EXPECT_EQ(ReadBalances(1), (Balances{-2, 2, 2, -2}));
}

TEST_F(TransactionScenarioTest, SixtyFourClientsOnTenAccountsAllMakeProgress) {
  FormBank(3, 10);
  StartClients(64, 0);
  EXPECT_TRUE(world_.RunUntil([this] { return std::ranges::min(commits_) >= 3; }, 10 * kSeconds));
  StopClientsAndCheckBalances();
}

TEST_F(TransactionScenarioTest, MovesOfAParticipantAndOfTheHomeFailNoTransfer) {
  FormBank(4, 8);
  StartClients(4, 40 * kMillis);
  for (const ShardId shard : {kParticipant, kHome}) {
    const std::vector<std::size_t> before = commits_;
    const MachineId target = MachineWithout(shard.value);
    const std::string move = StartMove(shard.value, AwaitLeader(shard.value), target);
    EXPECT_TRUE(WaitUntil([&] { return StageOf(move) == "done"; }, 30 * kSeconds));
    for (std::size_t i = 0; i < before.size(); ++i) EXPECT_GT(commits_[i], before[i]);
  }
  StopClientsAndCheckBalances();
}

// The test is the coordinator, and delays the Resolve of an insert that is committed.
TEST_F(TransactionScenarioTest, AReadAndAScanWaitForALockAndAStaleReadDoesNot) {
  FormBank(3, 4);
  const std::uint64_t version = cluster_->Put(1, cluster_->KeyOf(kHome), "v").command.version;
  const WallMs now = cluster_->network().core_checker().applied().TimeOf(kHome, version);
  const txn::Attempt attempt{{1, 2}, kHome, now + 5'000, 5'000, {}};
  CommandResult others =
      RunStep(kParticipant, txn::Prepare{attempt, {0}, 0}, {{.key = accounts_[0], .value = "a"}});
  const txn::LogPosition position = *Decode<txn::LogPosition>(others.detail);
  others.ops.resize(2);
  RunStep(kHome, txn::Decide{attempt, {{kParticipant, position}}, {1}, others},
          {{.key = accounts_[3], .value = "b"}});
  ASSERT_EQ(cluster_->Get(1, accounts_[3]).read.value, "b");

  const Pending get = Begin(2, {.key = accounts_[0]});
  const Pending scan = Begin(3, ToOperation(KeyRange{.prefix = "account"}, 2s));
  const Pending stale = Begin(1, {.key = accounts_[0], .consistency = Consistency::kStale});
  const Pending unlocked = Begin(1, {.key = cluster_->KeyOf(kParticipant)});
  world_.RunFor(700 * kMillis);  // longer than a leader lets one request wait
  EXPECT_FALSE(get->has_value());
  EXPECT_FALSE(scan->has_value());
  const OperationResult none{.code = Errc::kCancelled};
  EXPECT_EQ(stale->value_or(none).code, Errc::kNotFound);
  EXPECT_EQ(unlocked->value_or(none).code, Errc::kNotFound);

  RunStep(kParticipant, txn::Resolve{attempt.id, position});
  world_.RunFor(500 * kMillis);
  EXPECT_EQ(get->value_or(none).read.value, "a");
  EXPECT_EQ(scan->value_or(none).scan.rows.size(), 2u);
  ExpectAllIsWell();
}

// The test is the coordinator of the holder, which is older than its waiters.
TEST_F(TransactionScenarioTest, LargeWritesThatWaitForALockDelayNeitherOthersNorItsRelease) {
  FormBank(3, 4);
  const std::uint64_t version = cluster_->Put(1, cluster_->KeyOf(kHome), "v").command.version;
  const WallMs now = cluster_->network().core_checker().applied().TimeOf(kHome, version);
  const txn::Attempt attempt{{1, 2}, kHome, now + 5'000, 5'000, {}};
  RunStep(kParticipant, txn::Prepare{attempt, {0}, 0}, {{.key = accounts_[0], .value = "a"}});
  const std::string unlocked = cluster_->KeyOf(kParticipant);
  ASSERT_EQ(cluster_->Put(1, unlocked, "opens a session").code, Errc::kOk);
  const Operation large{.kind = OperationKind::kPut,
                        .key = accounts_[0],
                        .value = std::string(200'000, 'v'),
                        .timeout = 10s};
  std::vector<Pending> waiters(16);
  for (Pending& waiter : waiters) waiter = Begin(1, large);
  world_.RunFor(150 * kMillis);

  const Nanos began = world_.now();
  EXPECT_EQ(cluster_->Put(1, unlocked, std::string(1000, 'v')).code, Errc::kOk);
  RunStep(kParticipant, txn::Resolve{attempt.id, std::nullopt});
  EXPECT_LT(world_.now() - began, 100 * kMillis);
  world_.RunFor(3 * kSeconds);
  for (const Pending& waiter : waiters) EXPECT_TRUE(*waiter && (*waiter)->code == Errc::kOk);
  ExpectAllIsWell();
}

// Shard 0 has no quorum. A batch has a key there, and one in each of two healthy shards.
class LostParticipantTest : public TransactionScenarioTest {
 protected:
  void LoseShardZero() {
    ClusterOptions options;
    options.shards = 16;
    ASSERT_NO_FATAL_FAILURE(Form(5, options));
    Patch(R"({"rebalance":"off"})");
    const std::vector<consensus::Member> voters = VotersOf(0);
    const std::array<MachineId, 2> lost{voters.at(0).node.value, voters.at(1).node.value};
    client_ = voters.at(2).node.value;
    accounts_ = {cluster_->KeyOf(ShardId{0}, "account")};
    for (std::uint32_t shard = 1; shard < options.shards && accounts_.size() < 3; ++shard) {
      if (ReplicaOn(lost[0], shard) && ReplicaOn(lost[1], shard)) continue;
      accounts_.push_back(cluster_->KeyOf(ShardId{shard}, "account"));
    }
    ASSERT_EQ(accounts_.size(), 3U);
    for (const MachineId machine : lost) cluster_->node(machine).Crash();
    world_.RunFor(2 * kSeconds);
    // Until the client knows the leader, it may spend an attempt on a lost machine.
    ASSERT_EQ(cluster_->Put(client_, accounts_[1], "0").code, Errc::kOk);
  }

  void ExpectFreeKeysUntilItCommits(Operation batch) {
    batch.timeout = 20s;
    const Pending waiting = Begin(client_, std::move(batch));
    world_.RunFor(2 * kSeconds);
    for (int i = 0; i < 20; ++i) {
      const OperationResult put = cluster_->Put(client_, accounts_[1], "7", 100ms);
      ASSERT_EQ(put.code, Errc::kOk) << put.detail;
      world_.RunFor(200 * kMillis);
    }
    EXPECT_FALSE(waiting->has_value());
    cluster_->BootAll();
    ASSERT_TRUE(world_.RunUntil([&] { return waiting->has_value(); }, 10 * kSeconds));
    EXPECT_EQ(waiting->value_or(OperationResult{}).code, Errc::kOk);
  }

  MachineId client_ = 0;
};

TEST_F(LostParticipantTest, ATransferLeavesTheKeysOfHealthyShardsFree) {
  ASSERT_NO_FATAL_FAILURE(LoseShardZero());
  ExpectFreeKeysUntilItCommits(Transfer({0, 1, 2}));
  EXPECT_EQ(ReadBalances(client_), (Balances{-2, 8, 1}));
  ExpectAllIsWell();
}

TEST_F(LostParticipantTest, AReadOnlyBatchLeavesThemFree) {
  ASSERT_NO_FATAL_FAILURE(LoseShardZero());
  ExpectFreeKeysUntilItCommits(BatchOfGets(accounts_));
  ExpectAllIsWell();
}

TEST_F(LostParticipantTest, ABatchWithAnIdempotencyKeyLeavesThemFree) {
  ASSERT_NO_FATAL_FAILURE(LoseShardZero());
  Operation transfer = Transfer({0, 1, 2});
  transfer.idempotency_key = "once";
  ExpectFreeKeysUntilItCommits(transfer);
  EXPECT_EQ(ReadBalances(client_), (Balances{-2, 8, 1}));
  ExpectAllIsWell();
}

TEST_F(TransactionScenarioTest, APutAbortsAYoungerLockHolder) {
  FormBank(3, 4);
  ASSERT_EQ(cluster_->Do(1, Transfer({0, 3})).code, Errc::kOk);
  EXPECT_TRUE(CheckYoungerHolderIsAborted(*cluster_));
  ExpectAllIsWell();
}

}  // namespace
}  // namespace decree::sim
