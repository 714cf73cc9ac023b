#include "kv/state/row_salvage.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>

namespace decree::store {
namespace {

// A cursor fails when it reaches one of the `damaged` keys.
struct PartlyDamagedView : RowView {
  struct Cursor : RowCursor {
    Cursor(const PartlyDamagedView& of, bool backward) : view(of), reverse(backward) {}
    void Seek(std::string_view key) override {
      at = view.keys.lower_bound(std::string(key));
      if (reverse) Next();
    }
    void Next() override {
      at = !reverse ? std::next(at) : at == view.keys.begin() ? view.keys.end() : std::prev(at);
    }
    bool Valid() const override { return at != view.keys.end() && status(); }
    std::string_view key() const override { return *at; }
    std::string_view value() const override { return {}; }
    Status status() const override {
      return at != view.keys.end() && view.damaged.contains(*at) ? view.error : Status();
    }

    const PartlyDamagedView& view;
    const bool reverse;
    std::set<std::string>::const_iterator at;
  };

  StoredRow Get(std::string_view /*key*/) const override { return Errc::kImpossible; }
  std::unique_ptr<RowCursor> NewCursor() const override { return NewPrefixCursor({}); }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override {
    return std::make_unique<Cursor>(*this, range.reverse);
  }

  std::set<std::string> keys;
  std::set<std::string> damaged;
  Errc error = Errc::kCorruption;
};

TEST(RowSalvageTest, FindsEachReadableRowBetweenDamagedOnesOnce) {
  for (unsigned seed = 0; seed < 40; ++seed) {
    std::mt19937 random(seed);
    const unsigned damaged_tenths = seed % 5;
    PartlyDamagedView view;
    view.keys = {"a", "e"};
    std::map<std::string, int> readable;
    for (int i = 0; i < 200; ++i) {
      const std::string key = (i % 2 == 0 ? "duser/" : "d\xff/order/") + std::to_string(i * 7);
      view.keys.insert(key);
      if (random() % 10 < damaged_tenths) {
        view.damaged.insert(key);
      } else {
        readable[key] = 1;
      }
    }
    std::map<std::string, int> found;
    ASSERT_TRUE(CopyReadableRows(view, "d", [&](std::string_view key, std::string_view) {
      ++found[std::string(key)];
      return Status();
    }));
    EXPECT_TRUE(std::ranges::includes(readable, found)) << "seed " << seed;
    // Where damaged rows lie still closer, the search may give up on those between them.
    EXPECT_TRUE(damaged_tenths > 2 || found == readable) << "seed " << seed;
  }
}

TEST(RowSalvageTest, SkipsNoOtherErrorThanDamageOfTheSource) {
  PartlyDamagedView view;
  view.keys = {"d1", "d2", "d3"};
  EXPECT_FALSE(CopyReadableRows(view, "d", [](auto, auto) { return Status(Errc::kCorruption); }));
  view.damaged = {"d2"};
  for (const Errc error : {Errc::kIo, Errc::kBusy}) {
    view.error = error;
    EXPECT_EQ(CopyReadableRows(view, "d", [](auto, auto) { return Status(); }).error(), error);
  }
}

}  // namespace
}  // namespace decree::store
