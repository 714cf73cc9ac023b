#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

// Such a program never runs long enough for the leader's timer to advance the time.
TEST(EmbeddedExpiryTest, AProgramThatOpensReadsAndClosesSeesNoExpiredKey) {
  constexpr std::chrono::milliseconds kTtl{400};
  const store::TempDir directory;
  const auto open = [&] { return Node::Open({.dirs = {directory.path()}, .shards = 1}).value(); };
  ASSERT_TRUE(open()->client().Put("key", "value", {.ttl = kTtl}));
  const auto expired_at = std::chrono::steady_clock::now() + kTtl;
  while (std::chrono::steady_clock::now() <= expired_at) std::this_thread::yield();
  EXPECT_EQ(open()->client().Get("key").error(), Errc::kNotFound);
}

}  // namespace
}  // namespace decree
