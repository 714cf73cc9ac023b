// Read snapshots through the C++ API, of embedded nodes and of a remote client.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <optional>
#include <thread>

#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

constexpr std::chrono::seconds kSnapshotTestTimeout{60};
constexpr ReadOptions kPatientRead{.timeout = kSnapshotTestTimeout};

class EmbeddedSnapshotTest : public testing::Test {
 protected:
  Node& AddNode(std::uint32_t shards = 4) {
    const std::string path = directory_.path() + "/" + std::to_string(nodes_.size());
    NodeOptions options{.dirs = {path}, .listen = "127.0.0.1:0", .shards = shards, .workers = 1};
    if (!nodes_.empty()) options.join = {Address()};
    Node& node = *nodes_.emplace_back(Node::Open(options).value());
    EXPECT_TRUE(node.WaitReady(kSnapshotTestTimeout));
    return node;
  }
  std::string Address() const { return "127.0.0.1:" + std::to_string(nodes_[0]->rpc_port()); }
  void Finish(const std::function<Result<std::uint64_t>()>& start_move) {
    const auto deadline = std::chrono::steady_clock::now() + 2 * kSnapshotTestTimeout;
    for (auto move = start_move(); !move || !nodes_[0]->WaitForMove(*move, kSnapshotTestTimeout);
         move = start_move()) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline);
      std::this_thread::yield();
    }
  }
  static void Fill(const Client& db, const std::string& prefix, int keys, const char* value) {
    std::vector<KeyWrite> writes;
    writes.reserve(keys);
    for (int i = 0; i < keys; ++i) writes.push_back({prefix + std::to_string(100 + i), value});
    for (const auto& done : db.MultiWrite(std::move(writes), {.timeout = kSnapshotTestTimeout})) {
      ASSERT_TRUE(done) << done.error().ToString();
    }
  }
  static Snapshot Take(const Client& db, std::string prefix = "") {
    return db.TakeSnapshot({.prefix = std::move(prefix), .timeout = kSnapshotTestTimeout}).value();
  }
  // Every read call must show the 30 keys from k100 on, with the value "old".
  static void ExpectOldRows(const Snapshot& snapshot) {
    EXPECT_EQ(snapshot.Get("k107", kPatientRead).value().value, "old");
    EXPECT_EQ(snapshot.Get("k135", kPatientRead).error(), Errc::kNotFound);
    const auto many = snapshot.MultiGet({"k100", "k135", "k129"}, kPatientRead);
    EXPECT_EQ(many[0].value().value + many[2].value().value, "oldold");
    EXPECT_EQ(many[1].error(), Errc::kNotFound);
    EXPECT_EQ(snapshot.Count({.prefix = "k", .read = kPatientRead}).value(), 30U);
    for (const bool reverse : {false, true}) {
      int seen = 0;
      for (const auto& row :
           snapshot.Rows({.prefix = "k", .limit = 7, .read = kPatientRead, .reverse = reverse})) {
        EXPECT_EQ(row.value().key, "k" + std::to_string(reverse ? 129 - seen : 100 + seen));
        EXPECT_EQ(row->value, "old");
        ++seen;
      }
      EXPECT_EQ(seen, 30);
    }
    const auto value = std::make_shared<std::promise<Result<Value>>>();
    const auto count = std::make_shared<std::promise<Result<std::uint64_t>>>();
    snapshot.AsyncGet("k101", kPatientRead, [value](const auto& got) { value->set_value(got); });
    snapshot.AsyncCount({.prefix = "k", .read = kPatientRead},
                        [count](const auto& got) { count->set_value(got); });
    EXPECT_EQ(value->get_future().get().value().value, "old");
    EXPECT_EQ(count->get_future().get().value(), 30U);
  }
  static void Overwrite(const Client& db) {
    Fill(db, "k", 40, "new");
    ASSERT_TRUE(db.Del("k107", {.timeout = kSnapshotTestTimeout}));
  }

  const store::TempDir directory_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

TEST_F(EmbeddedSnapshotTest, EveryReadShowsTheInstantLocallyAndRemotely) {
  const Client db = AddNode().client();
  Fill(db, "k", 30, "old");
  const Snapshot local = Take(db);
  const Snapshot remote = Take(Client::Connect("decree://" + Address()).value(), "k");
  Overwrite(db);
  ExpectOldRows(local);
  ExpectOldRows(remote);
  EXPECT_EQ(Take(db).Count({.read = kPatientRead}).value(), 39U);
}

TEST_F(EmbeddedSnapshotTest, ItOutlivesSplitsAndTheMoveOfItsReplicas) {
  Node& first = AddNode(1);
  Fill(first.client(), "k", 30, "old");
  const Snapshot snapshot =
      first.client()
          .TakeSnapshot({.ttl = std::chrono::hours(1), .timeout = kSnapshotTestTimeout})
          .value();
  Overwrite(first.client());
  Finish([&] { return first.SplitShard(0); });
  ExpectOldRows(snapshot);
  for (int i = 0; i < 3; ++i) AddNode();
  Finish([&, to = 0U]() mutable { return first.MoveShard(0, 1, 2 + to++ % 3); });
  ExpectOldRows(snapshot);
}

