// Plain wording for the errors of commands.
//
// Replicas store command results in sessions, and replicas of different releases must write the
// same bytes. The details are therefore never changed at their source, only translated for display.
// The state machine must not use this file.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/api/limits.h"

namespace decree {

// Replaces the first known phrase; other text is unchanged. A substring search is safe because
// these details never contain keys or values.
inline std::string DisplayDetail(std::string stored) {
  static constexpr std::pair<std::string_view, std::string_view> kPhrases[] = {
      {"the condition does not hold", "the condition is not met"},
      {"only a put has a value or a time to live", "only a put accepts a value or a ttl"},
      {"no more than 2^52 versions are skipped", "cannot skip more than 2^52 versions"},
      {"the time to live is over 100 years", "ttl must be at most 100 years"},
      {"a batch has 1 to", "a batch must have 1 to"},
      {"it writes the key of operation", "duplicate key, already written by operation"},
      {"a batch has nothing but its operations",
       "a batch accepts a key, value, condition or ttl only inside its operations"},
      {"only a batch has operations", "only a batch accepts a list of operations"},
      {"was used for another request", "was used for another request; use a new key"},
      {"this shard can remember no more idempotency keys for now",
       "the shard's idempotency key table is full; retry later"},
      {"this shard does not know that command", "the shard does not support this command"},
      {"the session is unknown to this shard", "the client session is unknown or has expired"},
      {"the sequence was acknowledged already", "duplicate of an already acknowledged request"},
  };
  if (stored.empty()) return stored;  // Every successful write takes this path.
  for (const auto& [phrase, display] : kPhrases) {
    const std::size_t at = stored.find(phrase);
    if (at == std::string::npos) continue;
    stored.replace(at, phrase.size(), display);
    break;
  }
  return stored;
}

// For a call that is sent as a batch of one operation, of which its user knows nothing.
inline std::string DisplayForOneOperation(const std::string& stored) {
  constexpr std::string_view kFirst = "operation 0: ";
  return stored.substr(stored.starts_with(kFirst) ? kFirst.size() : 0);
}

// Translates the result of CheckWriteLimits for a write with this TTL.
inline Status DisplayLimits(const Status& checked, std::uint64_t ttl_ms) {
  if (checked) return {};
  std::string text = DisplayDetail(checked.error().detail());
  if (text.ends_with("100 years")) text += ", got " + std::to_string(ttl_ms) + " ms";
  return Error(checked.error().code(), std::move(text));
}

// CheckBatchLimits with a translated error.
inline Status CheckBatchForDisplay(const std::vector<BatchOp>& ops) {
  const Status checked = CheckBatchLimits(ViewOf(ops));
  if (checked) return {};
  const auto over = std::ranges::find_if(ops, ExceedsMaxTtl, TtlOf<std::string>);
  return DisplayLimits(checked, over == ops.end() ? 0 : TtlOf(*over));
}

}  // namespace decree
