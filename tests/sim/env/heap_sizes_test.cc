#include <gtest/gtest.h>
#include <malloc.h>

#include <map>
#include <vector>

#include "kv/base/random.h"

namespace decree::sim {
namespace {

TEST(HeapSizesTest, TheUsableSizeOfABlockDoesNotDependOnTheHeapsPast) {
  Random random(1);
  std::vector<std::vector<char>> blocks(500);
  std::map<std::size_t, std::size_t> usable;
  for (int i = 0; i < 20'000; ++i) {
    const std::size_t bytes = random.Chance(0.01) ? 200'000 : random.Between(1, 3'000);
    std::vector<char>& block = blocks.at(random.Below(blocks.size())) = std::vector<char>(bytes);
    const std::size_t answer = malloc_usable_size(block.data());
    ASSERT_GE(answer, bytes);
    ASSERT_EQ(usable.try_emplace(bytes, answer).first->second, answer) << bytes;
  }
}

}  // namespace
}  // namespace decree::sim
