#include "kv/state/prefix_history.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/state/history.h"

namespace decree::store {
namespace {

constexpr std::string_view kPrefixFactsKey = "mprefixes";
// A prefix may keep as much as the whole History, in equal parts over that many periods. A burst
// then uses up only the allowance of its own period.
constexpr unsigned kAllowancePeriods = 8;

}  // namespace

void HistoryStart::MovePast(std::uint64_t version, WallMs time_ms) {
  after = std::max(after, version);
  from_ms = std::max(from_ms, time_ms + 1);
}

bool HistoryStart::Covers(const WatchRequest& request) const {
  return request.position >= (request.from == WatchFrom::kTime ? from_ms : after);
}

PrefixHistory::PrefixHistory(const HistoryLimits& limits)
    : keep_ms_(limits.keep_ms),
      renew_ms_(limits.renew_ms),
      allowance_bytes_(limits.bytes / kAllowancePeriods),
      trims_per_slot_(limits.trims_per_slot) {}

Status PrefixHistory::Load(const RowView& view) {
  facts_ = {};
  changed_ = false;
  const auto row = view.Get(kPrefixFactsKey);
  if (!row) return row.error();
  if (!*row) return {};
  const std::string_view bytes = **row;
  if (!bytes.starts_with(kRowFormat)) {
    return Error(Errc::kCorruption, "the list of watched prefixes has an unknown format");
  }
  Result<Facts> facts = Decode<Facts>(bytes.substr(1));
  if (!facts) return facts.error();
  facts_ = *std::move(facts);
  return {};
}

// A connected watcher renews its prefix more often than this.
bool PrefixHistory::IsReplaceable(const Prefix& prefix, WallMs now) const {
  return prefix.watched_ms + 3 * renew_ms_ < now;
}

void PrefixHistory::Watch(std::string_view prefix, HistoryStart start, WallMs now) {
  prefix = prefix.substr(0, kMaxWatchedPrefixBytes);
  std::vector<Prefix>& prefixes = facts_.prefixes;
  changed_ = true;
  std::erase_if(prefixes, [&](const Prefix& old) {
    return IsReplaceable(old, now - std::min(now, keep_ms_));
  });
  if (const auto known = std::ranges::find(prefixes, prefix, &Prefix::text);
      known != prefixes.end()) {
    known->watched_ms = now;
    return;
  }
  if (prefixes.size() >= kMaxWatchedPrefixes) {
    const auto oldest = std::ranges::min_element(prefixes, {}, &Prefix::watched_ms);
    if (!IsReplaceable(*oldest, now)) return;
    prefixes.erase(oldest);
  }
  prefixes.push_back({std::string(prefix), now, start, 0, now});
}

bool PrefixHistory::NeedsWatch(std::string_view prefix, WallMs now) const {
  const std::vector<Prefix>& prefixes = facts_.prefixes;
  const auto known =
      std::ranges::find(prefixes, prefix.substr(0, kMaxWatchedPrefixBytes), &Prefix::text);
  if (known != prefixes.end()) return known->watched_ms + 2 * renew_ms_ < now;
  return prefixes.size() < kMaxWatchedPrefixes ||
         std::ranges::any_of(prefixes, [&](const Prefix& old) { return IsReplaceable(old, now); });
}

void PrefixHistory::Restart() {
  changed_ |= !facts_.prefixes.empty();
  facts_.prefixes.clear();
}

bool PrefixHistory::Keeps(std::uint64_t version, const HistoryRow& event, WallMs now) {
  const std::uint64_t bytes = EventBytes(event.key.size(), event.value.size());
  const bool expired = event.time_ms + keep_ms_ < now;
  bool keeps = false;
  for (Prefix& prefix : facts_.prefixes) {
    if (version <= prefix.start.after || !event.key.starts_with(prefix.text)) continue;
    changed_ = true;
    if (prefix.bytes_since_ms + keep_ms_ / kAllowancePeriods < now) {
      prefix.bytes = 0;
      prefix.bytes_since_ms = now;
    }
    if (!expired && prefix.bytes + bytes <= allowance_bytes_) {
      prefix.bytes += bytes;
      keeps = true;
    } else if (!DECREE_BUG_PREFIX_OVERFLOW_NOT_NOTED) {
      prefix.start.MovePast(version, event.time_ms);
    }
  }
  if (!keeps) return false;
  DECREE_CHECK(version > facts_.first);
  if (facts_.first == 0) {
    facts_.first = version;
    facts_.first_ms = event.time_ms;
  }
  return true;
}

// Later than the oldest row expires, because each pass costs a look at the rows.
WallMs PrefixHistory::NextExpiry() const {
  return facts_.first == 0 ? 0 : facts_.first_ms + keep_ms_ + keep_ms_ / 64;
}

Status PrefixHistory::Trim(WallMs now, RowOverlay& rows) {
  if (facts_.first == 0 || now <= NextExpiry()) return {};
  std::vector<std::string> expired;
  Status parsed;
  const std::string from = HistoryKey(std::exchange(facts_.first, 0), kPrefixHistoryPrefix);
  const auto visit = [&](std::string_view row_key, std::string_view row_value) {
    const Result<std::uint64_t> version = ParseHistoryKey(row_key);
    const Result<HistoryRow> event = ParseHistoryValue(row_value);
    if (!version || !event) {
      parsed = version ? event.error() : version.error();
      return false;
    }
    if (expired.size() == trims_per_slot_ || event->time_ms + keep_ms_ >= now) {
      facts_.first = *version;
      facts_.first_ms = event->time_ms;
      return false;
    }
    facts_.start.MovePast(*version, event->time_ms);
    expired.emplace_back(row_key);
    return true;
  };
  if (Status visited = rows.Visit(kPrefixHistoryPrefix, visit, from); !visited) return visited;
  for (std::string& row_key : expired) rows.Delete(std::move(row_key));
  changed_ = true;
  return parsed;
}

void PrefixHistory::WriteFacts(RowOverlay& rows) {
  if (!std::exchange(changed_, false)) return;
  rows.Put(std::string(kPrefixFactsKey), kRowFormat + Encode(facts_));
}

std::optional<std::uint64_t> PrefixHistory::StartFor(const WatchRequest& request) const {
  if (!facts_.start.Covers(request)) return std::nullopt;
  for (const Prefix& prefix : facts_.prefixes) {
    if (request.prefix.starts_with(prefix.text) && prefix.start.Covers(request)) {
      return std::max(prefix.start.after, facts_.start.after);
    }
  }
  return std::nullopt;
}

}  // namespace decree::store
