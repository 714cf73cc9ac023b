#include "kv/engine/row_cache.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "kv/engine/pending_rows.h"
#include "tests/store/machine_fixture.h"
#include "tests/support/mem_disk.h"

namespace decree::store {
namespace {

class RowCacheTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kCapacity = 1 << 20;

  // Returns whether it was a hit.
  bool Read(const std::string& key, const std::string& row = "row") {
    const RowCache::Lookup found = cache_.Find(owner_, key);
    cache_.Fill(owner_, key, found.lease, row);
    EXPECT_EQ(found.row.value_or(row), row);
    return found.row.has_value();
  }

  RowCache cache_{kCapacity};
  RowCache::Owner owner_ = cache_.NewOwner();
};

TEST_F(RowCacheTest, ARowIsAdmittedAtItsSecondMissAndOnlyForItsOwner) {
  EXPECT_FALSE(Read("key"));
  EXPECT_EQ(cache_.Count().bytes, 0u);
  EXPECT_FALSE(Read("key"));
  EXPECT_TRUE(Read("key"));
  EXPECT_FALSE(cache_.Find(cache_.NewOwner(), "key").row);
  EXPECT_EQ(cache_.Count().hits, 1u);
  EXPECT_EQ(cache_.Count().misses, 3u);
}

TEST_F(RowCacheTest, AReadThatBeganBeforeAWriteFillsNothing) {
  Read("key");
  const RowCache::Lease early = cache_.Find(owner_, "key").lease;
  cache_.Invalidate(owner_, "key");
  cache_.Fill(owner_, "key", early, "old");
  EXPECT_FALSE(Read("key", "new"));
  cache_.Fill(owner_, "key", early, "old");
  EXPECT_TRUE(Read("key", "new"));
}

TEST_F(RowCacheTest, AHotRowOutlastsManyOthersWithinTheCapacity) {
  Read("hot");
  Read("hot");
  for (int i = 0; i < 10'000; ++i) {
    for (int repeat = 0; repeat < 2; ++repeat) Read(std::to_string(i), std::string(500, 'v'));
    ASSERT_TRUE(Read("hot"));
  }
  EXPECT_LE(cache_.Count().bytes, kCapacity);
  EXPECT_GT(cache_.Count().bytes, kCapacity / 2);
}

TEST_F(RowCacheTest, AReaderOnAnotherThreadSeesEveryFinishedWrite) {
  MemDisk disk({});
  PendingRows rows(disk.OpenRows({ShardId{0}, ReplicaId{1}}).value(), kCapacity);
  const auto cache = std::make_shared<RowCache>(kCapacity);
  rows.UseCache(cache, cache->NewOwner(), false);
  ASSERT_TRUE(rows.Write({{"key", "0"}}));
  std::atomic<int> written{0};
  std::atomic<int> stale{0};
  const auto read = [&] {
    const int least = written;
    const std::string row = rows.GetCached("key", ReadMode::kBlocking).value().value();
    if (std::stoi(row) < least) ++stale;
  };
  const std::jthread reader([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) read();
  });
  for (int i = 1; i <= 5'000; ++i) {
    ASSERT_TRUE(rows.Write({{"key", std::to_string(i)}}));
    written = i;
    read();
    rows.Flush(nullptr);  // empties the table
    read();
    read();
  }
  EXPECT_EQ(stale, 0);
  EXPECT_GT(cache->Count().hits, 0u);
}

}  // namespace
}  // namespace decree::store
