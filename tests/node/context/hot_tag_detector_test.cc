#include "server/node/context/hot_tag_detector.h"

#include <gtest/gtest.h>

#include <vector>

#include "kv/base/random.h"

namespace decree::node {
namespace {

// `hot_of_16` requests in each cycle name the hot hash beside their other keys.
bool FindsHotTag(HotTagDetector& detector, std::uint64_t hot_of_16, std::size_t keys) {
  Random random(1);
  for (std::uint64_t request = 0; request < 50'000; ++request) {
    if (!HotTagDetector::Samples(request)) continue;
    std::vector<std::uint64_t> hashes(keys);
    for (std::uint64_t& hash : hashes) hash = random.Next();
    if (request % 16 < hot_of_16) hashes.back() = 0x1234567890abcdef;
    detector.Add(request, hashes);
  }
  return detector.found();
}

TEST(HotTagDetectorTest, FollowsWhetherMostRequestsShareAHash) {
  HotTagDetector detector;
  for (const std::size_t keys : {1U, 2U, 100U}) {
    EXPECT_TRUE(FindsHotTag(detector, 10, keys)) << keys;
    EXPECT_FALSE(FindsHotTag(detector, 6, keys)) << keys;
    EXPECT_FALSE(FindsHotTag(detector, 1, keys)) << keys;
  }
}

}  // namespace
}  // namespace decree::node
