// What an application does with nothing but the library.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

class ApplicationTest : public ::testing::Test {
 protected:
  static constexpr std::chrono::seconds kTimeout{60};

  std::unique_ptr<Node> Open(const std::string& name, NodeOptions options = {}) {
    options.dirs = {dir_.Sub(name)};
    options.shards = 4;
    options.workers = 2;
    return Node::Open(options).value();
  }
  void Put(const std::string& key, std::chrono::milliseconds ttl = {}) {
    db_.Put(key, "1", {kTimeout, ttl}).value();
  }
  Value Get(const std::string& key) { return db_.Get(key, {kTimeout}).value(); }
  // How often a transaction runs if another client writes `key` after its first scan.
  int RunsBeside(const std::string& key, const ScanOptions& scan) {
    int runs = 0;
    const auto function = [&](Transaction& txn) -> Status {
      txn.Scan(scan).value();
      if (++runs == 1) Put(key);
      return {};
    };
    db_.Transact(function, {kTimeout}).value();
    return runs;
  }

  store::TempDir dir_;
  std::unique_ptr<Node> node_ = Open("first");
  Client db_ = node_->client();
};

TEST_F(ApplicationTest, AScanConflictsOnlyWithThePartThatItCovered) {
  for (const std::string prefix : {"{q}/", "q/"}) {
    EXPECT_EQ(RunsBeside(prefix + "5", {.prefix = prefix, .limit = 1}), 2);
    EXPECT_EQ(RunsBeside(prefix + "6", {.prefix = prefix, .limit = 1}), 1);
    EXPECT_EQ(RunsBeside(prefix + "4", {.prefix = prefix, .limit = 1}), 2);
    EXPECT_EQ(RunsBeside(prefix + "5", {.prefix = prefix, .after = prefix + "5"}), 1);
    EXPECT_EQ(RunsBeside(prefix + "5", {.prefix = prefix, .limit = 1, .reverse = true}), 1);
    EXPECT_EQ(RunsBeside(prefix + "7", {.prefix = prefix}), 2);
  }
}

TEST_F(ApplicationTest, OnlyANewCounterGetsItsTtl) {
  using std::chrono::hours;
  EXPECT_EQ(db_.Add("rate", 1, {.timeout = kTimeout, .ttl_if_new = hours(1)}).value(), 1);
  const Value first = Get("rate");
  ASSERT_TRUE(first.expires_at);
  EXPECT_EQ(db_.Add("rate", 1, {.timeout = kTimeout, .ttl_if_new = hours(9)}).value(), 2);
  EXPECT_EQ(Get("rate").expires_at, first.expires_at);
  Put("lasting");
  EXPECT_EQ(db_.Add("lasting", 1, {.timeout = kTimeout, .ttl_if_new = hours(1)}).value(), 2);
  EXPECT_FALSE(Get("lasting").expires_at);
  EXPECT_EQ(db_.Add("rate", 1, {.ttl = hours(1), .ttl_if_new = hours(1)}).error(),
            Errc::kInvalidArgument);
  EXPECT_EQ(db_.Put("rate", "1", {.ttl_if_new = hours(1)}).error(), Errc::kInvalidArgument);
}

TEST_F(ApplicationTest, IncrementsAndTouchesConflictOnlyIfTheRunReadsTheirKeys) {
  for (const bool reads : {false, true}) {
    Put("counter");
    Put("session");
    int runs = 0;
    const auto function = [&](Transaction& txn) -> Status {
      txn.Increment("counter", 2);
      txn.Increment("counter", 3);
      txn.Increment("new", 1, std::chrono::hours(1));
      txn.Touch("session", std::chrono::hours(1));
      if (reads) {
        EXPECT_EQ(txn.Get("counter").value().value, runs == 0 ? "6" : "16");
      }
      if (++runs == 1) db_.Add("counter", 10, {kTimeout}).value();
      return {};
    };
    db_.Transact(function, {kTimeout}).value();
    EXPECT_EQ(runs, reads ? 2 : 1);
    EXPECT_EQ(Get("counter").value, "16");
    EXPECT_TRUE(Get("session").expires_at && Get("new").expires_at);
  }
}

