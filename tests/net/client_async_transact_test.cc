// Client::AsyncTransact on a real node.
#include <boost/asio/use_future.hpp>
#include <future>
#include <stdexcept>
#include <vector>

#include "client/src/transact_run.h"
#include "tests/net/client_fixture.h"

namespace decree {
namespace {

using namespace std::chrono_literals;

class ClientAsyncTransactTest : public NodeAndClient {
 protected:
  std::future<Status> Start(Transaction::Function function) const {
    return db().AsyncTransact(std::move(function), {.timeout = 10min}, boost::asio::use_future);
  }
};
INSTANTIATE_TEST_SUITE_P(OverTheNetwork, ClientAsyncTransactTest, ::testing::Bool());

TEST_P(ClientAsyncTransactTest, MoreTransactionsThanThreadsAllCommit) {
  std::promise<void> submitted;
  const std::shared_future<void> go = submitted.get_future().share();
  std::vector<std::future<Status>> ended(detail::TransactThreads::kMaxThreads + 8);
  for (std::size_t i = 0; i < ended.size(); ++i) {
    ended[i] = Start([go, key = "counter/" + std::to_string(i / 2)](Transaction& txn) {
      go.wait();
      const Result<Value> count = txn.Get(key);
      txn.Put(key, (count ? count->value : "") + "+");
      return Status();
    });
  }
  submitted.set_value();
  for (std::future<Status>& status : ended) EXPECT_TRUE(status.get());
  for (std::size_t i = 0; i < ended.size() / 2; ++i) {
    EXPECT_EQ(Read("counter/" + std::to_string(i)), "++");
  }
}

TEST_P(ClientAsyncTransactTest, ATransactionTimesOutWhileAllThreadsAreBusy) {
  std::promise<void> timed_out;
  const std::shared_future<void> go = timed_out.get_future().share();
  const auto waits = [go](Transaction&) {
    go.wait();
    return Status();
  };
  std::vector<std::future<Status>> busy(detail::TransactThreads::kMaxThreads);
  for (std::future<Status>& status : busy) status = Start(waits);
  auto late = db().AsyncTransact(waits, {.timeout = 50ms}, boost::asio::use_future);
  EXPECT_EQ(late.wait_for(60s), std::future_status::ready);
  timed_out.set_value();
  EXPECT_EQ(late.get().error(), Errc::kDeadlineExceeded);
  for (std::future<Status>& status : busy) EXPECT_TRUE(status.get());
}

TEST_P(ClientAsyncTransactTest, AnExceptionBecomesAnErrorAndWritesNothing) {
  const Status ended = Start([](Transaction& txn) -> Status {
                         txn.Put("key", "value");
                         throw std::runtime_error("no funds");
                       }).get();
  EXPECT_EQ(ended.error(), Errc::kInvalidArgument);
  EXPECT_TRUE(ended.error().detail().ends_with("no funds")) << ended.error();
  EXPECT_EQ(Read("key"), "not_found");
  EXPECT_EQ(Start(nullptr).get().error(), Errc::kInvalidArgument);
}

TEST_P(ClientAsyncTransactTest, DestroyingTheClientCancelsItWithoutWaitingForTheFunction) {
  std::promise<void> running;
  std::promise<void> destroyed;
  std::future<Status> ended = Start([&](Transaction& txn) {
    running.set_value();
    destroyed.get_future().wait();
    txn.Put("key", "value");
    return Status();
  });
  running.get_future().wait();
  db_.reset();
  destroyed.set_value();
  EXPECT_EQ(ended.get().error(), Errc::kCancelled);
  EXPECT_EQ(node_->client().Get("key").error(), Errc::kNotFound);
}

TEST_P(ClientAsyncTransactTest, ErrorsNameTheTransactionAndTheOption) {
  const auto always_conflicts = [this](Transaction& txn) {
    (void)txn.Get("key");
    EXPECT_TRUE(db().Put("key", "changed"));
    return Status();
  };
  const Status conflict = db().Transact(always_conflicts, {.timeout = 10min, .max_runs = 2});
  EXPECT_TRUE(conflict.error().detail().ends_with("raise TransactOptions::max_runs"));
  const auto too_slow = [](Transaction& txn) {
    for (int number = 0;; ++number) {
      const Error error = txn.Get("absent/" + std::to_string(number)).error();
      if (error != Errc::kNotFound) return Status(error);
    }
  };
  const std::string late = db().Transact(too_slow, {.timeout = 1ms}).error().detail();
  // A get reads its key, and then validates the earlier ones.
  EXPECT_TRUE(late.starts_with("the transaction failed to read a key") ||
              late.starts_with("the transaction failed to check its reads"))
      << late;
  EXPECT_TRUE(late.ends_with("raise TransactOptions::timeout")) << late;
}

TEST_P(ClientAsyncTransactTest, BothFormsRunAgainIfAConflictingReadThrows) {
  for (const bool async : {false, true}) {
    ASSERT_TRUE(db().Batch(WriteBatch().Put("pointer", "a").Put("a", "1")));
    int runs = 0;
    const auto follow = [&](Transaction& txn) {
      const std::string target = txn.Get("pointer").value().value;
      if (++runs == 1) db().Batch(WriteBatch().Put("pointer", "b").Put("b", "1").Del("a")).value();
      txn.Put("copy", txn.Get(target).value().value);
      return Status();
    };
    EXPECT_TRUE(async ? Start(follow).get() : db().Transact(follow, {.timeout = 10min}));
    EXPECT_EQ(runs, 2);
  }
  const auto reads_absent = [](Transaction& txn) {
    txn.Del("copy");
    txn.Get("a").value();
    return Status();
  };
  EXPECT_THROW((void)db().Transact(reads_absent, {.timeout = 10min}), std::exception);
  EXPECT_EQ(Read("copy"), "1");
}

}  // namespace
}  // namespace decree
