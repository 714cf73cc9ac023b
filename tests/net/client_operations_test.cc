// Batches across shards, counters, touch, reverse scans, counts and deletes on a real node.
#include <boost/asio/use_future.hpp>
#include <fstream>
#include <limits>
#include <set>
#include <vector>

#include "kv/auth/token.h"
#include "tests/net/client_fixture.h"

namespace decree {
namespace {

using namespace std::chrono_literals;

class ClientOperationsTest : public NodeAndClient {
 protected:
  // The keys "p/1000" and upward.
  void Fill(int count) const {
    std::vector<KeyWrite> writes;
    writes.reserve(static_cast<std::size_t>(count));
    for (int i = 0; i < count; ++i) writes.push_back({"p/" + std::to_string(1000 + i), "v"});
    for (const Result<Version>& put : db().MultiWrite(writes, {.timeout = 30s})) {
      ASSERT_TRUE(put) << put.error();
    }
  }
};
INSTANTIATE_TEST_SUITE_P(OverTheNetwork, ClientOperationsTest, ::testing::Bool());

TEST_P(ClientOperationsTest, ABatchAcrossShardsIsDoneOrNotAsAWhole) {
  WriteBatch batch;
  for (int i = 0; i < 32; ++i) batch.Put("k" + std::to_string(i), "v");
  const auto refused = db().Batch(WriteBatch(batch).Check("absent", Version{7}));
  ASSERT_EQ(refused.error(), Errc::kPreconditionFailed) << refused.error();
  EXPECT_EQ(refused.error().detail(), "operation 32: the key does not exist");
  EXPECT_EQ(db().Count().value(), 0u);
  const auto done = db().Batch(batch);
  ASSERT_TRUE(done) << done.error();
  for (std::size_t i = 0; i < 32; ++i) {
    EXPECT_EQ(db().Get("k" + std::to_string(i)).value().version, done->at(i));
  }
}

TEST_P(ClientOperationsTest, ExecuteReturnsTheResultOfEachOperation) {
  const Version before = db().Put("a", "old", {.ttl = 1h}).value();
  const auto expiry = db().Get("a")->expires_at;
  ASSERT_TRUE(db().Batch(WriteBatch().Put("empty", "").Put("gone", "1").Put("kept", "1")));
  WriteBatch batch;
  batch.Put("a", "new").Get("a").Get("absent").Get("empty").Add("n", -5).Del("gone");
  const auto done = db().Execute(batch.Touch("kept", 1h), {.idempotency_key = "once"});
  ASSERT_TRUE(done) << done.error();
  const std::vector<OpResult>& ops = *done;
  EXPECT_TRUE(ops[0].version > before && !ops[0].value && !ops[0].created);
  EXPECT_TRUE(ops[1].version == before && ops[1].value == "old" && ops[1].expires_at == expiry);
  EXPECT_TRUE(ops[2].version == Version{} && !ops[2].value);
  EXPECT_EQ(ops[3].value, "");
  EXPECT_TRUE(ops[4].value == "-5" && ops[4].created);
  EXPECT_TRUE(ops[5].created);
  EXPECT_TRUE(ops[6].expires_at && ops[6].expires_at == db().Get("kept")->expires_at);
  EXPECT_EQ(db().Execute(batch, {.idempotency_key = "once"}).value().at(1).value, "old");
  EXPECT_EQ(Read("n"), "-5");
}

TEST_P(ClientOperationsTest, AddCountsFromZeroAndRefusesWhatIsNoCounter) {
  EXPECT_EQ(db().Add("n", 5).value(), 5);
  EXPECT_EQ(db().Add("n", -2, {.idempotency_key = "once"}).value(), 3);
  EXPECT_EQ(db().Add("n", -2, {.idempotency_key = "once"}).value(), 3);
  EXPECT_EQ(db().Add("n", 1, {.if_absent = true}).error().present(), db().Get("n")->version);
  EXPECT_EQ(db().Add("n", std::numeric_limits<std::int64_t>::max()).error(), Errc::kImpossible);
  ASSERT_TRUE(db().Put("text", "ten"));
  EXPECT_EQ(db().Add("text", 1).error().detail(),
            "the value is not a signed 64-bit decimal number");
  EXPECT_EQ(db().Batch(WriteBatch().Add("n", 1).Add("text", 1)).error(), Errc::kImpossible);
  EXPECT_EQ(db().Add("", 1).error(), Errc::kInvalidArgument);
  EXPECT_EQ(Read("n"), "3");
}

TEST_P(ClientOperationsTest, AddKeepsTheExpiryAndTouchReplacesIt) {
  ASSERT_TRUE(db().Add("n", 1, {.ttl = 1h}));
  const Value first = db().Get("n").value();
  ASSERT_TRUE(first.expires_at);
  ASSERT_TRUE(db().Add("n", 1));
  EXPECT_EQ(db().Get("n")->expires_at, first.expires_at);
  ASSERT_TRUE(db().Add("n", 1, {.ttl = 3h}));
  EXPECT_GT(db().Get("n")->expires_at, first.expires_at.value() + 1h);
  const Version touched = db().Touch("n", 10min).value();
  const Value second = db().Get("n").value();
  EXPECT_TRUE(second.value == "3" && second.version == touched);
  EXPECT_LT(second.expires_at.value(), first.expires_at.value());
  EXPECT_EQ(db().Touch("n", 0s, {.if_version = first.version}).error().present(), touched);
  ASSERT_TRUE(db().Touch("n", 0s));
  EXPECT_FALSE(db().Get("n")->expires_at);
  EXPECT_EQ(db().Touch("absent", 1h).error(), Errc::kPreconditionFailed);
  EXPECT_EQ(db().Touch("n", -1s).error(), Errc::kInvalidArgument);
}

TEST_P(ClientOperationsTest, ScannedRowsHaveTheirExpiry) {
  Fill(20);
  ASSERT_TRUE(db().Batch(WriteBatch().Touch("p/1003", 1h).Touch("p/1011", 2h)));
  std::vector<Row> rows = db().Scan().value().rows;
  for (std::uint32_t shard = 0; shard < 8; ++shard) {
    const ScanPage page = db().ScanShard(shard).value();
    rows.insert(rows.end(), page.rows.begin(), page.rows.end());
  }
  ASSERT_EQ(rows.size(), 40u);
  for (const Row& row : rows) EXPECT_EQ(row.expires_at, db().Get(row.key)->expires_at) << row.key;
  EXPECT_EQ(db().ScanShard(8).error(), Errc::kNotFound);
}

TEST_P(ClientOperationsTest, RowsInReverseAndCountsObeyTheirBounds) {
  Fill(2000);
  ASSERT_TRUE(db().Batch(WriteBatch().Put("p", "").Put("p0", "")));
  int next = 2999;
  for (const Result<Row>& row : db().Rows({.prefix = "p/", .limit = 300, .reverse = true})) {
    ASSERT_EQ(row.value().key, "p/" + std::to_string(next--));
  }
  EXPECT_EQ(next, 999);
  const ScanPage page = db().Scan({.start = "p/1500", .end = "p/1502", .reverse = true}).value();
  ASSERT_EQ(page.rows.size(), 2u);
  EXPECT_EQ(page.rows[0].key, "p/1501");
  EXPECT_EQ(db().Count().value(), 2002u);
  EXPECT_EQ(db().Count({.prefix = "p/", .limit = 1}).value(), 2000u);
  EXPECT_EQ(db().Count({.start = "p/1500", .end = "p/1502"}).value(), 2u);
}

TEST_P(ClientOperationsTest, DelPrefixRemovesOnlyItsKeysAndShowsInWatches) {
  Fill(120);
  WatchStream watch = db().Watch().value();
  EXPECT_EQ(db().DelPrefix("").error(), Errc::kInvalidArgument);
  EXPECT_EQ(db().DelPrefix("p/10").value(), 100u);
  EXPECT_EQ(db().DelPrefix("p/10").value(), 0u);
  EXPECT_EQ(db().Count().value(), 20u);
  std::set<std::string> deleted;
  while (deleted.size() < 100) {
    const WatchEvent event = watch.Next(30s).value();
    ASSERT_TRUE(event.kind == WatchEvent::Kind::kDelete && event.key.starts_with("p/10"));
    deleted.insert(event.key);
  }
}

TEST_P(ClientOperationsTest, EachHasAnAsynchronousForm) {
  using boost::asio::use_future;
  EXPECT_EQ(db().AsyncAdd("p/n", 2, use_future).get().value(), 2);
  const Version touched = db().AsyncTouch("p/n", 1h, use_future).get().value();
  const auto read = db().AsyncExecute(WriteBatch().Get("p/n"), use_future).get();
  EXPECT_EQ(read.value().at(0).version, touched);
  EXPECT_EQ(db().AsyncCount(use_future).get().value(), 1u);
  EXPECT_EQ(db().AsyncDelPrefix("p/", use_future).get().value(), 1u);
}

TEST(ClientTokenTest, APrefixAndTheRoleReadLimitTheOperations) {
  const store::TempDir dir;
  const std::string writer = NewToken();
  const std::string reader = NewToken();
  std::ofstream(dir.Sub("auth")) << ToLine({"w", {Role::kWrite, "app/"}, HashToken(writer)}) << "\n"
                                 << ToLine({"r", {Role::kRead, "app/"}, HashToken(reader)}) << "\n";
  const auto node = Node::Open({.dirs = {dir.Sub("data")},
                                .listen = "127.0.0.1:0",
                                .auth_file = dir.Sub("auth"),
                                .shards = 4});
  ASSERT_TRUE(node) << node.error();
  const Client all = (*node)->client();
  ASSERT_TRUE(all.Batch(WriteBatch().Put("a", "").Put("app/1", "").Put("app/2", "").Put("b", "")));
  const std::vector<std::string> endpoints{"127.0.0.1:" + std::to_string((*node)->rpc_port())};
  const Client reads =
      Client::Connect({.endpoints = endpoints, .timeout = 30s, .token = reader}).value();
  EXPECT_EQ(reads.Count().value(), 2u);
  EXPECT_EQ(reads.Scan({.reverse = true}).value().rows.at(0).key, "app/2");
  EXPECT_EQ(reads.Count({.prefix = "b"}).error(), Errc::kUnauthorized);
  EXPECT_TRUE(reads.Execute(WriteBatch().Get("app/1").Get("app/2").Get("app/3")));
  EXPECT_EQ(reads.Execute(WriteBatch().Get("app/1").Get("b")).error(), Errc::kUnauthorized);
  EXPECT_EQ(reads.DelPrefix("app/").error(), Errc::kUnauthorized);
  const Client writes =
      Client::Connect({.endpoints = endpoints, .timeout = 30s, .token = writer}).value();
  EXPECT_EQ(writes.Add("b", 1).error(), Errc::kUnauthorized);
  EXPECT_EQ(writes.DelPrefix("b").error(), Errc::kUnauthorized);
  EXPECT_EQ(writes.DelPrefix("a").value(), 2u);
  EXPECT_EQ(all.Count().value(), 2u);
}

}  // namespace
}  // namespace decree
