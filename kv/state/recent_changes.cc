#include "kv/state/recent_changes.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::store {

void RecentChanges::Reset(std::uint64_t last_version) {
  // Assigning an empty string would keep the old one's buffer.
  for (Generation* generation : {&older_, &newer_}) {
    Generation().changes.swap(generation->changes);
    Generation().keys.swap(generation->keys);
  }
  complete_after_ = last_version;
}

void RecentChanges::Add(std::uint64_t version, std::string_view key, bool changes_presence) {
  DECREE_CHECK(key.size() <= kMaxKeyBytes);
  if (newer_.keys.size() + newer_.changes.size() * sizeof(Change) >= limit_ / 2) {
    if (!older_.changes.empty() && !DECREE_BUG(DROPPED_CHANGES_IGNORED)) {
      complete_after_ = older_.changes.back().version;
    }
    std::swap(older_, newer_);
    newer_.changes.clear();
    newer_.keys.clear();
  }
  newer_.changes.push_back({version, static_cast<std::uint32_t>(newer_.keys.size()),
                            static_cast<std::uint16_t>(key.size()), changes_presence});
  newer_.keys.append(key);
}

bool RecentChanges::MayHaveChanged(const txn::ScanRange& range, const StampedRead& read) const {
  if (read.stamp.version < complete_after_) return true;
  return newer_.Touches(range, read) || older_.Touches(range, read);
}

bool RecentChanges::Generation::Touches(const txn::ScanRange& range,
                                        const StampedRead& read) const {
  const auto first = std::ranges::upper_bound(changes, read.stamp.version, {}, &Change::version);
  return std::any_of(first, changes.end(), [&](const Change& change) {
    const auto key = std::string_view(keys).substr(change.key_start, change.key_bytes);
    if ((read.only_presence && !change.changes_presence) || !range.Contains(key)) return false;
    return read.keys.empty() || std::binary_search(read.keys.begin(), read.keys.end(), key);
  });
}

}  // namespace decree::store
