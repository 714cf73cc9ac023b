#include "kv/engine/sorted_rows.h"

#include <gtest/gtest.h>

#include <map>

#include "kv/base/random.h"

namespace decree::store {
namespace {

using RowMap = std::map<std::string, std::string>;

RowMap ContentOf(const RowView& view, const std::string& from) {
  RowMap content;
  const auto cursor = view.NewCursor();
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    content.emplace(cursor->key(), cursor->value());
  }
  return content;
}

TEST(SortedRowsTest, BehavesLikeAMapAndLeavesEarlierVersionsAlone) {
  Random random(5);
  auto rows = std::make_shared<const SortedRows>();
  RowMap model;
  for (int round = 0; round < 300; ++round) {
    const RowMap before = model;
    const auto earlier = ViewOf(rows);
    RowBatch batch;
    for (std::uint64_t i = random.Below(8); i > 0; --i) {
      const std::string key(1, static_cast<char>(120 + random.Below(12)));  // also above 127
      if (random.Chance(0.4)) {
        model.erase(key);
        batch.push_back({key, std::nullopt});
      } else {
        batch.push_back({key, model[key] = std::to_string(random.Next())});
      }
    }
    rows = std::make_shared<const SortedRows>(rows->With(std::move(batch)));
    ASSERT_EQ(ContentOf(*ViewOf(rows), "z"), RowMap(model.lower_bound("z"), model.end()));
    ASSERT_EQ(ContentOf(*earlier, ""), before);
    ASSERT_EQ(rows->Get("y").has_value(), model.contains("y"));
    ASSERT_EQ(rows->ToBatch().size(), model.size());
  }
}

}  // namespace
}  // namespace decree::store
