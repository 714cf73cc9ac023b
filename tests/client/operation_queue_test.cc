#include "client/src/operation_queue.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/api/caller_fixture.h"

namespace decree::client {
namespace {

using Answers = std::vector<std::pair<std::uint64_t, Errc>>;

class OperationQueueTest : public CallerTest {
 protected:
  void TearDown() override { caller_.reset(); }  // before the queue
  bool Push(std::uint64_t call) {
    return queue_.Push(call, GetOperation("k"), [this, call](const OperationResult& result) {
      answers_.emplace_back(call, result.code);
    });
  }

  Answers answers_;
  OperationQueue queue_;
};

TEST_F(OperationQueueTest, OnlyTheFirstOperationOfABatchNeedsATask) {
  EXPECT_TRUE(Push(1));
  EXPECT_FALSE(Push(2));
  queue_.StartQueued(*caller_);
  EXPECT_TRUE(Push(3));
  executor_.RunFor(100ms);
  EXPECT_EQ(answers_, (Answers{{1, Errc::kOk}, {2, Errc::kOk}}));
}

TEST_F(OperationQueueTest, CancelsACallThatIsStillQueued) {
  EXPECT_TRUE(Push(1));
  EXPECT_FALSE(Push(2));
  queue_.Cancel(*caller_, 2);
  queue_.Cancel(*caller_, 2);
  queue_.Cancel(*caller_, 99);
  queue_.StartQueued(*caller_);
  executor_.RunFor(100ms);
  EXPECT_EQ(answers_, (Answers{{2, Errc::kCancelled}, {1, Errc::kOk}}));
}

TEST_F(OperationQueueTest, ClosingAnswersEveryCallOnce) {
  EXPECT_TRUE(Push(1));
  queue_.StartQueued(*caller_);
  EXPECT_TRUE(Push(2));
  queue_.RefuseQueued({Errc::kShuttingDown, "closing"});
  queue_.RefuseQueued({Errc::kShuttingDown, "closing"});
  caller_.reset();
  EXPECT_EQ(answers_, (Answers{{2, Errc::kShuttingDown}, {1, Errc::kCancelled}}));
}

TEST_F(OperationQueueTest, ARefusedCallMayQueueAnother) {
  EXPECT_TRUE(
      queue_.Push(1, GetOperation("k"), [this](const OperationResult&) { EXPECT_TRUE(Push(2)); }));
  queue_.RefuseQueued({Errc::kCancelled, "closing"});
  EXPECT_TRUE(answers_.empty());
  queue_.RefuseQueued({Errc::kCancelled, "closing"});
  EXPECT_EQ(answers_, (Answers{{2, Errc::kCancelled}}));
}

}  // namespace
}  // namespace decree::client
