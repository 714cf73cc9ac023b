// The cache of remote and embedded clients, with real threads; and members that leave.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "decree/c.h"
#include "decree/node.h"
#include "tests/embedding/checked_clients.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

class ManyCopiesTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kPatience{120};

  NodeOptions NextOptions() const {
    NodeOptions options{.dirs = {directory_.Sub(std::to_string(nodes_.size()))},
                        .listen = "127.0.0.1:0",
                        .shards = 2,
                        .workers = 2};
    options.replicas = replicas_;
    options.client_cache_bytes = 1 << 20;
    if (!nodes_.empty()) options.join = {Address()};
    return options;
  }
  Node& AddNode() {
    Node& node = *nodes_.emplace_back(Node::Open(NextOptions()).value());
    node.WaitReady(kPatience).value();
    return node;
  }
  std::string Address() const { return "127.0.0.1:" + std::to_string(nodes_[0]->rpc_port()); }
  std::string Uri(const std::string& cache) const {
    return "decree://" + Address() + "/?timeout=60s&cache=" + cache;
  }
  static void Await(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    while (!condition()) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline);
      std::this_thread::yield();
    }
  }
  static Result<Value> AwaitHit(const Client& db, const std::string& key) {
    Result<Value> read = Errc::kUnavailable;
    Await([&, hits = db.CacheStats().hits] {
      read = db.Get(key, {kPatience});
      return db.CacheStats().hits > hits;
    });
    return read;
  }

  const store::TempDir directory_;
  std::uint32_t replicas_ = 3;
  std::vector<std::unique_ptr<Node>> nodes_;
};

TEST_F(ManyCopiesTest, AHitEqualsAnUncachedGet) {
  const Client writer = AddNode().client();
  const Client db = Client::Connect(Uri("1MiB")).value();
  EXPECT_EQ(AwaitHit(db, "a").error().ToString(), writer.Get("a").error().ToString());
  writer.Put("a", "1", {kPatience, std::chrono::hours(1)}).value();
  const Value hit = AwaitHit(db, "a").value();
  const Value stored = writer.Get("a").value();
  EXPECT_EQ(std::tie(hit.value, hit.version, hit.expires_at),
            std::tie(stored.value, stored.version, stored.expires_at));
  std::promise<Result<Value>> later;
  db.AsyncGet("a", [&](Result<Value> read) { later.set_value(std::move(read)); });
  EXPECT_EQ(later.get_future().get().value().version, stored.version);
  db.Put("a", "2").value();
  EXPECT_EQ(db.Get("a").value().value, "2");
  EXPECT_EQ(db.CacheStats().revocations, 2U);
  EXPECT_EQ(writer.CacheStats().bytes, 0U);  // a sole voter needs none
}

TEST_F(ManyCopiesTest, ASnapshotDoesNotReadTheCache) {
  AddNode();
  const Client db = Client::Connect(Uri("1MiB")).value();
  db.Put("a", "old").value();
  const auto snapshot = db.TakeSnapshot().value();
  db.Put("a", "new").value();
  EXPECT_EQ(AwaitHit(db, "a").value().value, "new");
  EXPECT_EQ(snapshot.Get("a").value().value, "old");
}

