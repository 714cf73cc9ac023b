#include "server/node/placement/move_slots.h"

#include <algorithm>

#include "kv/base/check.h"

namespace decree::node {

std::size_t MoveSlots::Limit(MoveStep step) {
  switch (step) {
    case MoveStep::kCopy:
      return 6;  // a small copy mostly waits for heartbeats
    case MoveStep::kDigest:
    case MoveStep::kCleanUp:
      return 2;
    default:
      return 1;
  }
}

bool MoveSlots::Acquire(Executor& executor, MoveId move, Key key, Duration max_wait, Task resume) {
  DECREE_CHECK(resume != nullptr);
  if (const auto held = keys_.find(move); held != keys_.end() && held->second == key) return true;
  Release(executor, move);
  keys_[move] = key;
  const Instant now = executor.Now();
  std::vector<Claim>& claims = claims_[key];
  const auto ahead = std::ranges::count_if(
      claims, [now](const Claim& claim) { return claim.resume || claim.until > now; });
  const bool free = static_cast<std::size_t>(ahead) < Limit(key.second);
  claims.push_back(free ? Claim{move, now + kMaxHold, nullptr}
                        : Claim{move, now + max_wait, std::move(resume)});
  GrantAt(executor, claims.back().until, key);
  return free;
}

void MoveSlots::Release(Executor& executor, MoveId move) {
  const auto held = keys_.extract(move);
  if (held.empty()) return;
  const Key key = held.mapped();
  std::vector<Claim>& claims = claims_.at(key);
  const auto own = std::ranges::find(claims, move, &Claim::move);
  DECREE_CHECK(own != claims.end());
  if (own->resume) executor.Post(std::move(own->resume));
  claims.erase(own);
  if (claims.empty()) claims_.erase(key);
  Grant(executor, key);
}

void MoveSlots::Clear() {
  claims_.clear();
  keys_.clear();
}

void MoveSlots::Grant(Executor& executor, Key key) {
  const auto claims = claims_.find(key);
  if (claims == claims_.end()) return;
  const Instant now = executor.Now();
  auto holders = static_cast<std::size_t>(std::ranges::count_if(
      claims->second, [now](const Claim& claim) { return !claim.resume && claim.until > now; }));
  for (Claim& claim : claims->second) {
    if (!claim.resume || (holders >= Limit(key.second) && claim.until > now)) continue;
    ++holders;
    claim.until = now + kMaxHold;
    executor.Post(std::exchange(claim.resume, nullptr));
    GrantAt(executor, claim.until, key);
  }
}

void MoveSlots::GrantAt(Executor& executor, Instant when, Key key) {
  executor.RunAt(when, [this, &executor, key] { Grant(executor, key); });
}

}  // namespace decree::node
