// A snapshot that is held outlives its TTL without being read, through every library.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "decree/c.h"
#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

TEST(SnapshotRenewalTest, AnUnreadSnapshotLivesWhileItIsHeld) {
  constexpr std::chrono::milliseconds kTtl{6'000};
  constexpr std::chrono::milliseconds kTimeout{60'000};
  const store::TempDir directory;
  const auto node =
      Node::Open({.dirs = {directory.Sub("data")}, .listen = "127.0.0.1:0", .shards = 2}).value();
  const Client db = node->client();
  for (const char* key : {"k1", "k2"}) ASSERT_TRUE(db.Put(key, "old", {.timeout = kTimeout}));
  const std::string uri = "decree://127.0.0.1:" + std::to_string(node->rpc_port());

  const SnapshotOptions options{.prefix = "k", .ttl = kTtl, .timeout = kTimeout};
  const ScanOptions scan{.prefix = "k", .limit = 1, .read = {.timeout = kTimeout}};
  const Snapshot embedded = db.TakeSnapshot(options).value();
  const Snapshot remote = Client::Connect(uri).value().TakeSnapshot(options).value();
  RowRange rows = db.TakeSnapshot(options).value().Rows(scan);
  decree_t* connection = nullptr;
  decree_snapshot_t* of_c = nullptr;
  const decree_snapshot_options_t take{sizeof take, kTimeout.count(), 0, "", 0, kTtl.count()};
  ASSERT_EQ(decree_connect((uri + "/?timeout=60s").c_str(), &connection, nullptr), DECREE_OK);
  ASSERT_EQ(decree_snapshot_take(connection, &take, &of_c, nullptr), DECREE_OK);
  decree_close(connection);

  WatchStream timer = db.Watch({.prefix = "timer", .timeout = kTimeout}).value();
  ASSERT_TRUE(db.Put("timer", "", {.timeout = kTimeout, .ttl = kTtl * 4 / 3}));
  ASSERT_TRUE(db.Del("k2", {.timeout = kTimeout}));
  for (const char* event : {"put", "expiry"}) ASSERT_TRUE(timer.Next(kTimeout)) << event;

  EXPECT_EQ(embedded.Count(scan).value(), 2U);
  EXPECT_EQ(remote.Count(scan).value(), 2U);
  std::string keys;
  for (const Result<Row>& row : rows) keys += row.value().key;
  EXPECT_EQ(keys, "k1k2");
  std::uint64_t count = 0;
  EXPECT_EQ(decree_snapshot_count(of_c, nullptr, &count, nullptr), DECREE_OK);
  EXPECT_EQ(count, 2U);
  decree_snapshot_free(of_c);

  while (!embedded.Release()) continue;
  const Error ended = embedded.Count(scan).error();
  EXPECT_EQ(ended, Errc::kSnapshotExpired);
  EXPECT_NE(ended.detail().find("take a new snapshot"), std::string::npos) << ended.detail();
}

}  // namespace
}  // namespace decree
