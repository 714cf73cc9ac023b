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

// Each way to read, within one shard and across them, and after few reads and after many.
TEST_P(ClientTransactTest, NoRunSeesHalfOfATransfer) {
  using Reader = std::function<Result<std::string>(Transaction&, const std::string&)>;
  const auto text = [](const Result<Value>& found) -> Result<std::string> {
    if (found) return found->value;
    return found.error() == Errc::kNotFound ? Result<std::string>("") : found.error();
  };
  const std::vector<Reader> readers{
      [&](Transaction& txn, const std::string& key) { return text(txn.Get(key)); },
      [&](Transaction& txn, const std::string& key) { return text(txn.MultiGet({key, "x"})[0]); },
      [](Transaction& txn, const std::string& key) -> Result<std::string> {
        const Result<std::uint64_t> count = txn.Count({.prefix = key});
        return count ? Result<std::string>(std::string(*count, '$')) : count.error();
      }};
  for (const std::string tag : {"", "{one}"}) {
    for (int round = 0; round < 36; ++round) {
      const std::string here = tag + "here";
      const std::string there = tag + "there";
      const bool towards_first = round % 2 == 0;
      const int earlier_reads = round / 2 % 2 * 12;
      const auto place = [&](bool at_first) {
        return db().Batch(
            WriteBatch().Put(at_first ? here : there, "$").Del(at_first ? there : here));
      };
      ASSERT_TRUE(place(!towards_first));
      runs_ = 0;
      const auto audit = [&](Transaction& txn) -> Status {
        for (int i = 0; i < earlier_reads; ++i) (void)txn.Get(tag + Account(i));
        const Result<std::string> first = readers[round / 4 % 3](txn, here);
        if (++runs_ == 1) place(towards_first).value();
        const Result<std::string> second = readers[round / 12](txn, there);
        if (!second) return second.error();
        EXPECT_EQ(first.value() + *second, "$") << tag << " in round " << round;
        return {};
      };
      EXPECT_TRUE(db().Transact(audit, {.timeout = 60s}));
      EXPECT_EQ(runs_, 2);
    }
  }
}

TEST_P(ClientTransactTest, AKeyThatWasWrittenDuringTheRunIsNoConflictByItself) {
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(db().Put(Account(i), "old"));
  const auto read = [&](Transaction& txn) {
    for (int i = 0; i < 20; ++i) {
      if (i % 2 == 1) db().Put(Account(i), "new").value();
      EXPECT_EQ(txn.Get(Account(i)).value().value, i % 2 == 1 ? "new" : "old");
    }
    return Status();
  };
  EXPECT_TRUE(db().Transact(read, {.timeout = 60s, .max_runs = 1}));
}

// The versions that a run fetches at some read include this write, and prove nothing by themselves.
TEST_P(ClientTransactTest, NoLaterReadSeesAWriteThatTheFirstOneMissed) {
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(db().Put(Account(i), "old"));
  for (int last = 1; last < 20; ++last) {
    runs_ = 0;
    const auto read = [&](Transaction& txn) -> Status {
      for (int i = 0; i < last; ++i) txn.Get(Account(i)).value();
      const std::string mark = std::to_string(last);
      if (++runs_ == 1)
        db().Batch(WriteBatch().Put(Account(0), mark).Put(Account(last), mark)).value();
      const Result<Value> later = txn.Get(Account(last));
      EXPECT_EQ(later.has_value(), runs_ == 2) << last;
      return later ? Status() : later.error();
    };
    EXPECT_TRUE(db().Transact(read, {.timeout = 60s}));
  }
}

TEST_P(ClientTransactTest, AnErrorEndsTheTransactionAlthoughItsReadsHaveChanged) {
  const auto cancel_once = [&](Transaction& txn) -> Status {
    txn.Add("stock", -1).value();
    if (++runs_ % 2 == 0) return {};
    db().Add("stock", 5).value();
    if (runs_ == 1) return Errc::kCancelled;
    throw std::runtime_error("cancelled");
  };
  EXPECT_EQ(db().Transact(cancel_once, {.timeout = 60s}).error(), Errc::kCancelled);
  ++runs_;
  EXPECT_THROW((void)db().Transact(cancel_once, {.timeout = 60s}), std::runtime_error);
  EXPECT_EQ(Read("stock"), "10");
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
