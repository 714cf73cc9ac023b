#include "kv/engine/sorted_rows.h"

#include <gtest/gtest.h>

#include <algorithm>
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

std::vector<std::string> KeysBelow(const RowView& view, const std::string& end) {
  std::vector<std::string> keys;
  const auto cursor = view.NewPrefixCursor({.prefix = "", .reverse = true});
  for (cursor->Seek(end); cursor->Valid(); cursor->Next()) keys.emplace_back(cursor->key());
  std::ranges::reverse(keys);
  return keys;
}

std::shared_ptr<const SortedRows> ChangeAtRandom(const SortedRows& rows, RowMap& model,
                                                 Random& random) {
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
  return std::make_shared<const SortedRows>(rows.With(std::move(batch)));
}

TEST(SortedRowsTest, BehavesLikeAMapAndLeavesEarlierVersionsAlone) {
  Random random(5);
  auto rows = std::make_shared<const SortedRows>(SortedRows::Deletes::kDrop);
  RowMap model;
  for (int round = 0; round < 300; ++round) {
    const RowMap before = model;
    const auto earlier = ViewOf(rows, nullptr);
    rows = ChangeAtRandom(*rows, model, random);
    ASSERT_EQ(ContentOf(*ViewOf(rows, nullptr), "z"), RowMap(model.lower_bound("z"), model.end()));
    ASSERT_EQ(ContentOf(*earlier, ""), before);
    ASSERT_EQ(rows->Find("y") != nullptr, model.contains("y"));
    ASSERT_EQ(rows->ToBatch().size(), model.size());
  }
}

TEST(SortedRowsTest, ChangesReplaceAndHideStoredRowsInBothDirections) {
  Random random(6);
  for (int round = 0; round < 500; ++round) {
    RowMap model;
    const auto stored = ChangeAtRandom(SortedRows(SortedRows::Deletes::kDrop), model, random);
    const auto changes = ChangeAtRandom(SortedRows(SortedRows::Deletes::kKeep), model, random);
    const auto view = ViewOf(changes, ViewOf(stored, nullptr));
    ASSERT_EQ(ContentOf(*view, "z"), RowMap(model.lower_bound("z"), model.end()));
    std::vector<std::string> below;
    for (const auto& [key, value] : model) {
      if (key < "\x81") below.push_back(key);
    }
    ASSERT_EQ(KeysBelow(*view, "\x81"), below);
    ASSERT_EQ(view->Get("y").value().has_value(), model.contains("y"));
  }
}

}  // namespace
}  // namespace decree::store
