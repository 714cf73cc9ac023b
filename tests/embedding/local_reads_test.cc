// Blocking reads run on the calling thread, with the results that a worker would give.
#include <gtest/gtest.h>

#include <future>
#include <list>

#include "decree/node.h"
#include "tests/embedding/checked_clients.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

constexpr std::chrono::seconds kLocalReadTimeout{60};

class LocalReadsTest : public testing::Test {
 protected:
  Node& AddNode(std::uint32_t shards = 4) {
    const std::string path = directory_.path() + "/" + std::to_string(nodes_.size());
    NodeOptions options{.dirs = {path}, .listen = "127.0.0.1:0", .shards = shards, .workers = 1};
    options.leases = true;
    if (!nodes_.empty()) options.join = {"127.0.0.1:" + std::to_string(nodes_[0]->rpc_port())};
    Node& node = *nodes_.emplace_back(Node::Open(options).value());
    EXPECT_TRUE(node.WaitReady(kLocalReadTimeout));
    return node;
  }
  static void Await(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + 2 * kLocalReadTimeout;
    while (!condition()) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline);
      std::this_thread::yield();
    }
  }
  void Finish(const std::function<Result<std::uint64_t>()>& start_move) {
    Await([&] {
      const Result<std::uint64_t> move = start_move();
      return move && nodes_[0]->WaitForMove(*move, kLocalReadTimeout);
    });
  }
  static void Write(const Client& db, std::vector<KeyWrite> writes) {
    for (const auto& done : db.MultiWrite(std::move(writes), {.timeout = kLocalReadTimeout}))
      ASSERT_TRUE(done) << done.error().ToString();
  }
  // An asynchronous call always goes through the workers.
  static void ExpectSameAsWorkers(const Client& db, ScanOptions options) {
    options.read.timeout = kLocalReadTimeout;
    const auto page = std::make_shared<std::promise<ScanPage>>();
    const auto count = std::make_shared<std::promise<std::uint64_t>>();
    const ScanPage direct = db.Scan(options).value();
    const std::uint64_t counted = db.Count(options).value();
    db.AsyncScan(options, [page](const Result<ScanPage>& got) { page->set_value(got.value()); });
    db.AsyncCount(options,
                  [count](const Result<std::uint64_t>& got) { count->set_value(got.value()); });
    const ScanPage expected = page->get_future().get();
    EXPECT_EQ(counted, count->get_future().get());
    EXPECT_EQ(direct.complete, expected.complete);
    const auto fields = [](const Row& r) {
      return std::tie(r.key, r.value, r.version, r.expires_at);
    };
    EXPECT_TRUE(std::ranges::equal(direct.rows, expected.rows, {}, fields, fields));
  }

  const store::TempDir directory_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

TEST_F(LocalReadsTest, NoReadNeedsTheWorker) {
  const Client db = AddNode().client();
  Write(db, {{"a", "1"}, {"b", "2"}, {"c", "3"}, {"{t}d", "4"}});
  std::promise<void> blocked;
  std::promise<void> finished;
  const auto in_time = std::make_shared<std::promise<bool>>();
  db.AsyncGet("a", [&, in_time, reads = finished.get_future().share()](const Result<Value>&) {
    blocked.set_value();
    in_time->set_value(reads.wait_for(kLocalReadTimeout) == std::future_status::ready);
  });
  blocked.get_future().wait();
  for (const Consistency consistency :
       {Consistency::kLinearizable, Consistency::kPerShard, Consistency::kStale}) {
    const ReadOptions read{.consistency = consistency};
    EXPECT_EQ(db.Get("a", read).value().value, "1");
    const auto many = db.MultiGet({"c", "absent", "a", "c"}, read);
    EXPECT_EQ(many[0].value().value + many[2].value().value + many[3].value().value, "313");
    EXPECT_EQ(many[1].error(), Errc::kNotFound);
    EXPECT_EQ(db.Count({.read = read}).value(), 4U);
    std::string values;
    // Taking a snapshot for several pages would need it.
    const std::uint32_t limit = consistency == Consistency::kLinearizable ? 10 : 3;
    for (const auto& row : db.Rows({.limit = limit, .read = read})) values += row.value().value;
    EXPECT_EQ(values, "1234");
  }
  const auto reads = [&, first = true](Transaction& txn) mutable -> Status {
    EXPECT_EQ(txn.Get("{t}d").value().value, "4");
    EXPECT_EQ(txn.Get("{t}e").error(), Errc::kNotFound);
    if (std::exchange(first, false)) finished.set_value();
    return {};
  };
  EXPECT_TRUE(db.Transact(reads, {.timeout = kLocalReadTimeout}));
  EXPECT_TRUE(in_time->get_future().get());
}

