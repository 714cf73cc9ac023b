#include "kv/state/foreign_rows.h"

#include "kv/api/shard_ranges.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/fs/io_scheduler.h"
#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

bool IsEventRow(std::string_view row_key) {
  return row_key.starts_with(kHistoryPrefix) || row_key.starts_with(kPrefixHistoryPrefix);
}

}  // namespace

bool ForeignRows::HasKey(std::string_view user_key) const { return !Owns(own_, user_key); }

bool ForeignRows::HasRow(std::string_view row_key) const {
  const std::optional<std::string_view> key = UserKeyOf(row_key);
  return key && HasKey(*key);
}

RowDigest::Skip ForeignRows::DigestSkip() const {
  return [foreign = *this](std::string_view key, std::string_view value) {
    if (!IsEventRow(key)) {
      return key == kCompactedDepthKey ||
             (foreign.HasRow(key) && !DECREE_BUG(FOREIGN_ROWS_DIGESTED));
    }
    const Result<HistoryRow> event = ParseHistoryValue(value);
    return event && foreign.HasKey(event->key);
  };
}

CompactionFilter::Decision ForeignRows::Decide(std::string_view key) const {
  if (IsEventRow(key)) return Decision::kNeedsValue;
  return HasRow(key) ? Decision::kDrop : Decision::kKeep;
}

// A foreign event must keep its size, by which all replicas trim the history alike. Its value
// becomes zeros, which take almost no space once they are compressed.
std::optional<std::string> ForeignRows::Rewrite(std::string_view value) const {
  const Result<HistoryRow> event = ParseHistoryValue(value);
  if (!event || !HasKey(event->key)) return std::nullopt;
  std::string blank(value.substr(0, value.size() - event->value.size()));
  blank.resize(value.size());
  return blank;
}

// Each call has its own cursor, because a cursor keeps compacted files on the disk.
Result<OwnCount> CountOwnKeys(const RowView& view, const ForeignRows& foreign, OwnCount count,
                              std::size_t max_bytes) {
  DECREE_CHECK(count.next.has_value() && max_bytes > 0);
  UseIdleCpu();
  const std::string prefix = DataKey("");
  const std::unique_ptr<RowCursor> cursor = view.NewLongCursor();
  cursor->Seek(DataKey(count.next.value_or("")));
  count.next.reset();
  for (std::size_t read = 0; cursor->Valid() && cursor->key().starts_with(prefix); cursor->Next()) {
    const std::string_view key = cursor->key().substr(prefix.size());
    if (read >= max_bytes) {
      count.next = key;
      return count;
    }
    constexpr std::size_t kRowCostBytes = 256;  // so that tiny rows do not make a call long
    read += kRowCostBytes + cursor->value().size();
    if (foreign.HasKey(key)) continue;
    constexpr std::uint64_t kKeysPerYield = 16;
    if (count.keys % kKeysPerYield == 0) YieldToRequests();
    const Result<DataRow> row = ParseDataValue(cursor->value());
    if (!row) return row.error();
    ++count.keys;
    count.bytes += key.size() + row->value.size();
  }
  if (!cursor->status()) return cursor->status().error();
  return count;
}

}  // namespace decree::store
