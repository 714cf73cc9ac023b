// Client::Transact on a real node.
#include <future>
#include <stdexcept>
#include <vector>

#include "tests/net/client_fixture.h"

namespace decree {
namespace {

using namespace std::chrono_literals;

class ClientTransactTest : public NodeAndClient {
 protected:
  static std::string Account(int number) { return "account/" + std::to_string(number); }
  Status Transfer(int from, int to, int amount) const {
    const auto move = [=](Transaction& txn) -> Status {
      for (const auto& [account, delta] : {std::pair(from, -amount), std::pair(to, amount)}) {
        const Result<Value> balance = txn.Get(Account(account));
        if (!balance) return balance.error();
        txn.Put(Account(account), std::to_string(std::stoi(balance->value) + delta));
      }
      return {};
    };
    return db().Transact(move, {.timeout = 60s});
  }

  int runs_ = 0;
};
INSTANTIATE_TEST_SUITE_P(OverTheNetwork, ClientTransactTest, ::testing::Bool());

TEST_P(ClientTransactTest, ReadsSeeOwnWritesAndNothingIsVisibleBeforeTheCommit) {
  ASSERT_TRUE(db().Put("old", "1"));
  const Status done = db().Transact([&](Transaction& txn) {
    txn.Put("new", "first");
    txn.Put("new", txn.Get("old")->value, 1h);
    txn.Del("old");
    EXPECT_EQ(txn.Get("absent").error(), Errc::kNotFound);
    txn.Del("absent");
    EXPECT_EQ(txn.Get("new")->value, "1");
    EXPECT_EQ(txn.Get("old").error(), Errc::kNotFound);
    EXPECT_EQ(Read("new") + Read("old"), "not_found1");
    return Status();
  });
  ASSERT_TRUE(done) << done.error();
  EXPECT_EQ(Read("new") + Read("old"), "1not_found");
  EXPECT_TRUE(db().Get("new")->expires_at);
}

TEST_P(ClientTransactTest, AnExceededLimitIsReportedAsThatOfTheTransaction) {
  const auto write = [this](int keys, std::size_t bytes) {
    const auto function = [=](Transaction& txn) {
      for (int i = 0; i < keys; ++i) txn.Put(Account(i), std::string(bytes, 'v'));
      return Status();
    };
    return db().Transact(function, {.timeout = 60s}).error();
  };
  EXPECT_EQ(write(600, 1).ToString(),
            "invalid_argument: the transaction reads or writes 600 keys; the limit is 512, so "
            "divide it into several transactions");
  const std::string large = write(3, 1 << 20).ToString();
  EXPECT_TRUE(large.starts_with("too_large: the transaction failed to commit: it has")) << large;
}

TEST_P(ClientTransactTest, AFunctionThatOutlastsTheTimeoutIsToldTheOption) {
  const auto slow = [](Transaction& txn) {
    const auto end = std::chrono::steady_clock::now() + 2ms;
    while (std::chrono::steady_clock::now() < end) txn.Put("k", "v");
    return Status();
  };
  const Error late = db().Transact(slow, {.timeout = 1ms}).error();
  EXPECT_EQ(late, Errc::kDeadlineExceeded);
  EXPECT_TRUE(late.detail().starts_with("the transaction failed to commit")) << late;
  EXPECT_TRUE(late.detail().ends_with("raise TransactOptions::timeout")) << late;
}

TEST_P(ClientTransactTest, AChangeOfAnyKeyThatWasReadRepeatsTheFunction) {
  const std::vector<std::string> keys{"read", "absent", "written", "created", "deleted"};
  ASSERT_TRUE(db().Batch(WriteBatch().Put("read", "0").Put("written", "0").Put("deleted", "0")));
  const Status done = db().Transact([&](Transaction& txn) {
    for (const std::string& key : keys) (void)txn.Get(key);
    if (const auto run = static_cast<std::size_t>(runs_++); run < keys.size()) {
      EXPECT_TRUE(db().Put(keys[run], "changed"));
      const Result<Value> again = txn.Get(keys[run]);
      EXPECT_TRUE(!again || again->value == "0") << "reads are repeatable";
    }
    txn.Put("written", std::to_string(runs_));
    txn.Put("created", std::to_string(runs_));
    txn.Del("deleted");
    return Status();
  });
  ASSERT_TRUE(done) << done.error();
  EXPECT_EQ(Read("written") + Read("created") + Read("deleted"), "66not_found");
}

// T12: the first run sees the money in neither account.
TEST_P(ClientTransactTest, ReadsAreValidatedWithoutWritesAndAfterAnError) {
  for (const bool fails : {false, true}) {
    ASSERT_TRUE(db().Batch(WriteBatch().Put(Account(0), "0").Put(Account(1), "10")));
    std::vector<int> totals;
    const Status done = db().Transact([&](Transaction& txn) {
      const int first = std::stoi(txn.Get(Account(0))->value);
      if (totals.empty()) {
        EXPECT_TRUE(Transfer(1, 0, 10));
      }
      totals.push_back(first + std::stoi(txn.Get(Account(1))->value));
      return fails && totals.back() != 10 ? Status(Errc::kCorruption) : Status();
    });
    EXPECT_TRUE(done) << done.error();
    EXPECT_EQ(totals, (std::vector<int>{0, 10}));
  }
}

TEST_P(ClientTransactTest, AnErrorOrAnExceptionWritesNothing) {
  const Status refused = db().Transact([&](Transaction& txn) {
    ++runs_;
    if (!txn.Get("k")) txn.Put("k", "v");
    return Status(Error(Errc::kPreconditionFailed, "mine"));
  });
  EXPECT_EQ(refused.error().detail(), "mine");
  EXPECT_EQ(runs_, 1);
  const auto throws = [](Transaction& txn) -> Status {
    txn.Put("k", "v");
    throw std::runtime_error("mine");
  };
  EXPECT_THROW((void)db().Transact(throws), std::runtime_error);
  const Status too_many = db().Transact([](Transaction& txn) {
    txn.Put("k", "v");
    for (int i = 0; i < 512; ++i) txn.Del(Account(i));
    return Status();
  });
  EXPECT_EQ(too_many.error(), Errc::kInvalidArgument);
  EXPECT_EQ(Read("k"), "not_found");
}

TEST_P(ClientTransactTest, EndlessConflictsEndWithNothingWritten) {
  const auto loses = [&](Transaction& txn) {
    (void)txn.Get("hot");
    EXPECT_EQ(db().Add("hot", 1).value(), ++runs_);
    txn.Put("k", "v");
    return Status();
  };
  EXPECT_EQ(db().Transact(loses, {.max_runs = 3}).error(), Errc::kConflict);
  EXPECT_EQ(runs_, 3);
  EXPECT_EQ(Read("k"), "not_found");
}

TEST_P(ClientTransactTest, ConcurrentTransfersAllCommitAndKeepTheTotal) {
  constexpr int kAccounts = 5;
  constexpr int kThreads = 10;
  constexpr int kTransfers = 10;
  WriteBatch balances;
  for (int i = 0; i < kAccounts; ++i) {
    ASSERT_TRUE(db().Put(Account(i), "100"));
    balances.Get(Account(i));
  }
  const auto pay = [&](int thread) {
    for (int i = 0; i < kTransfers; ++i) {
      const Status paid = Transfer(thread % kAccounts, (thread + 1) % kAccounts, thread);
      ASSERT_TRUE(paid) << paid.error();
      const auto audit = db().Execute(balances, {.timeout = 60s});
      ASSERT_TRUE(audit) << audit.error();
      int total = 0;
      for (const OpResult& balance : *audit) total += std::stoi(balance.value.value());
      EXPECT_EQ(total, 100 * kAccounts);
    }
  };
  std::vector<std::future<void>> threads;
  threads.reserve(kThreads);
  for (int i = 0; i < kThreads; ++i) threads.push_back(std::async(std::launch::async, pay, i));
  for (std::future<void>& thread : threads) thread.get();
  // Each round pays 4 + 9 into account 0 and 0 + 5 out of it; the others lose 2.
  EXPECT_EQ(Read(Account(0)), "180");
  for (int i = 1; i < kAccounts; ++i) EXPECT_EQ(Read(Account(i)), "80");
}

}  // namespace
}  // namespace decree