TEST_F(LocalReadsTest, RandomScansEqualThoseOfTheWorkersAcrossSplits) {
  Node& node = AddNode(2);
  const Client db = node.client();
  std::mt19937 random(7);
  const auto text = [&](std::size_t max_length) {
    std::string drawn = random() % 4 == 0 ? "{t}" : "";
    for (auto left = random() % (max_length + 1); left > 0; --left)
      drawn += "\0ab\xff"[random() % 4];
    return drawn;
  };
  for (std::uint32_t round = 0; round < 40; ++round) {
    std::vector<KeyWrite> writes;
    for (int i = 0; i < 20; ++i) {
      KeyWrite& write = writes.emplace_back(KeyWrite{text(3) + "\0a"[random() % 2]});
      if (random() % 3 != 0)
        write = {write.key, text(9), {.ttl = std::chrono::hours(random() % 2)}};
    }
    Write(db, std::move(writes));
    if (round % 15 == 10) Finish([&] { return node.SplitShard(1); });
    for (int i = 0; i < 10; ++i) {
      const auto bound = [&] { return random() % 2 == 0 ? text(4) : ""; };
      ExpectSameAsWorkers(db, {.prefix = text(1),
                               .start = bound(),
                               .end = bound(),
                               .after = bound(),
                               .limit = 1 + static_cast<std::uint32_t>(random() % 20),
                               .keys_only = random() % 4 == 0,
                               .reverse = random() % 2 == 0});
    }
  }
}

TEST_F(LocalReadsTest, LargeValuesEndAPageAndACountGoesOn) {
  const Client db = AddNode().client();
  for (int i = 0; i < 36; ++i) Write(db, {{std::to_string(i), std::string(1 << 20, 'v')}});
  for (const bool option : {false, true}) {
    ExpectSameAsWorkers(db, {.keys_only = option});
    ExpectSameAsWorkers(db, {.reverse = option});
  }
}

TEST_F(LocalReadsTest, ReadersRaceWithWritesMovesSplitsAndAStop) {
  Node& first = AddNode(1);
  SharedVersions shared{};
  std::list<CheckedClients> clients;
  clients.emplace_back(first.client(), shared);
  for (int i = 0; i < 3; ++i) clients.emplace_back(AddNode().client(), shared);
  const auto more_writes = [&] {
    Await([&, n = shared.writes + 100] { return shared.writes > n; });
  };
  more_writes();
  RowRange suspended = first.client().Rows({.limit = 2, .read = {.timeout = kLocalReadTimeout}});
  ASSERT_TRUE(*suspended.begin());
  Finish([&] { return first.SplitShard(0); });
  for (std::uint32_t attempt = 0; const std::uint32_t shard : {0, 1}) {
    more_writes();
    Finish([&] { return ++attempt, first.MoveShard(shard, 1 + attempt % 4, 1 + attempt / 4 % 4); });
  }
  for (const Result<Row>& row : suspended) EXPECT_TRUE(row);
  nodes_.pop_back();
  more_writes();
  EXPECT_EQ(shared.violations, 0U);
  EXPECT_GT(shared.reads, 0U);
}

}  // namespace
}  // namespace decree
