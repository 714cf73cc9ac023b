#include "kv/api/subscription.h"

#include <algorithm>

namespace decree {

// Narrowing keeps the order: what begins `allowed` sorts before all that begins with it.
PrefixFilter::PrefixFilter(const std::set<SubscribedPrefix>& prefixes, std::string_view allowed) {
  prefixes_.reserve(prefixes.size());
  for (const SubscribedPrefix& prefix : prefixes) {
    if (prefix.text.starts_with(allowed)) {
      prefixes_.push_back(prefix);
    } else if (allowed.starts_with(prefix.text)) {
      prefixes_.emplace_back(prefix).text = allowed;
    }
  }
  for (const SubscribedPrefix& prefix : prefixes_) {
    const bool covered = !shortest_.empty() && prefix.text.starts_with(shortest_.back());
    if (!covered) shortest_.emplace_back(prefix.text);
  }
}

bool PrefixFilter::Matches(std::string_view key) const {
  const auto above = std::ranges::upper_bound(shortest_, key);
  return above != shortest_.begin() && key.starts_with(above[-1]);
}

}  // namespace decree
