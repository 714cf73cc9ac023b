#include "kv/state/range_hints.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

bool IsLiveAt(const RowHead& head, WallMs now) {
  return head.exists && !HasExpired(head.expires_at_ms, now);
}

// The check can hold only once the surplus keys are gone. One more expiry than those is therefore
// enough to know the earliest one that remains.
std::size_t MaxHintedExpiries(std::size_t keys, const txn::RangeCheck& check) {
  return keys - std::min(keys, check.keys()) + 1;
}

// A hint with the changes since it was made.
class UpdatedHint {
 public:
  UpdatedHint(const txn::RangeCheck& check, const RangeHint& hint)
      : check_(check), hint_(hint), digest_(hint.digests) {
    for (const txn::BucketDigest& digest : hint.digests) hinted_keys_ += digest.keys;
    for (const WallMs expiry : hint.first_expiries) ++expiries_[expiry];
  }

  void Add(std::string_view key, const RowHead& head) {
    ++added_;
    digest_.Add(key, head.version);
    if (head.expires_at_ms != 0) ++expiries_[head.expires_at_ms];
  }
  void Remove(std::string_view key, const RowHead& head) {
    ++removed_;
    digest_.Remove(key, head.version);
    if (head.expires_at_ms != 0) --expiries_[head.expires_at_ms];
  }

  std::optional<txn::RangeState> Finish() {
    if (hinted_keys_ + added_ > check_.keys() + removed_) return txn::RangeState{};
    if (!hint_.complete) return std::nullopt;
    if (digest_.Take() != check_.digests) return txn::RangeState{};
    const auto first = std::ranges::find_if(expiries_, [](const auto& e) { return e.second > 0; });
    const WallMs expiry = first == expiries_.end() ? 0 : first->first;
    const bool truncated = hint_.first_expiries.size() >= MaxHintedExpiries(hinted_keys_, check_);
    if (truncated && (expiry == 0 || expiry > hint_.first_expiries.back())) return std::nullopt;
    return txn::RangeState{true, expiry};
  }

 private:
  const txn::RangeCheck& check_;
  const RangeHint& hint_;
  txn::RangeDigest digest_;
  std::map<WallMs, std::int64_t> expiries_;  // number of keys; too low beyond the hinted ones
  std::size_t hinted_keys_ = 0;
  std::size_t added_ = 0;
  std::size_t removed_ = 0;
};

}  // namespace

std::optional<RangeHint> SummarizeRange(const txn::RangeCheck& check, const RangeRows& rows,
                                        Slot as_of, WallMs time_ms) {
  const std::size_t limit = MaxRangeRows(check);
  RangeHint hint{.as_of = as_of, .complete = rows.complete};
  txn::RangeDigest digest;
  std::size_t keys = 0;
  for (const auto& [key, head] : rows.heads) {
    if (!IsLiveAt(head, time_ms)) continue;
    if (keys == limit) {
      hint.complete = false;
      break;
    }
    ++keys;
    digest.Add(key, head.version);
    if (head.expires_at_ms != 0) hint.first_expiries.push_back(head.expires_at_ms);
  }
  if (!hint.complete && keys <= check.keys()) return std::nullopt;
  hint.digests = digest.Take();
  std::ranges::sort(hint.first_expiries);
  hint.first_expiries.resize(std::min(hint.first_expiries.size(), MaxHintedExpiries(keys, check)));
  return hint;
}

// Dropping changes moves the others, so it waits until half of them can go.
void ChangeLog::BeginSlot(Slot slot, Slot keep_after) {
  slot_ = slot;
  if (changes_.empty() || changes_[changes_.size() / 2].slot > keep_after) return;
  std::size_t key_bytes = 0;
  auto kept = changes_.begin();
  for (; kept != changes_.end() && kept->slot <= keep_after; ++kept) {
    key_bytes += kept->key_bytes;
    complete_after_ = kept->slot;
  }
  // A burst must not leave large buffers in each of many shards.
  constexpr std::size_t kFewChanges = 256;
  const bool shrinks = changes_.capacity() > std::max(kFewChanges, 16 * changes_.size());
  changes_.erase(changes_.begin(), kept);
  keys_.erase(0, key_bytes);
  if (!shrinks) return;
  changes_.shrink_to_fit();
  keys_.shrink_to_fit();
}

void ChangeLog::Add(std::string_view key, const RowHead& before, const RowHead& after) {
  changes_.push_back({slot_, key.size(), before, after});
  keys_.append(key);
}

std::optional<txn::RangeState> ChangeLog::Validate(const txn::RangeCheck& check,
                                                   const RangeHint& hint, WallMs now) const {
  // A slot of another leader may have moved the time beyond that of the hint's batch.
  const bool outdated = !hint.first_expiries.empty() && HasExpired(hint.first_expiries[0], now);
  if (outdated || !Reaches(hint)) return std::nullopt;
  UpdatedHint updated(check, hint);
  std::string_view keys = keys_;
  for (const Change& change : changes_) {
    const std::string_view key = keys.substr(0, change.key_bytes);
    keys.remove_prefix(change.key_bytes);
    if (change.slot <= hint.as_of || !check.Covers(key)) continue;
    if (DECREE_BUG(RANGE_HINT_MISSES_WRITES)) continue;
    SOMETIMES(range_changed_after_its_hint);
    if (IsLiveAt(change.before, now)) updated.Remove(key, change.before);
    if (IsLiveAt(change.after, now)) updated.Add(key, change.after);
  }
  return updated.Finish();
}

}  // namespace decree::store