TEST_F(EmbeddedSnapshotTest, BlockingReadsNeedNoWorker) {
  const Client db = AddNode().client();
  Fill(db, "k", 30, "old");
  const Snapshot snapshot = Take(db);
  std::promise<void> blocked;
  std::promise<void> finished;
  const auto in_time = std::make_shared<std::promise<bool>>();
  db.AsyncGet("k", [&, in_time, reads = finished.get_future().share()](const Result<Value>&) {
    blocked.set_value();
    in_time->set_value(reads.wait_for(kSnapshotTestTimeout) == std::future_status::ready);
  });
  blocked.get_future().wait();
  EXPECT_EQ(snapshot.Get("k100").value().value, "old");
  EXPECT_EQ(snapshot.MultiGet({"k101", "k102"})[1].value().value, "old");
  EXPECT_EQ(snapshot.Scan().value().rows.size(), 30U);
  EXPECT_EQ(snapshot.Count().value(), 30U);
  finished.set_value();
  EXPECT_TRUE(in_time->get_future().get());
}

TEST_F(EmbeddedSnapshotTest, EveryAuditBesideTransfersFindsTheTotal) {
  const Client db = AddNode().client();
  Fill(db, "k", 20, "100");
  std::atomic<int> transfers{0};
  const std::jthread bank([&](const std::stop_token& stop) {
    for (int i = 0; !stop.stop_requested(); ++i) {
      const auto transfer = [i](Transaction& txn) -> Status {
        for (const int step : {0, 1}) {
          const std::string key = "k" + std::to_string(100 + (i + 7 * step) % 20);
          const Result<Value> balance = txn.Get(key);
          if (!balance) return balance.error();
          txn.Put(key, std::to_string(std::stoi(balance->value) + (step == 0 ? -i : i)));
        }
        return {};
      };
      if (db.Transact(transfer, {.timeout = kSnapshotTestTimeout})) ++transfers;
    }
  });
  for (int audits = 0; audits < 10 || transfers < 50; ++audits) {
    int total = 0;
    for (const auto& row : Take(db).Rows({.limit = 3, .read = kPatientRead})) {
      total += std::stoi(row.value().value);
    }
    ASSERT_EQ(total, 2000);
  }
}

TEST_F(EmbeddedSnapshotTest, ReadsOutsideThePrefixOrAfterTheEndFail) {
  const Client db = AddNode().client();
  Fill(db, "{t}", 3, "old");
  const Snapshot snapshot = Take(db, "{t}");
  EXPECT_EQ(snapshot.Count({.prefix = "{t}", .read = kPatientRead}).value(), 3U);
  EXPECT_EQ(snapshot.Get("other").error(), Errc::kInvalidArgument);
  EXPECT_EQ(snapshot.Scan({.prefix = "{"}).error(), Errc::kInvalidArgument);
  EXPECT_EQ(db.TakeSnapshot({.ttl = std::chrono::hours(2)}).error(), Errc::kInvalidArgument);
  const Snapshot copy = snapshot;  // NOLINT(performance-unnecessary-copy-initialization)
  while (!copy.Release()) continue;
  EXPECT_EQ(snapshot.Get("{t}100", kPatientRead).error(), Errc::kSnapshotExpired);
  EXPECT_EQ(snapshot.Count({.prefix = "{t}", .read = kPatientRead}).error(),
            Errc::kSnapshotExpired);
}

TEST_F(EmbeddedSnapshotTest, DestroyingItMakesRoomForAnother) {
  const Client db = AddNode(1).client();
  std::vector<Snapshot> held;
  const SnapshotOptions options{.ttl = std::chrono::hours(1), .timeout = kSnapshotTestTimeout};
  while (held.size() < 1024) held.push_back(db.TakeSnapshot(options).value());
  EXPECT_EQ(db.TakeSnapshot(options).error(), Errc::kBusy);
  held.pop_back();
  const auto deadline = std::chrono::steady_clock::now() + kSnapshotTestTimeout;
  while (!db.TakeSnapshot(options)) ASSERT_LT(std::chrono::steady_clock::now(), deadline);
}

TEST_F(EmbeddedSnapshotTest, ARemoteOneIsReleasedAlthoughItsClientHasGone) {
  const Client db = AddNode(1).client();
  const SnapshotOptions options{.ttl = std::chrono::hours(1), .timeout = kSnapshotTestTimeout};
  std::optional<Snapshot> remote =
      Client::Connect("decree://" + Address()).value().TakeSnapshot(options).value();
  std::vector<Snapshot> held;
  while (held.size() < 1023) held.push_back(db.TakeSnapshot(options).value());
  EXPECT_EQ(db.TakeSnapshot(options).error(), Errc::kBusy);
  remote.reset();
  const auto deadline = std::chrono::steady_clock::now() + kSnapshotTestTimeout;
  while (!db.TakeSnapshot(options)) ASSERT_LT(std::chrono::steady_clock::now(), deadline);
}

TEST_F(EmbeddedSnapshotTest, OutlivingTheNodeIsHarmless) {
  std::optional<Snapshot> snapshot;
  {
    const Client db = AddNode().client();
    Fill(db, "k", 30, "old");
    snapshot = Take(db);
  }
  RowRange rows = snapshot->Rows({.limit = 2, .read = kPatientRead});
  ASSERT_TRUE(*rows.begin());
  nodes_.clear();
  EXPECT_FALSE(snapshot->Get("k100"));
  EXPECT_FALSE(snapshot->Count());
  snapshot.reset();
  bool failed = false;
  for (const Result<Row>& row : rows) failed = !row;
  EXPECT_TRUE(failed);
  EXPECT_EQ(AddNode().client().Count({.read = kPatientRead}).value(), 30U);
}

}  // namespace
}  // namespace decree
