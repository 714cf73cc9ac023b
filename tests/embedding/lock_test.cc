#include "decree/lock.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <future>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "client/src/remote_backend.h"
#include "decree/node.h"
#include "kv/routing/operation.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

using namespace std::chrono_literals;

// Long enough that no test depends on how fast it runs.
constexpr std::chrono::milliseconds kLongTime = 10min;

// Passes calls to a real backend, and can lose puts or their responses.
class LossyBackend final : public ClientBackend {
 public:
  explicit LossyBackend(std::shared_ptr<ClientBackend> inner) : inner_(std::move(inner)) {}

  std::atomic<int> responses_to_lose{0};  // these puts are applied, but report kOutcomeUnknown
  std::atomic<bool> stall_puts{false};    // neither applied nor answered
  // The next put reports kOutcomeUnknown, and is applied just before the one after it.
  std::atomic<bool> delay_put{false};
  // The response to the next put takes a second, and later puts fail.
  std::atomic<bool> answer_last_put_late{false};
  std::atomic<int> gets{0};

  // Returns the key of that watch, counted from 1.
  std::string AwaitWatch(std::size_t number) {
    std::unique_lock guard(mutex_);
    changed_.wait(guard, [&] { return watches_.size() >= number; });
    return watches_[number - 1]->scope.text;
  }

  void AwaitMorePuts(int count) {
    std::unique_lock guard(mutex_);
    const int wanted = puts_ + count;
    changed_.wait(guard, [&] { return puts_ >= wanted; });
  }

  void Start(std::uint64_t call, Operation operation, OperationCallback done) override {
    gets += operation.kind == OperationKind::kGet ? 1 : 0;
    if (operation.watch) {
      const std::lock_guard guard(mutex_);
      if (std::ranges::count(watches_, operation.watch) == 0) watches_.push_back(operation.watch);
      changed_.notify_all();
    }
    if (operation.kind != OperationKind::kPut) {
      return inner_->Start(call, std::move(operation), std::move(done));
    }
    if (stall_puts) return;
    if (fails_puts_) return Post([done = std::move(done)] { done({Errc::kUnavailable}); });
    if (delay_put.exchange(false)) {
      delayed_ = std::move(operation);
      return Post([done = std::move(done)] { done({.code = Errc::kOutcomeUnknown}); });
    }
    std::unique_lock taking(mutex_);
    std::optional<Operation> late = std::exchange(delayed_, std::nullopt);
    taking.unlock();
    if (late) {
      const auto applied = std::make_shared<std::promise<Errc>>();
      std::future<Errc> code = applied->get_future();
      inner_->Start(call, *std::move(late),
                    [applied](OperationResult&& result) { applied->set_value(result.code); });
      EXPECT_EQ(code.get(), Errc::kOk);
    }
    inner_->Start(call, std::move(operation),
                  [this, done = std::move(done)](OperationResult&& result) {
                    std::unique_lock guard(mutex_);
                    if (answer_last_put_late.exchange(false)) {
                      fails_puts_ = true;
                      changed_.wait_for(guard, 1s, [] { return false; });
                    }
                    puts_ += result.code == Errc::kOk ? 1 : 0;
                    changed_.notify_all();
                    if (responses_to_lose == 0) return done(std::move(result));
                    --responses_to_lose;
                    done({.code = Errc::kOutcomeUnknown});
                  });
  }
  void Cancel(std::uint64_t call) override { inner_->Cancel(call); }
  void Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) override {
    inner_->Admin(std::move(call), std::move(done));
  }
  void CountShards(std::chrono::milliseconds timeout,
                   std::function<void(Result<std::uint32_t>)> done) override {
    inner_->CountShards(timeout, std::move(done));
  }
  void Post(std::function<void()> task) override { inner_->Post(std::move(task)); }
  bool OnOwnThread() const override { return inner_->OnOwnThread(); }
  void Close() override { inner_->Close(); }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int puts_ = 0;
  std::atomic<bool> fails_puts_{false};
  std::vector<std::shared_ptr<const WatchSpec>> watches_;
  std::optional<Operation> delayed_;
  const std::shared_ptr<ClientBackend> inner_;
};

