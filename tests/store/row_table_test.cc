#include "kv/engine/row_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <thread>

#include "kv/base/random.h"
#include "kv/engine/layered_view.h"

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

void ChangeAtRandom(RowTable& table, RowMap& model, Random& random) {
  for (std::uint64_t i = random.Below(8); i > 0; --i) {
    const std::string key(1, static_cast<char>(120 + random.Below(12)));  // also above 127
    if (random.Chance(0.4)) {
      table.Add({key, std::nullopt});
      model.erase(key);
    } else {
      const bool fresh = !model.contains(key);
      table.Add({key, model[key] = std::to_string(random.Next()), fresh});
    }
  }
}

TEST(RowTableTest, EachPublishedStateStaysReadableAndARollbackLeavesNoTrace) {
  Random random(5);
  const auto table = std::make_shared<RowTable>();
  std::vector<std::pair<RowLayer, RowMap>> states{{{table}, {}}};
  for (int round = 0; round < 300; ++round) {
    RowMap model = states.back().second;
    const std::uint64_t live_bytes = table->live_bytes();
    ChangeAtRandom(*table, model, random);
    ASSERT_EQ(ContentOf(LayeredView({{table, RowTable::kUnpublished}}, nullptr), ""), model);
    ASSERT_EQ(ContentOf(LayeredView({{table}}, nullptr), ""), states.back().second);
    if (random.Chance(0.3)) {
      table->Rollback();
      ASSERT_EQ(table->live_bytes(), live_bytes);
    } else {
      table->Publish();
      states.emplace_back(RowLayer{table}, model);
    }
  }
  for (const auto& [layer, model] : states) {
    ASSERT_EQ(ContentOf(LayeredView({layer}, nullptr), ""), model);
  }
}

TEST(RowTableTest, LaterLayersReplaceAndHideRowsInBothDirections) {
  Random random(6);
  for (int round = 0; round < 500; ++round) {
    RowMap model;
    RowLayers layers;
    for (int i = 0; i < 3; ++i) {
      const auto table = std::make_shared<RowTable>();
      ChangeAtRandom(*table, model, random);
      table->Publish();
      layers.push_back({std::make_shared<RowTable>(table->Changes())});
    }
    const LayeredView view(layers, nullptr);
    ASSERT_EQ(ContentOf(view, "z"), RowMap(model.lower_bound("z"), model.end()));
    std::vector<std::string> below;
    for (const auto& [key, value] : model) {
      if (key < "\x81") below.push_back(key);
    }
    ASSERT_EQ(KeysBelow(view, "\x81"), below);
    ASSERT_EQ(view.Get("y").value().has_value(), model.contains("y"));
  }
}

TEST(RowTableTest, ANonBlockingCursorGivesUpAtManyDeletesOfItsOwnPrefix) {
  const auto table = std::make_shared<RowTable>();
  for (int i = 0; i < 5'000; ++i) table->Add({"q" + std::to_string(i), std::nullopt});
  table->Add({"qz", "last"});
  table->Publish();
  const auto seek = [&table](std::string_view prefix, ReadMode mode) {
    auto cursor = LayeredView({{table}}, nullptr).NewPrefixCursor({prefix, mode});
    cursor->Seek(prefix);
    return cursor;
  };
  EXPECT_EQ(seek("q", ReadMode::kBlocking)->value(), "last");
  EXPECT_TRUE(seek("q", ReadMode::kNonBlocking)->StoppedAtTombstones());
  EXPECT_TRUE(seek("p", ReadMode::kNonBlocking)->status());
}

TEST(RowTableTest, AReaderOnAnotherThreadSeesWholeBatches) {
  constexpr std::uint64_t kBatches = 3'000;
  const auto table = std::make_shared<RowTable>();
  const std::jthread reader([&table] {
    for (RowLayer layer{table}; layer.as_of < kBatches; layer = {table}) {
      const LayeredView view({layer}, nullptr);
      const std::string count = view.Get("count").value().value_or("0");
      ASSERT_EQ(count, std::to_string(layer.as_of));
      ASSERT_EQ(ContentOf(view, "k").size(), layer.as_of);
    }
  });
  for (std::uint64_t i = 1; i <= kBatches; ++i) {
    table->Add({"k" + std::to_string(i * 7'919 % 10'007), "v"});
    table->Add({"count", std::to_string(i)});
    table->Publish();
  }
}

TEST(RowTableTest, RunsOfAscendingKeysLandBetweenEarlierOnes) {
  RowTable table;
  Random random(7);
  std::set<std::string> keys;
  for (int run = 0; run < 200; ++run) {
    std::uint64_t number = random.Between(10'000, 20'000);
    for (int i = 0; i < 20; ++i, number += random.Below(4)) {
      table.Add({*keys.insert(std::to_string(number)).first, "v"});
    }
  }
  table.Publish();
  EXPECT_TRUE(std::ranges::equal(table.Changes(), keys, {}, &RowChange::key));
  for (const std::string& key : keys) ASSERT_TRUE(table.Find(key, table.published())) << key;
}

}  // namespace
}  // namespace decree::store
