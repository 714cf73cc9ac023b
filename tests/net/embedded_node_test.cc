// decree::Node and its clients inside one process, with one worker: whoever waits on it hangs.
#include <gtest/gtest.h>

#include <cstdio>
#include <fstream>
#include <future>
#include <thread>

#include "decree/node.h"
#include "kv/base/frame.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

class EmbeddedNodeTest : public ::testing::Test {
 protected:
  EmbeddedNodeTest() {
    NodeOptions options;
    options.dirs = {dir_.path()};
    options.shards = 2;
    options.workers = 1;
    auto node = Node::Open(std::move(options));
    EXPECT_TRUE(node) << node.error().ToString();
    node_ = std::move(*node);
  }

  store::TempDir dir_;
  std::unique_ptr<Node> node_;
};

TEST_F(EmbeddedNodeTest, BlockingCallsOfAnyClientInsideAHandlerAreRefused) {
  Client db = node_->client();
  Client other = node_->client();
  std::promise<std::vector<Errc>> inside;
  db.AsyncPut("k", "v", [&](Result<Version>) {
    inside.set_value({db.Get("k").error().code(), other.Get("k").error().code(),
                      other.ShardCount().error().code(), node_->StatusJson().error().code(),
                      node_->client().Put("k", "w").error().code()});
  });
  EXPECT_EQ(inside.get_future().get(), std::vector<Errc>(5, Errc::kInvalidArgument));
  EXPECT_EQ(db.Get("k")->value, "v");
}

TEST_F(EmbeddedNodeTest, AWatchHandlerNeverRunsOnTheThreadOfAWrite) {
  Client db = node_->client();
  WatchStream watch = db.Watch({.prefix = "k"}).value();
  for (int i = 0; i < 200; ++i) {
    std::promise<std::thread::id> handler;
    watch.AsyncNext([&](auto&&) { handler.set_value(std::this_thread::get_id()); });
    for (int other = 0; other < 3; ++other) ASSERT_TRUE(db.Put("other", "v"));  // the watch waits
    ASSERT_TRUE(db.Put("k", "v"));
    ASSERT_NE(handler.get_future().get(), std::this_thread::get_id());
  }
}

TEST_F(EmbeddedNodeTest, AMemoryBudgetBelowTheMinimumIsRefused) {
  const auto node = Node::Open({.dirs = {dir_.Sub("other")}, .memory_bytes = 1 << 20});
  ASSERT_EQ(node.error(), Errc::kInvalidArgument);
  EXPECT_EQ(node.error().detail(), "memory_bytes: 1048576 is below the minimum of 128 MiB");
}

TEST_F(EmbeddedNodeTest, ABatchIsDoneOrNotAsAWhole) {
  Client db = node_->client();
  WriteBatch batch;
  batch.PutIfAbsent("{t}a", "1", {.ttl = std::chrono::hours(1)}).Put("{t}b", "2");
  const auto done = db.Batch(batch);
  ASSERT_TRUE(done) << done.error().ToString();
  EXPECT_EQ(db.Get("{t}b")->version, done->at(1));
  EXPECT_TRUE(db.Get("{t}a")->expires_at);
  const auto again = db.Batch(batch);
  EXPECT_EQ(again.error(), Errc::kPreconditionFailed);
  EXPECT_EQ(db.Get("{t}b")->version, done->at(1));
}

TEST_F(EmbeddedNodeTest, AWriteSentAgainUnderItsKeyGetsTheFirstAnswer) {
  const auto first = node_->client().Put("k", "1", {.idempotency_key = "a"});
  ASSERT_TRUE(first) << first.error().ToString();
  Client db = node_->client();  // with a session of its own
  ASSERT_TRUE(db.Put("k", "2"));
  EXPECT_EQ(*db.Put("k", "1", {.idempotency_key = "a"}), *first);
  EXPECT_EQ(db.Get("k")->value, "2") << "it did not run again";
  EXPECT_EQ(db.Put("k", "3", {.idempotency_key = "a"}).error(), Errc::kImpossible);
  EXPECT_TRUE(*db.Del("k", {.idempotency_key = "a"})) << "a key counts for one kind of write";
  EXPECT_TRUE(*db.Del("k", {.idempotency_key = "a"})) << "as the first time";
}

