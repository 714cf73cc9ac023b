#include "kv/base/per_thread.h"

#include <gtest/gtest.h>

#include <memory>
#include <thread>

namespace decree {
namespace {

TEST(PerThreadTest, EachThreadHasItsOwnObjectUntilItEnds) {
  using Pointer = std::shared_ptr<int>;
  const Pointer shared = std::make_shared<int>();
  PerThread<Pointer>() = shared;
  std::thread([&] {
    EXPECT_EQ(PerThread<Pointer>(), nullptr);
    PerThread<Pointer>() = shared;
    EXPECT_EQ(shared.use_count(), 3);
  }).join();
  EXPECT_EQ(shared.use_count(), 2);
  EXPECT_EQ(PerThread<Pointer>(), shared);
}

}  // namespace
}  // namespace decree