TEST_F(ApplicationTest, AFailedIncrementOrTouchEndsTheTransactionAndWritesNothing) {
  db_.Put("text", "words", {kTimeout}).value();
  for (const bool reads : {false, true}) {
    const auto error_of = [&](const std::function<void(Transaction&)>& update) {
      const auto function = [&](Transaction& txn) -> Status {
        txn.Put("other", "v");
        update(txn);
        if (reads) std::ignore = txn.MultiGet({"text", "absent"});
        return {};
      };
      return db_.Transact(function, {kTimeout}).error().code();
    };
    EXPECT_EQ(error_of([](Transaction& txn) { txn.Increment("text", 1); }), Errc::kImpossible);
    EXPECT_EQ(error_of([](Transaction& txn) { txn.Touch("absent", std::chrono::hours(1)); }),
              Errc::kPreconditionFailed);
    EXPECT_EQ(db_.Get("other", {kTimeout}).error(), Errc::kNotFound);
  }
}

TEST_F(ApplicationTest, PagesAndCountsSeeTheTransactionsOwnWrites) {
  std::minstd_rand random(1);
  std::map<std::string, std::string> model;
  const auto function = [&](Transaction& txn) -> Status {
    for (int i = 0; i < 6; ++i) {
      const std::string key(1, static_cast<char>('a' + random() % 12));
      txn.Put(key, model[key] = std::to_string(random()));
      if (random() % 2 == 0) txn.Del(model.extract(key).key());
    }
    ScanOptions scan{.start = "b",
                     .end = "k",
                     .limit = static_cast<std::uint32_t>(1 + random() % 4),
                     .reverse = random() % 2 == 0};
    std::vector<std::pair<std::string, std::string>> expected(model.lower_bound("b"),
                                                              model.lower_bound("k"));
    if (scan.reverse) std::ranges::reverse(expected);
    EXPECT_EQ(txn.Count(scan).value(), expected.size());
    decltype(expected) found;
    for (ScanPage page; !page.complete;) {
      page = txn.Scan(scan).value();
      EXPECT_EQ(page.rows.size(),
                std::min<std::size_t>(scan.limit, expected.size() - found.size()));
      for (const Row& row : page.rows) found.emplace_back(scan.after = row.key, row.value);
    }
    EXPECT_EQ(found, expected);
    return {};
  };
  for (int round = 0; round < 40; ++round) db_.Transact(function, {kTimeout, 1}).value();
}

TEST_F(ApplicationTest, AnAsyncTransactionValidatesMultiGetAndAdd) {
  Put("a", std::chrono::hours(1));
  const auto expiry = Get("a").expires_at;
  int runs = 0;
  const auto function = [&](Transaction& txn) -> Status {
    EXPECT_EQ(txn.Add("a", 2).value(), 3);
    EXPECT_EQ(txn.Add("a", 2).value(), 5);
    EXPECT_EQ(txn.Add("a", INT64_MAX).error(), Errc::kImpossible);
    const auto values = txn.MultiGet({"a", "b", "c", "d"});
    EXPECT_EQ(values[0].value().value, "5");
    EXPECT_EQ(values[2].has_value(), runs == 1);
    EXPECT_EQ(txn.Count({.prefix = "a"}).value(), 1U);
    if (++runs == 1) Put("c");
    return {};
  };
  const auto ended = std::make_shared<std::promise<Status>>();
  db_.AsyncTransact(function, {kTimeout},
                    [ended](const Status& status) { ended->set_value(status); });
  ended->get_future().get().value();
  EXPECT_EQ(runs, 2);
  EXPECT_EQ(Get("a").value, "5");
  EXPECT_EQ(Get("a").expires_at, expiry);
}