class LockTest : public ::testing::Test {
 protected:
  LockOptions Renewing(std::chrono::milliseconds ttl = kLongTime) {
    return {.ttl = ttl, .renew_interval = 5ms, .on_lost = [this](const Error& reason) {
              lost_.set_value(reason);
            }};
  }
  Result<Lock> Try() const { return Lock::TryAcquire(db_, "lock", {.ttl = kLongTime}); }
  bool KeyExists() const { return db_.Get("lock").has_value(); }
  // Returns the prefix of their keys.
  std::string AwaitWaiters(std::size_t count) const {
    while (true) {
      const std::vector<Row> rows = db_.Scan({.prefix = "lock#waiters-"}).value().rows;
      if (rows.size() == count) return rows[0].key.substr(0, rows[0].key.find('}') + 1);
    }
  }
  std::string QueuePrefix() const {
    Lock holder = Try().value();
    auto waiter = std::async(std::launch::async, [this] {
      return Lock::Acquire(db_, "lock", kLongTime, {.ttl = kLongTime}).has_value();
    });
    std::string prefix = AwaitWaiters(1);
    EXPECT_TRUE(holder.Release());
    EXPECT_TRUE(waiter.get());
    return prefix;
  }

  const store::TempDir dir_;
  const std::unique_ptr<Node> node_ =
      Node::Open({.dirs = {dir_.path()}, .listen = "127.0.0.1:0", .shards = 2, .workers = 1})
          .value();
  const ClientOptions remote_{.endpoints = {"127.0.0.1:" + std::to_string(node_->rpc_port())},
                              .timeout = 60s};
  const Client db_ = Client::Connect(remote_).value();
  const std::shared_ptr<LossyBackend> lossy_ =
      std::make_shared<LossyBackend>(client::ConnectRemote(remote_).value());
  const Client lossy_db_{lossy_, 60s};
  std::promise<Error> lost_;
};

TEST_F(LockTest, ExcludesOthersUntilItIsDestroyed) {
  Version first;
  {
    const auto lock = Lock::TryAcquire(db_, "lock", {.ttl = kLongTime, .owner = "ada"});
    ASSERT_TRUE(lock) << lock.error();
    EXPECT_TRUE(lock->held());
    first = lock->fencing_token();
    EXPECT_TRUE(db_.Get("lock")->value.starts_with("ada "));
    EXPECT_EQ(Lock::TryAcquire(db_, "lock", {.owner = "ada"}).error(), Errc::kConflict);
    EXPECT_EQ(Lock::Acquire(db_, "lock", 20ms).error(), Errc::kDeadlineExceeded);
  }
  EXPECT_FALSE(KeyExists());
  EXPECT_GT(Try().value().fencing_token(), first);
}

TEST_F(LockTest, ContendersTakeTurnsWithIncreasingTokens) {
  std::atomic<int> holders{0};
  std::atomic<std::uint64_t> last_token{0};
  std::vector<std::jthread> contenders(3);
  for (std::jthread& contender : contenders) {
    contender = std::jthread([&] {
      for (int turn = 0; turn < 4; ++turn) {
        const auto lock = Lock::Acquire(db_, "lock", std::chrono::milliseconds::max(), Renewing());
        ASSERT_TRUE(lock) << lock.error();
        EXPECT_EQ(++holders, 1);
        EXPECT_LT(last_token.exchange(lock->fencing_token().value), lock->fencing_token().value);
        EXPECT_TRUE(db_.Put("work", "done"));
        --holders;
      }
    });
  }
  contenders.clear();
  EXPECT_FALSE(KeyExists());
}

TEST_F(LockTest, WaitersAreServedInOrderBehindAHolderThatKnowsNoQueue) {
  ASSERT_TRUE(db_.Put("lock", "of release 0.2.0"));
  std::vector<std::future<Version>> tokens;
  for (std::size_t waiter = 1; waiter <= 5; ++waiter) {
    tokens.push_back(std::async(std::launch::async, [this] {
      return Lock::Acquire(db_, "lock", kLongTime, {.ttl = kLongTime}).value().fencing_token();
    }));
    AwaitWaiters(waiter);
  }
  EXPECT_EQ(Lock::Acquire(db_, "lock", 20ms).error(), Errc::kDeadlineExceeded);
  AwaitWaiters(5);
  ASSERT_TRUE(db_.Del("lock"));
  Version last = Lock::Acquire(db_, "lock", kLongTime, {.ttl = kLongTime}).value().fencing_token();
  for (auto token = tokens.rbegin(); token != tokens.rend(); ++token) {
    const Version earlier = token->get();
    EXPECT_LT(earlier, std::exchange(last, earlier));
  }
  EXPECT_EQ(db_.Count().value(), 0U);
}

