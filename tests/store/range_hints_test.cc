// A hint and the changes since decide a range check exactly as a read of the range would (T16).
#include "kv/state/range_hints.h"

#include <gtest/gtest.h>

#include <map>

#include "kv/base/random.h"

namespace decree::store {
namespace {

class HintedRange {
 public:
  static constexpr WallMs kNow = 100;

  void Put(const std::string& key, WallMs expiry = 0) { Set(key, {true, slot_.value + 1, expiry}); }
  void Delete(const std::string& key) { Set(key, {}); }
  txn::RangeCheck Scan() const { return {.range = {"r"}, .digests = Hint({}).digests}; }
  RangeHint Hint(const txn::RangeCheck& check) const {
    return SummarizeRange(check, {{rows_.lower_bound("r"), rows_.end()}}, slot_, kNow).value();
  }
  txn::RangeState Read(const txn::RangeCheck& check) const {
    txn::RangeValidator validator(check, kNow);
    for (const auto& [key, head] : rows_) validator.Add(key, head);
    return validator.Finish();
  }

  ChangeLog log;
  Slot keep_after;

 private:
  void Set(const std::string& key, const RowHead& head) {
    slot_ = slot_.Next();
    log.BeginSlot(slot_, keep_after);
    log.Add(key, std::exchange(rows_[key], head), head);
  }

  std::map<std::string, RowHead> rows_;
  Slot slot_;
};

TEST(RangeHintsTest, AgreesWithAReadAfterAnyChanges) {
  Random random(1);
  HintedRange range;
  const auto change = [&] {
    for (std::uint64_t left = random.Below(4); left > 0; --left) {
      const std::string key = (random.Chance(0.8) ? "r" : "a") + std::string(random.Below(4), 'k');
      const WallMs expiry = random.Chance(0.3) ? 0 : HintedRange::kNow + random.Below(4);
      random.Chance(0.6) ? range.Delete(key) : range.Put(key, expiry);
    }
  };
  int restored = 0;
  for (int round = 0; round < 10'000; ++round) {
    const txn::RangeCheck check = range.Scan();
    change();
    const bool held = range.Read(check).unchanged;
    const RangeHint hint = range.Hint(check);
    range.keep_after = hint.as_of;
    change();
    ASSERT_EQ(range.log.Validate(check, hint, HintedRange::kNow), range.Read(check)) << round;
    restored += !held && range.Read(check).unchanged ? 1 : 0;
  }
  EXPECT_GT(restored, 50) << "checks that came to hold only after their hint";
}

TEST(RangeHintsTest, DecidesNothingAfterAnExpiryOrWithoutAllChanges) {
  HintedRange range;
  range.Put("r1", 200);
  const txn::RangeCheck check = range.Scan();
  const RangeHint hint = range.Hint(check);
  range.Put("a");
  EXPECT_EQ(range.log.Validate(check, hint, 199), (txn::RangeState{true, 200}));
  EXPECT_FALSE(range.log.Validate(check, hint, 200));
  EXPECT_TRUE(ChangeLog(Slot{1}).Validate(check, hint, 199));
  EXPECT_FALSE(ChangeLog(Slot{2}).Validate(check, hint, 199));
  range.log.BeginSlot(Slot{3}, Slot{2});
  EXPECT_FALSE(range.log.Validate(check, hint, 199));
}

TEST(RangeHintsTest, AnIncompleteHintDecidesOnlyWhileItHasTooManyKeys) {
  HintedRange range;
  const txn::RangeCheck check = range.Scan();
  for (int i = 100; i < 400; ++i) range.Put("r" + std::to_string(i));
  const RangeHint hint = range.Hint(check);
  for (std::size_t i = 0; i < MaxRangeRows(check); ++i) {
    ASSERT_EQ(range.log.Validate(check, hint, HintedRange::kNow), txn::RangeState{});
    range.Delete("r" + std::to_string(100 + i));
  }
  EXPECT_FALSE(range.log.Validate(check, hint, HintedRange::kNow));
  EXPECT_FALSE(SummarizeRange(check, {.complete = false}, {}, 0));
}

TEST(RangeHintsTest, UnsafeRecoveryDropsThem) {
  const std::string hinted = EncodePayload({.level_5 = true, .ranges = {RangeHint{}}}, {});
  EXPECT_EQ(WithoutHints(hinted), EncodePayload({.level_5 = true}, {}));
}

}  // namespace
}  // namespace decree::store