TEST_F(ApplicationTest, TooManyKeysFailTheTransactionEvenIfItIgnoresTheError) {
  WriteBatch batch;
  for (std::size_t i = 1; i <= kMaxRangeKeys; ++i) {
    batch.Put("{k}" + std::to_string(i), "");
    if (i % 500 == 0) db_.Batch(std::exchange(batch, {}), {kTimeout}).value();
  }
  const auto function = [](Transaction& txn) -> Status {
    txn.Put(txn.Count() ? "counted" : "ignored", "");
    return {};
  };
  EXPECT_TRUE(db_.Transact(function, {kTimeout}));
  EXPECT_THAT(db_.Transact(function, {kTimeout}).error().ToString(),
              testing::HasSubstr("at most 10000 keys"));
  EXPECT_EQ(db_.Get("ignored", {kTimeout}).error(), Errc::kNotFound);
}

TEST_F(ApplicationTest, AWriteCanKeepTheTtl) {
  Put("a", std::chrono::hours(1));
  const auto expiry = Get("a").expires_at;
  db_.Cas("a", "1", "2", {kTimeout, kKeepTtl}).value();
  Put("b", kKeepTtl);
  EXPECT_EQ(Get("a").expires_at, expiry);
  EXPECT_FALSE(Get("b").expires_at);
  EXPECT_EQ(db_.Touch("a", kKeepTtl).error(), Errc::kInvalidArgument);
}

TEST_F(ApplicationTest, RowsEndAtTheirTotalLimit) {
  for (const char* key : {"a", "b", "c", "d"}) Put(key);
  for (const std::size_t total : {0, 1, 3, 9}) {
    std::string keys;
    for (auto& row : db_.Rows({.limit = 2, .read = {kTimeout}}, total)) keys += row.value().key;
    EXPECT_EQ(keys, std::string("abcd").substr(0, total));
  }
}

TEST_F(ApplicationTest, TheStatusHasTheLastScheduledBackup) {
  EXPECT_FALSE(node_->GetStatus().value().backup);
  const auto started = std::chrono::system_clock::now();
  const std::string location = "file://" + dir_.Sub("backups");
  const auto node = Open("second", {.backup_to = location});
  ClusterStatus status;
  do {
    status = node->GetStatus().value();
  } while (!status.backup.value().time && std::chrono::system_clock::now() < started + kTimeout);
  EXPECT_EQ(status.backup->location, location);
  EXPECT_GE(status.backup->time.value(), std::chrono::floor<std::chrono::seconds>(started));
  EXPECT_EQ(status.backup->error, "");
  EXPECT_THAT(status.nodes_awaiting_restore, testing::IsEmpty());
}

TEST_F(ApplicationTest, BacksUpASplitStoreAndRestoresItWithoutASocket) {
  Put("a");
  Put("b", std::chrono::hours(1));
  node_->WaitForMove(node_->SplitShard(0).value(), kTimeout).value();
  EXPECT_EQ(node_->WaitForMove(999, kTimeout).error(), Errc::kNotFound);
  const ClusterStatus status = node_->GetStatus().value();
  EXPECT_EQ(status.nodes.at(0).state, "up");
  EXPECT_EQ(status.shards.at(4).replicas.at(0).node, node_->id());
  EXPECT_TRUE(status.shards.at(4).replicas.at(0).voter);

  const std::string backup = dir_.Sub("backup");
  node_->Backup(backup).value();
  EXPECT_EQ(node_->Backup(backup).error(), Errc::kPreconditionFailed);
  EXPECT_EQ(node_->Restore(backup).error(), Errc::kPreconditionFailed);
  node_->Stop(kTimeout);
  EXPECT_EQ(node_->Backup(dir_.Sub("late")).error(), Errc::kShuttingDown);

  node_ = Open("second");
  db_ = node_->client();
  EXPECT_EQ(node_->Restore(dir_.Sub("absent")).error(), Errc::kNotFound);
  node_->Restore(backup).value();
  node_->Restore(backup, {.resume = true}).value();
  EXPECT_EQ(Get("a").value, "1");
  EXPECT_TRUE(Get("b").expires_at);
}