TEST_F(ManyCopiesTest, TheCacheKeepsItsSize) {
  const Client writer = AddNode().client();
  const Client db = Client::Connect(Uri("64KiB")).value();
  writer.Put("large", std::string(60'000, 'v'), {kPatience}).value();
  for (int i = 0; i < 3'000; ++i) {
    EXPECT_EQ(db.Get("absent" + std::to_string(i / 3)).error(), Errc::kNotFound);
    ASSERT_LE(db.CacheStats().bytes, 64U << 10);
    if (i % 100 != 0) continue;
    EXPECT_EQ(db.Get("large").value().value.size(), 60'000U);
  }
  EXPECT_GT(db.CacheStats().bytes, 32U << 10);
  EXPECT_THAT(ParseClientUri("decree://a/?cache=much").error().detail(),
              testing::HasSubstr("cache"));
}

TEST_F(ManyCopiesTest, ThreadsOfRemoteAndEmbeddedClientsReadNothingOld) {
  replicas_ = 1;
  AddNode();
  const Client embedded = AddNode().client();
  SharedVersions shared{};
  {
    const CheckedClients ours(nodes_[1]->client(), shared);
    const CheckedClients theirs(Client::Connect(Uri("1MiB")).value(), shared);
    const Client& remote = theirs.client();
    Await([&] { return embedded.CacheStats().hits > 200 && remote.CacheStats().hits > 200; });
    Await([&] {
      const Result<std::uint64_t> split = nodes_[0]->SplitShard(0);
      return split && nodes_[0]->WaitForMove(*split, kPatience);
    });
    Await([&, before = remote.CacheStats()] {
      const CacheStatistics now = remote.CacheStats();
      return now.hits > before.hits + 500 && now.revocations > before.revocations + 20;
    });
  }
  EXPECT_EQ(shared.violations, 0U);
}

TEST_F(ManyCopiesTest, CHasTheCacheAndLeaves) {
  AddNode();
  decree_t* db = nullptr;
  ASSERT_EQ(decree_connect(Uri("1MiB").c_str(), &db, nullptr), DECREE_OK);
  decree_cache_stats_t stats{.struct_size = sizeof(stats)};
  Await([&] {
    decree_row_t* row = nullptr;
    EXPECT_EQ(decree_get(db, "a", 1, nullptr, &row, nullptr), DECREE_NOT_FOUND);
    EXPECT_EQ(decree_cache_stats(db, &stats, nullptr), DECREE_OK);
    return stats.hits > 0;
  });
  EXPECT_GT(stats.bytes, 0U);
  EXPECT_EQ(decree_leave(db, 1'000, nullptr), DECREE_INVALID_ARGUMENT);
  decree_close(db);

  const std::string join = "join=" + Address();
  const char* const settings[] = {"listen=127.0.0.1:0", join.c_str(), "ephemeral=true",
                                  "cache=1MiB", nullptr};
  ASSERT_EQ(decree_open(directory_.Sub("c").c_str(), settings, &db, nullptr), DECREE_OK);
  EXPECT_EQ(decree_wait_ready(db, 120'000, nullptr), DECREE_OK);
  EXPECT_EQ(decree_leave(db, 120'000, nullptr), DECREE_OK);
  decree_close(db);
  EXPECT_EQ(decree_open(directory_.Sub("c").c_str(), settings, &db, nullptr), DECREE_IMPOSSIBLE);
}

TEST_F(ManyCopiesTest, NodesLeaveTogetherAndTheirDirectoriesStayClosed) {
  replicas_ = 1;
  const Client db = AddNode().client();
  EXPECT_EQ(nodes_[0]->Leave(kPatience).error(), Errc::kImpossible);
  for (int i = 0; i < 20; ++i) db.Put(std::to_string(i), "v", {kPatience}).value();
  const NodeOptions second = NextOptions();
  std::vector<std::future<Status>> departures;
  for (Node* node : {&AddNode(), &AddNode()}) {
    departures.push_back(std::async(std::launch::async, [node] { return node->Leave(kPatience); }));
  }
  for (std::future<Status>& departure : departures) departure.get().value();
  EXPECT_EQ(nodes_[1]->client().Get("0").error(), Errc::kShuttingDown);
  nodes_.resize(1);
  EXPECT_EQ(db.Count({.read = {kPatience}}).value(), 20U);
  const Error refusal = Node::Open(second).error();
  EXPECT_EQ(refusal, Errc::kImpossible);
  EXPECT_THAT(refusal.detail(), testing::HasSubstr("empty data directory"));
}

}  // namespace
}  // namespace decree