TEST_F(LockTest, AWaiterSendsNoGetsWhileTheLockIsRenewed) {
  Lock holder = Lock::TryAcquire(lossy_db_, "lock", Renewing()).value();
  auto waiter = std::async(std::launch::async, [this] {
    return Lock::Acquire(lossy_db_, "lock", kLongTime, {.ttl = kLongTime}).has_value();
  });
  AwaitWaiters(1);
  lossy_->AwaitMorePuts(100);
  EXPECT_LE(lossy_->gets, 8);
  EXPECT_TRUE(holder.Release());
  EXPECT_TRUE(waiter.get());
}

TEST_F(LockTest, WaitersThatHaveDiedAreSkipped) {
  const std::string queue = QueuePrefix();
  for (const char* id : {"dead", "also dead"}) ASSERT_TRUE(db_.Put(queue + id, ""));
  EXPECT_TRUE(Lock::Acquire(db_, "lock", kLongTime, {.ttl = kLongTime}));
  EXPECT_EQ(db_.Count().value(), 0U);
}

TEST_F(LockTest, OnlyTheFirstWaiterWatchesTheLock) {
  Lock holder = Try().value();
  std::vector<std::future<bool>> waiters;
  for (std::size_t count = 1; count <= 3; ++count) {
    waiters.push_back(std::async(std::launch::async, [this] {
      return Lock::Acquire(lossy_db_, "lock", kLongTime, {.ttl = kLongTime}).has_value();
    }));
    EXPECT_EQ(lossy_->AwaitWatch(count) == "lock", count == 1);
  }
  EXPECT_TRUE(holder.Release());
  for (std::future<bool>& waiter : waiters) EXPECT_TRUE(waiter.get());
}

// The key's TTL runs from when the write was applied, however late its response is.
TEST_F(LockTest, ALateResponseToARenewalDoesNotExtendTheLock) {
  LockOptions options = Renewing(2s);
  options.safety_margin = 0ms;
  const auto lock = Lock::Acquire(lossy_db_, "lock", kLongTime, options);
  ASSERT_TRUE(lock) << lock.error();
  lossy_->answer_last_put_late = true;
  while (KeyExists()) continue;
  EXPECT_FALSE(lock->held());
}

TEST_F(LockTest, ALateResponseToTheFirstWriteDoesNotExtendTheLock) {
  lossy_->answer_last_put_late = true;
  const auto lock = Lock::TryAcquire(lossy_db_, "lock", {.ttl = 2s, .safety_margin = 0ms});
  while (KeyExists()) continue;
  EXPECT_FALSE(lock && lock->held());
}

TEST_F(LockTest, AWriteThatOutlastsTheTtlLessItsMarginAcquiresNothing) {
  lossy_->answer_last_put_late = true;
  EXPECT_FALSE(Lock::TryAcquire(lossy_db_, "lock", {.ttl = 2s, .safety_margin = 1s}));
}

TEST_F(LockTest, WaitersWithShortTimeoutsRemoveADeadOneToo) {
  const std::string queue_key = QueuePrefix() + "dead";
  ASSERT_TRUE(db_.Put(queue_key, ""));
  for (int tries = 0; tries < 20 && db_.Get(queue_key); ++tries) {
    (void)Lock::Acquire(db_, "lock", 400ms, {.ttl = kLongTime});
  }
  EXPECT_FALSE(db_.Get(queue_key));
}

TEST_F(LockTest, AKeyTooLongForAQueueCanBeWaitedFor) {
  const std::string key(kMaxKeyBytes, 'k');
  ASSERT_TRUE(db_.Put(key, "holder", {.ttl = 100ms}));
  EXPECT_TRUE(Lock::Acquire(db_, key, kLongTime, {.ttl = kLongTime}));
}

TEST_F(LockTest, RenewalsExtendTheExpiryAndKeepTheToken) {
  const auto lock = Lock::TryAcquire(lossy_db_, "lock", Renewing());
  ASSERT_TRUE(lock) << lock.error();
  const Version token = lock->fencing_token();
  const Value before = db_.Get("lock").value();
  lossy_->AwaitMorePuts(10);
  EXPECT_GT(db_.Get("lock")->expires_at, before.expires_at);
  EXPECT_EQ(lock->fencing_token(), token);
  EXPECT_TRUE(lock->held());
}

TEST_F(LockTest, AnAcquisitionWithALostResponseIsRecognised) {
  lossy_->responses_to_lose = 1;
  const auto lock = Lock::TryAcquire(lossy_db_, "lock", {.ttl = kLongTime});
  ASSERT_TRUE(lock) << lock.error();
  EXPECT_EQ(lossy_->responses_to_lose, 0);
  EXPECT_EQ(lock->fencing_token(), db_.Get("lock")->version);
}