TEST_F(ApplicationTest, OnlyOneOfSeveralRestoresWrites) {
  for (int i = 0; i < 20; ++i) Put(std::to_string(i), std::chrono::hours(1));
  for (const std::string name : {"expiring", "mixed"}) {
    node_->Backup(dir_.Sub("backup-" + name)).value();
    const auto target = Open(name);
    const auto restore = [&] { return target->Restore(dir_.Sub("backup-" + name)); };
    std::vector<std::future<Status>> restores(3);
    for (auto& one : restores) one = std::async(std::launch::async, restore);
    std::map<Errc, int> codes;
    for (auto& one : restores) ++codes[one.get().error().code()];
    EXPECT_EQ(codes, (std::map<Errc, int>{{Errc::kOk, 1}, {Errc::kPreconditionFailed, 2}}));
    const ScanOptions all{.read = {kTimeout}};
    EXPECT_EQ(target->client().Count(all).value(), db_.Count(all).value());
    Put("lasting");
  }
}

TEST_F(ApplicationTest, EveryKindOfGetNamesAnAbsentKey) {
  const std::string expected = "key 'nope' does not exist";
  EXPECT_EQ(db_.Get("nope", {kTimeout}).error().detail(), expected);
  EXPECT_EQ(db_.MultiGet({"nope"}, {kTimeout}).at(0).error().detail(), expected);
  const auto answer = std::make_shared<std::promise<Error>>();
  auto error = answer->get_future();
  db_.AsyncGet("nope", {kTimeout}, [answer](const auto& got) { answer->set_value(got.error()); });
  EXPECT_EQ(error.get().detail(), expected);
  const auto function = [](Transaction& txn) -> Status { return txn.Get("nope").error(); };
  EXPECT_EQ(db_.Transact(function, {kTimeout}).error().detail(), expected);
  EXPECT_EQ(db_.Get("a\n\xff", {kTimeout}).error().detail(), "key 'a\\x0a\\xff' does not exist");
}

TEST_F(ApplicationTest, AMemberOpensAloneButIsNotReady) {
  auto founder = Open("founder", {.listen = "127.0.0.1:0"});
  auto member = Open("member", {.listen = "127.0.0.1:0",
                                .join = {"127.0.0.1:" + std::to_string(founder->rpc_port())}});
  member->WaitReady(kTimeout).value();
  founder.reset();
  EXPECT_EQ(member->WaitReady(std::chrono::milliseconds(200)).error(), Errc::kUnavailable);
  const auto read = [](Transaction& txn) -> Status { return txn.Get("k").error(); };
  const Error no_quorum = member->client().Transact(read).error();
  EXPECT_EQ(no_quorum, Errc::kUnavailable);
  EXPECT_THAT(no_quorum.detail(), testing::Not(testing::HasSubstr("raise")));
  // With so little time, a healthy node might not have answered either.
  const std::vector<Transaction::Function> reads = {
      read, [](Transaction& txn) -> Status { return txn.MultiGet({"k"}).at(0).error(); },
      [](Transaction& txn) -> Status { return txn.Scan({}).error(); }};
  for (const Transaction::Function& function : reads) {
    const Status late = member->client().Transact(function, {std::chrono::milliseconds(50)});
    EXPECT_THAT(late.error().detail(), testing::EndsWith("raise TransactOptions::timeout"));
  }
  member.reset();
  EXPECT_THAT(Open("member")->WaitReady(kTimeout).error().detail(), testing::HasSubstr("listen"));
}

}  // namespace
}  // namespace decree
