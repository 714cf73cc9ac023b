#include "tests/sim/workload/range_load.h"

#include <set>
#include <string_view>
#include <utility>

namespace decree::sim {
namespace {

constexpr std::size_t kRangeKeys = 16;
constexpr std::size_t kLongestTail = 2;

}  // namespace

// Keys differ in their last bytes, where the next key above or below is hardest to get right.
void RangeLoad::TakeNewKeys() {
  constexpr std::string_view kTailBytes("\0a\xFF", 3);
  Random& random = client_.random();
  const std::string name = "range" + std::to_string(client_.NextNumber());
  prefix_ = random.Chance(0.2) ? "{" + name + "}" : name + ".";
  std::set<std::string> keys;
  while (keys.size() < kRangeKeys) {
    std::string key = prefix_ + kTailBytes[random.Below(kTailBytes.size())];
    if (random.Chance(0.4)) key.resize(kMaxKeyBytes - kLongestTail, key.back());
    for (std::uint64_t tail = random.Below(kLongestTail + 1); tail > 0; --tail) {
      key += kTailBytes[random.Below(kTailBytes.size())];
    }
    keys.insert(std::move(key));
  }
  keys_.assign(keys.begin(), keys.end());
  judge_.Forget();
}

KeyRange RangeLoad::DrawRange() {
  Random& random = client_.random();
  const auto any_key = [&] { return keys_[random.Below(keys_.size())]; };
  KeyRange range;
  range.prefix = prefix_;
  if (random.Chance(0.4)) range.prefix = any_key().substr(0, prefix_.size() + 1);
  if (random.Chance(0.1)) range.prefix = any_key();
  if (random.Chance(0.3)) range.start = any_key();
  if (random.Chance(0.3)) range.end = any_key();
  if (random.Chance(0.6)) range.limit = static_cast<std::uint32_t>(random.Between(1, 6));
  if (random.Chance(0.5)) range.max_bytes = random.Between(1, 4 * kMaxKeyBytes);
  range.keys_only = random.Chance(0.3);
  range.reverse = random.Chance(0.5);
  return range;
}

void RangeLoad::Step() {
  if (under_way_ > 0) return;
  if (keys_.empty() || judge_.uncertain() > kRangeKeys / 4) TakeNewKeys();
  const std::uint64_t kind = client_.random().Below(10);
  if (kind < 3) return PutSome();
  const KeyRange range = DrawRange();
  if (kind < 7) return ScanOn(range, {});
  const bool counts = kind < 9;
  Send(ToOperation(range, {}, counts ? OperationKind::kCount : OperationKind::kDeleteRange),
       [this, range, counts](const OperationResult& result) {
         counts ? judge_.Counted(range, result) : judge_.Deleted(range, result);
       });
}

void RangeLoad::PutSome() {
  for (const std::string& key : client_.Pick(keys_, 1, 4)) {
    const Operation put{.kind = OperationKind::kPut,
                        .key = key,
                        .value = "row " + std::to_string(client_.NextNumber())};
    Send(put, [this, put](const OperationResult& result) {
      judge_.Put(put.key, put.value, result.code);
    });
  }
}

void RangeLoad::ScanOn(const KeyRange& range, std::vector<ScanRow> earlier) {
  Send(ToOperation(range, {}),
       [this, range, earlier = std::move(earlier)](const OperationResult& result) {
         if (result.code != Errc::kOk || !judge_.IsValidPage(range, result.scan)) return;
         std::vector<ScanRow> rows = earlier;
         rows.insert(rows.end(), result.scan.rows.begin(), result.scan.rows.end());
         if (result.scan.complete) return judge_.Scanned(range, rows);
         KeyRange rest = range;
         rest.after = rows.back().key;
         ScanOn(rest, std::move(rows));
       });
}

void RangeLoad::Send(const Operation& operation, const TransactionClient::Done& done) {
  ++under_way_;
  client_.Send(operation, [this, done](const OperationResult& result) {
    --under_way_;
    done(result);
  });
}

}  // namespace decree::sim
