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
  Reindex();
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
  Reindex();
  return {};
}

void PrefixHistory::SetLimits(std::uint64_t history_bytes, std::size_t prefixes) {
  allowance_bytes_ = history_bytes / kAllowancePeriods;
  max_prefixes_ = prefixes;
}

void PrefixHistory::Reindex() {
  positions_.clear();
  lengths_.clear();
  oldest_watched_ms_ = kNoExpiry;
  for (const Prefix& prefix : facts_.prefixes) {
    positions_.emplace(prefix.text, positions_.size());
    lengths_.insert(prefix.text.size());
    oldest_watched_ms_ = std::min(oldest_watched_ms_, prefix.watched_ms);
  }
}

// A connected watcher renews its prefix more often than this.
bool PrefixHistory::IsReplaceable(WallMs watched_ms, WallMs now) const {
  return watched_ms + 3 * renew_ms_ < now;
}

// The order of the prefixes is stored, so it must stay that of their arrival.
void PrefixHistory::Watch(const std::vector<std::string>& named, HistoryStart start, WallMs now) {
  if (named.empty()) return;
  std::vector<Prefix>& prefixes = facts_.prefixes;
  changed_ = true;
  std::set<std::pair<WallMs, std::size_t>> replaceable;  // with their positions, oldest first
  for (std::size_t i = 0; i < prefixes.size(); ++i) {
    const WallMs watched_ms = prefixes[i].watched_ms;
    if (IsReplaceable(watched_ms, now - std::min(now, keep_ms_))) {
      positions_.erase(prefixes[i].text);
    } else if (IsReplaceable(watched_ms, now)) {
      replaceable.emplace(watched_ms, i);
    }
  }
  for (const std::string& whole : named) {
    const std::string text = whole.substr(0, kMaxWatchedPrefixBytes);
    if (const auto known = positions_.find(text); known != positions_.end()) {
      replaceable.erase({std::exchange(prefixes[known->second].watched_ms, now), known->second});
      continue;
    }
    if (positions_.size() >= max_prefixes_) {
      if (replaceable.empty()) continue;
      positions_.erase(prefixes[replaceable.extract(replaceable.begin()).value().second].text);
    }
    positions_.emplace(text, prefixes.size());
    prefixes.push_back({text, now, start, 0, now});
  }
  std::vector<Prefix> all = std::exchange(prefixes, {});
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto kept = positions_.find(all[i].text);
    if (kept != positions_.end() && kept->second == i) prefixes.push_back(std::move(all[i]));
  }
  Reindex();
}

bool PrefixHistory::NeedsWatch(std::string_view prefix, WallMs now) const {
  const auto known = positions_.find(prefix.substr(0, kMaxWatchedPrefixBytes));
  if (known != positions_.end()) {
    return facts_.prefixes[known->second].watched_ms + 2 * renew_ms_ < now;
  }
  return positions_.size() < max_prefixes_ || IsReplaceable(oldest_watched_ms_, now);
}

std::size_t PrefixHistory::CountInUse(WallMs now) const {
  const auto in_use = [&](const Prefix& prefix) { return !IsReplaceable(prefix.watched_ms, now); };
  return static_cast<std::size_t>(std::ranges::count_if(facts_.prefixes, in_use));
}

void PrefixHistory::Restart() {
  changed_ |= !facts_.prefixes.empty();
  facts_.prefixes.clear();
  Reindex();
}

bool PrefixHistory::Keeps(std::uint64_t version, const HistoryRow& event, WallMs now) {
  const std::uint64_t bytes = EventBytes(event.key.size(), event.value.size());
  const bool expired = event.time_ms + keep_ms_ < now;
  bool keeps = false;
  for (const std::size_t length : lengths_) {
    if (length > event.key.size()) break;
    const auto position = positions_.find(event.key.substr(0, length));
    if (position == positions_.end()) continue;
    Prefix& prefix = facts_.prefixes[position->second];
    if (version <= prefix.start.after) continue;
    changed_ = true;
    if (prefix.bytes_since_ms + keep_ms_ / kAllowancePeriods < now) {
      prefix.bytes = 0;
      prefix.bytes_since_ms = now;
    }
    if (!expired && prefix.bytes + bytes <= allowance_bytes_) {
      prefix.bytes += bytes;
      keeps = true;
    } else if (!DECREE_BUG(PREFIX_OVERFLOW_NOT_NOTED)) {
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

Status PrefixHistory::Trim(WallMs now, RowWriter& rows) {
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
  for (const std::string& row_key : expired) rows.Delete(row_key);
  changed_ = true;
  return parsed;
}

void PrefixHistory::WriteFacts(RowWriter& rows) {
  if (!std::exchange(changed_, false)) return;
  rows.Put(kPrefixFactsKey, kRowFormat + Encode(facts_));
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
