#include "kv/state/row_salvage.h"

#include <algorithm>
#include <bitset>
#include <deque>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/shard_ranges.h"
#include "kv/state/kv_rows.h"
#include "kv/state/transaction_rows.h"

namespace decree::store {
namespace {

struct KeyInterval {
  std::string from;
  std::string end;  // exclusive
  std::size_t halvings = 0;
};

// The keys are read as fractions in base 256.
std::string MiddleOf(const KeyInterval& keys) {
  const std::size_t size = std::max(keys.from.size(), keys.end.size()) + 1;
  const auto digit = [](const std::string& key, std::size_t i) {
    return i < key.size() ? unsigned{static_cast<unsigned char>(key[i])} : 0U;
  };
  std::vector<unsigned> sum(size);
  unsigned carry = 0;
  for (std::size_t i = size; i-- > 0; carry /= 256) {
    carry += digit(keys.from, i) + digit(keys.end, i);
    sum[i] = carry % 256;
  }
  std::string middle;
  for (const unsigned value : sum) {
    middle.push_back(static_cast<char>((carry * 256 + value) / 2));
    carry = value % 2;
  }
  while (middle.ends_with('\0')) middle.pop_back();
  return middle;
}

// A cursor cannot step over a damaged block, and does not say where it ends. So each interval is
// read from both of its ends, and the gap that remains is halved until a half has a readable row.
class ReadableRowSearch {
 public:
  ReadableRowSearch(const RowView& view, std::string_view prefix, const RowSink& sink)
      : view_(view), prefix_(prefix), sink_(sink) {}

  Status Run() {
    gaps_.push_back({std::string(prefix_), PrefixEnd(prefix_)});
    while (!gaps_.empty()) {
      const KeyInterval gap = std::move(gaps_.back());
      gaps_.pop_back();
      if (const Status searched = Search(gap); !searched) return searched.error();
    }
    return {};
  }

  // Whether Run has passed the row to the sink, or has seen that it does not exist.
  bool Covers(std::string_view key) const {
    const auto after = covered_.upper_bound(key);
    return after != covered_.begin() && key < std::prev(after)->second;
  }

 private:
  static constexpr std::size_t kMaxProbes = 256;  // while halving one gap
  static constexpr std::size_t kAssumedKeyBytes = 64;

  Status Search(const KeyInterval& gap) {
    const auto common =
        static_cast<std::size_t>(std::ranges::mismatch(gap.from, gap.end).in1 - gap.from.begin());
    // Halving further would only separate keys that are longer than any that was seen.
    const std::size_t key_bytes = longest_ == 0 ? kAssumedKeyBytes : longest_ + 1;
    const std::size_t max_halvings = 8 * (key_bytes - std::min(common, key_bytes));
    std::deque<KeyInterval> parts{{gap.from, gap.end}};
    for (std::size_t probes = 0; probes < kMaxProbes && !parts.empty(); ++probes) {
      KeyInterval part = std::move(parts.front());
      parts.pop_front();
      const Result<bool> blocked = Probe(part);
      if (!blocked) return blocked.error();
      if (!*blocked || part.halvings == max_halvings) continue;
      const std::string middle = MiddleOf(part);
      if (middle <= part.from || middle >= part.end) continue;
      parts.push_back({std::move(part.from), middle, part.halvings + 1});
      parts.push_back({middle, std::move(part.end), part.halvings + 1});
    }
    if (parts.empty()) return {};
    // Halving is lost in the empty space between two damaged keys, which cannot be recognized.
    std::set<std::string> cuts;
    AddSimilarKeys(gap.from, common, cuts);
    AddSimilarKeys(gap.end, common, cuts);
    for (KeyInterval& part : parts) {
      for (auto cut = cuts.upper_bound(part.from); cut != cuts.end() && *cut < part.end; ++cut) {
        const Result<bool> blocked = Probe({std::exchange(part.from, *cut), *cut});
        if (!blocked) return blocked.error();
      }
      if (const Result<bool> blocked = Probe(part); !blocked) return blocked.error();
    }
    return {};
  }

  // Each prefix of `key` from this length on, followed by each byte that the keys so far have.
  void AddSimilarKeys(const std::string& key, std::size_t length,
                      std::set<std::string>& keys) const {
    for (; length < key.size(); ++length) {
      for (std::size_t byte = 0; byte < seen_bytes_.size(); ++byte) {
        if (seen_bytes_[byte])
          keys.insert(key.substr(0, length).append(1, static_cast<char>(byte)));
      }
    }
  }

