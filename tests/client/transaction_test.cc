// Client::Transact when the store does not answer. The rest: tests/net/client_transact_test.cc.
#include "decree/transaction.h"

#include <gtest/gtest.h>

#include "decree/client.h"
#include "tests/client/fake_store.h"

namespace decree {
namespace {

class TransactionTest : public ::testing::Test {
 protected:
  TransactionTest() { EXPECT_TRUE(db_.Put("k", "v")); }  // opens the connection and the session

  test::FakeStore store_;
  const Client db_ =
      Client::Connect({.endpoints = {store_.address()}, .timeout = std::chrono::seconds(10)})
          .value();
  const TransactOptions brief_{.timeout = std::chrono::milliseconds(500)};
  int runs_ = 0;
};

TEST_F(TransactionTest, ACommitWithAnUnknownOutcomeIsNotRunAgain) {
  store_.swallow_writes = true;
  const auto write = [this](Transaction& txn) {
    ++runs_;
    txn.Put("k", "w");
    return Status();
  };
  EXPECT_EQ(db_.Transact(write, brief_).error(), Errc::kOutcomeUnknown);
  EXPECT_EQ(runs_, 1);
}

TEST_F(TransactionTest, AnErrorOfTheFunctionNeedsNoRequest) {
  store_.swallow_writes = true;
  const auto refuse = [](Transaction& txn) {
    EXPECT_TRUE(txn.Get("k"));
    return Status(Errc::kImpossible);
  };
  EXPECT_EQ(db_.Transact(refuse).error(), Errc::kImpossible);
}

TEST_F(TransactionTest, AFailedReadIsNotMistakenForAnAbsentKey) {
  store_.swallow_reads = true;
  const auto create = [](Transaction& txn) {
    if (!txn.Get("k")) txn.Put("k", "new");
    return Status();
  };
  EXPECT_EQ(db_.Transact(create, brief_).error(), Errc::kUnavailable);
  store_.swallow_reads = false;
  EXPECT_EQ(db_.Get("k")->value, "v");
}

TEST_F(TransactionTest, BadArgumentsAreRefusedBeforeTheFunctionRuns) {
  const auto count = [this](Transaction&) {
    ++runs_;
    return Status();
  };
  EXPECT_EQ(db_.Transact(nullptr).error(), Errc::kInvalidArgument);
  EXPECT_EQ(db_.Transact(count, {.retry = {.backoff_first = {}}}).error(), Errc::kInvalidArgument);
  EXPECT_EQ(db_.Transact(count, {.timeout = std::chrono::seconds(-1)}).error(),
            Errc::kDeadlineExceeded);
  EXPECT_EQ(runs_, 0);
}

}  // namespace
}  // namespace decree