TEST_F(EmbeddedNodeTest, TheKeyOfABatchIsTakenForEveryShard) {
  Client db = node_->client();
  const BatchOptions keyed{.idempotency_key = "a"};
  const auto first = db.Batch(WriteBatch().Put("{t}a", "1").Del("{t}b"), keyed);
  ASSERT_TRUE(first) << first.error().ToString();
  EXPECT_EQ(*db.Batch(WriteBatch().Put("{t}a", "1").Del("{t}b"), keyed), *first);
  for (int i = 0; i < 8; ++i) {  // of both shards
    const std::string key = "k" + std::to_string(i);
    EXPECT_EQ(db.Batch(WriteBatch().Put(key, "1"), keyed).error(), Errc::kImpossible);
    EXPECT_EQ(db.Get(key).error(), Errc::kNotFound);
  }
}

TEST_F(EmbeddedNodeTest, AClientWithCallsUnderWayIsDestroyedInsideAnothersHandler) {
  Client db = node_->client();
  auto other = std::make_unique<Client>(node_->client());
  std::promise<void> destroyed, answered;
  db.AsyncPut("k", "v", [&](Result<Version>) {
    other->AsyncPut("k", "w", [&](Result<Version>) { answered.set_value(); });
    other.reset();
    destroyed.set_value();
  });
  destroyed.get_future().wait();
  answered.get_future().wait();
}

TEST_F(EmbeddedNodeTest, TheDestructorOfAClientDoesNotWaitForItsHandlers) {
  auto db = std::make_unique<Client>(node_->client());
  std::promise<void> entered, released, left;
  db->AsyncPut("k", "v", [&](Result<Version>) {
    entered.set_value();
    released.get_future().wait();
    left.set_value();
  });
  entered.get_future().wait();
  db.reset();
  released.set_value();
  left.get_future().wait();
}

TEST_F(EmbeddedNodeTest, AHandlerThatIsAnsweredByStopMayCallOnceMore) {
  Client db = node_->client();
  std::vector<Errc> codes;
  std::promise<void> entered, released;
  db.AsyncPut("k", "v", [&](Result<Version>) {
    entered.set_value();
    released.get_future().wait();
  });
  entered.get_future().wait();
  for (int i = 0; i < 8; ++i) {  // wait in the mailbox of the worker, which is busy
    db.AsyncGet("k", [&](Result<Value>) { codes.push_back(db.Get("k").error().code()); });
  }
  released.set_value();
  node_->Stop(std::chrono::milliseconds(0));
  EXPECT_EQ(codes.size(), 8u);
  EXPECT_EQ(db.Get("k").error(), Errc::kShuttingDown);
}

// A node goes on without a disk that does not open, and others replace its copies. Not for this.
TEST(NodeOpenTest, ADirectoryThatANewerDecreeUsedIsNoLostDisk) {
  const store::TempDir dir;
  const auto open = [&dir] {
    NodeOptions options;
    options.dirs = {dir.Sub("a"), dir.Sub("b")};
    options.shards = 2;
    options.workers = 1;
    return Node::Open(std::move(options));
  };
  ASSERT_TRUE(open());
  std::string identity = "decree data directory\nformat 9\n";
  char check[17];
  std::snprintf(check, sizeof check, "%016llx", static_cast<unsigned long long>(Hash64(identity)));
  std::ofstream(dir.Sub("b/IDENTITY")) << identity << "check " << check << "\n";
  const auto refused = open();
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().detail().find("a newer Decree wrote it"), std::string::npos)
      << refused.error().ToString();
}

}  // namespace
}  // namespace decree