  // True if it meets damage at once from both ends. If it meets damage later, the rest is a new
  // gap.
  Result<bool> Probe(KeyInterval keys) {
    const std::uint64_t rows_before = rows_;
    const KeyInterval whole = keys;
    Status read = ReadFromOneEnd(keys, /*reverse=*/false);
    if (IsDamage(read)) read = ReadFromOneEnd(keys, /*reverse=*/true);
    if (!read && !IsDamage(read)) return read.error();
    Cover(whole.from, read ? whole.end : keys.from);
    if (read) return false;
    Cover(keys.end, whole.end);
    if (rows_ == rows_before) return true;
    gaps_.push_back(std::move(keys));
    return false;
  }

  // Keeps the intervals disjoint. A gap is probed many times, so they are also merged.
  void Cover(std::string from, std::string end) {
    if (from >= end) return;
    auto each = covered_.upper_bound(from);
    if (each != covered_.begin() && std::prev(each)->second >= from) --each;
    for (; each != covered_.end() && each->first <= end; each = covered_.erase(each)) {
      from = std::min(from, each->first);
      end = std::max(end, each->second);
    }
    covered_.emplace(std::move(from), std::move(end));
  }

  bool IsDamage(const Status& read) const {
    return !read && !sink_failed_ && read.error() == Errc::kCorruption;
  }

  // Removes from `keys` what it has read.
  Status ReadFromOneEnd(KeyInterval& keys, bool reverse) {
    const auto cursor = view_.NewPrefixCursor({.prefix = prefix_, .reverse = reverse});
    for (cursor->Seek(reverse ? keys.end : keys.from); cursor->Valid(); cursor->Next()) {
      const std::string_view key = cursor->key();
      if (key < keys.from || key >= keys.end) return {};
      if (const Status taken = sink_(key, cursor->value()); !taken) {
        sink_failed_ = true;
        return taken.error();
      }
      ++rows_;
      for (const char byte : key) seen_bytes_.set(static_cast<unsigned char>(byte));
      longest_ = std::max(longest_, key.size());
      reverse ? keys.end.assign(key) : keys.from.assign(key).append(1, '\0');
    }
    return cursor->status();
  }

  const RowView& view_;
  const std::string_view prefix_;
  const RowSink& sink_;
  std::vector<KeyInterval> gaps_;
  std::map<std::string, std::string, std::less<>> covered_;  // the end of each interval, by start
  std::uint64_t rows_ = 0;
  std::size_t longest_ = 0;
  std::bitset<256> seen_bytes_;
  bool sink_failed_ = false;
};

}  // namespace

Status CopyAllRows(const RowView& view, const RowSink& sink) {
  const auto cursor = view.NewLongCursor();
  for (cursor->Seek({}); cursor->Valid(); cursor->Next()) {
    if (const Status taken = sink(cursor->key(), cursor->value()); !taken) return taken.error();
  }
  return cursor->status();
}

Status CopyReadableRows(const RowView& view, std::string_view prefix, const RowSink& sink,
                        const PartialViews& parts) {
  ReadableRowSearch search(view, prefix, sink);
  Status status = search.Run();
  std::set<std::string> tried;
  const RowSink get = [&](std::string_view key, std::string_view /*maybe_outdated*/) -> Status {
    if (search.Covers(key) || !tried.emplace(key).second) return {};
    const StoredRow row = view.Get(key);
    if (!row) return row.error() == Errc::kCorruption ? Status() : row.error();
    const std::optional<std::string>& value = *row;
    return value ? sink(key, *value) : Status();
  };
  for (const auto& part : parts) {
    if (status) status = ReadableRowSearch(*part, prefix, get).Run();
  }
  return status;
}

Result<std::uint64_t> SalvageShard(const RowView* view, MachineFacts facts, const RowSink& sink,
                                   const PartialViews& parts) {
  DECREE_CHECK(facts.keys == 0 && facts.data_bytes == 0 && !facts.limits && !facts.apply_hash);
  const auto add_key = [&](std::string_view row_key, std::string_view value) -> Status {
    const std::string_view key = row_key.substr(1);
    const Result<DataRow> row = ParseDataValue(value);
    if (!row || !Owns(facts.split.range, key)) return {};
    ++facts.keys;
    facts.data_bytes += key.size() + row->value.size();
    Status added = sink(row_key, value);
    if (!added || row->expires_at_ms == 0) return added;
    return sink(ExpiryKey(row->expires_at_ms, key), ExpiryValue(row->value.size()));
  };
  Status status;
  if (view != nullptr) {
    status = CopyReadableRows(*view, DataKey({}), add_key, parts);
    if (status) status = CopyReadableRows(*view, kIntentPrefix, sink, parts);
    if (status) status = CopyReadableRows(*view, kDecisionPrefix, sink, parts);
  }
  for (const RowWrite& row : {FactsRow(facts), ClockOffsetRow(facts.clock_offset_ms)}) {
    if (status && row.value) status = sink(row.key, *row.value);
  }
  if (!status) return status.error();
  return facts.keys;
}

}  // namespace decree::store