TEST_F(LockTest, AnAcquisitionThatArrivesLateIsRecognised) {
  lossy_->delay_put = true;
  const auto lock = Lock::TryAcquire(lossy_db_, "lock", {.ttl = kLongTime});
  ASSERT_TRUE(lock) << lock.error();
  EXPECT_EQ(lock->fencing_token(), db_.Get("lock")->version);
}

TEST_F(LockTest, AnAcquisitionThatIsNeverConfirmedFails) {
  lossy_->responses_to_lose = 1000;
  EXPECT_EQ(Lock::TryAcquire(lossy_db_, "lock").error(), Errc::kOutcomeUnknown);
}

TEST_F(LockTest, RenewalsWithLostResponsesNeitherLoseNorLeakTheLock) {
  auto lock = Lock::TryAcquire(lossy_db_, "lock", Renewing());
  ASSERT_TRUE(lock) << lock.error();
  lossy_->responses_to_lose = 1'000'000;
  lossy_->AwaitMorePuts(3);
  EXPECT_TRUE(lock->held());
  EXPECT_TRUE(lock->Release());
  EXPECT_FALSE(lock->held());
  EXPECT_FALSE(KeyExists());
}

TEST_F(LockTest, AHolderThatCannotRenewGivesUpBeforeTheNextOneAcquires) {
  const auto lock = Lock::Acquire(lossy_db_, "lock", kLongTime, Renewing(2s));
  ASSERT_TRUE(lock) << lock.error();
  lossy_->stall_puts = true;
  const auto next = Lock::Acquire(db_, "lock", kLongTime, {.ttl = kLongTime});
  ASSERT_TRUE(next) << next.error();
  EXPECT_FALSE(lock->held());
  EXPECT_EQ(lost_.get_future().get(), Errc::kDeadlineExceeded);
  EXPECT_GT(next->fencing_token(), lock->fencing_token());
}

TEST_F(LockTest, ALostLockLeavesTheKeyOfItsSuccessorAlone) {
  auto lock = Lock::TryAcquire(db_, "lock", Renewing());
  ASSERT_TRUE(lock) << lock.error();
  ASSERT_TRUE(db_.Del("lock"));
  const auto next = Try();
  ASSERT_TRUE(next) << next.error();
  EXPECT_EQ(lost_.get_future().get(), Errc::kConflict);
  EXPECT_FALSE(lock->held());
  EXPECT_TRUE(lock->Release());
  EXPECT_EQ(db_.Get("lock").value().version, next->fencing_token());
}

TEST_F(LockTest, TheLossCallbackMayRelease) {
  Result<Lock> lock = Errc::kCancelled;
  std::promise<void> assigned;
  std::promise<Status> released;
  LockOptions options = Renewing();
  options.on_lost = [&](const Error&) {
    assigned.get_future().get();
    released.set_value(lock->Release());
  };
  lock = Lock::TryAcquire(db_, "lock", options);
  ASSERT_TRUE(lock) << lock.error();
  assigned.set_value();
  ASSERT_TRUE(db_.Put("lock", "other"));
  EXPECT_TRUE(released.get_future().get());
  EXPECT_TRUE(lock->Release());
  EXPECT_EQ(db_.Get("lock").value().value, "other");
}

TEST_F(LockTest, AssignmentReleasesThePreviousLock) {
  Lock lock = Try().value();
  lock = Lock::TryAcquire(db_, "other", {.ttl = kLongTime}).value();
  EXPECT_FALSE(KeyExists());
  EXPECT_TRUE(lock.held());
  EXPECT_TRUE(db_.Get("other"));
}

TEST_F(LockTest, BadArgumentsFailWithoutWaiting) {
  const std::vector<LockOptions> bad = {{.ttl = 0s},
                                        {.ttl = 1999ms},
                                        {.safety_margin = -1ms},
                                        {.renew_interval = -1ms},
                                        {.renew_interval = 9s}};
  for (const LockOptions& options : bad) {
    EXPECT_EQ(Lock::Acquire(db_, "lock", kLongTime, options).error(), Errc::kInvalidArgument);
  }
  EXPECT_EQ(Lock::Acquire(db_, "", kLongTime).error(), Errc::kInvalidArgument);
  EXPECT_FALSE(Lock::TryAcquire(db_, "lock", {.ttl = std::chrono::milliseconds::max()}));
  EXPECT_FALSE(KeyExists());
}

}  // namespace
}  // namespace decree
