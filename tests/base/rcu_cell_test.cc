#include "kv/base/rcu_cell.h"

#include <gtest/gtest.h>

#include <vector>

namespace decree {
namespace {

TEST(RcuCellTest, APinnedVersionStaysWhileOthersAreReused) {
  using Numbers = std::vector<int>;
  const auto is_first = [](const Numbers& numbers) { return numbers == Numbers{1}; };
  RcuCell<Numbers> cell;
  EXPECT_EQ(cell.Read(), nullptr);
  cell.Publish({1});
  auto pin = cell.Read();
  cell.Publish({2});
  const Numbers* second = cell.current();
  cell.Publish({3});
  cell.Publish({4});
  EXPECT_EQ(cell.current(), second);
  EXPECT_EQ(*cell.Read(), Numbers{4});
  cell.Clear();
  EXPECT_EQ(cell.Read(), nullptr);
  EXPECT_TRUE(is_first(*pin) && cell.AnyPinned(is_first));
  pin.reset();
  EXPECT_FALSE(cell.AnyPinned(is_first));
}

}  // namespace
}  // namespace decree
