#include "server/node/placement/background_check.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "kv/base/period.h"
#include "server/node/group/digest_runner.h"
#include "server/node/placement/key_count_mismatch.h"

namespace decree::node {
namespace {

constexpr Duration kCheckTick = 1s;
constexpr Duration kFirstPassAfter = 60s;
constexpr Duration kBetweenShards = 10s;
constexpr std::uint64_t kMeanCheckBytesPerS = std::uint64_t{4} << 20;
constexpr Duration kCheckTimeout = 30s;  // plus the time that the shard takes at the mean rate
constexpr Duration kSuspectSearchEvery = 5s;
constexpr Duration kSuspectAgainAfter = std::chrono::hours(1);
constexpr std::size_t kShownDigestBytes = 200;
constexpr const char* kDamagedAtSlot = "a replica is damaged at slot ";
constexpr Duration kRepairedAgainAfter = 30s;

Duration TimeAtMeanRate(std::uint64_t bytes) {
  return milliseconds(bytes / (kMeanCheckBytesPerS / 1000));
}

// Empty if the digests that exist are readable and equal, and the key counts match.
std::string DescribeDifference(const CheckedShard& checked) {
  std::set<std::string> digests;
  std::string text;
  bool unreadable = false;
  for (const CheckedReplica& replica : checked.replicas) {
    if (!replica.HasDigest()) continue;
    digests.insert(replica.digest);
    unreadable |= replica.digest.starts_with(kUnreadableDigest);
    text += (text.empty() ? "node " : ", node ") + ToString(replica.place.node) + " " +
            replica.digest.substr(0, kShownDigestBytes);
  }
  if (const auto mismatch = FindKeyCountMismatch(checked); mismatch && !unreadable) {
    return mismatch->detail + "; " + mismatch->advice;
  }
  if (digests.size() <= 1 && !unreadable) return {};
  return (unreadable ? kDamagedAtSlot : "the replicas differ at slot ") + ToString(checked.slot) +
         ": " + text;
}

}  // namespace

BackgroundCheck::BackgroundCheck(PlacementPort& port, const PlacementLeader& leader)
    : port_(port), leader_(leader), checks_(port, [&port, &leader](const ReplicaPlace& place) {
        return WhyGone(port, leader, place);
      }) {}

// A random first shard lets a series of short-lived leaders cover all shards.
void BackgroundCheck::Start() {
  next_pass_at_ = Now() + std::min(kFirstPassAfter, port_.config().compare_every);
  left_in_pass_ = 0;
  cursor_ = port_.executor().RandomWord() >> 1;
  scope_.Cancel();
  Tick();
}

void BackgroundCheck::Stop() {
  scope_.Cancel();
  results_.clear();
  current_.reset();
  checks_.CancelAll();
}

void BackgroundCheck::Tick() {
  Task next = scope_.Guard([this] { Tick(); });  // first, because the work may call Stop
  if (const rebalance::PlacementState* state = port_.state()) {
    RecordResults();
    if (current_ && state->Shard(*current_)->active_move) checks_.Cancel(*current_);
    // Moves compare replicas too, and share the read rate of a disk.
    const bool enabled = port_.config().compare_every > Duration::zero();
    if (enabled && !current_ && Now() >= resume_at_ && !state->Moving()) CompareNext();
  }
  port_.executor().RunAt(NextPeriod(Now(), kCheckTick), std::move(next));
}

// ---- results ----

void BackgroundCheck::OnChecked(const CheckedShard& checked) {
  ++comparisons_;
  if (!leader_.running() || port_.state() == nullptr) return;
  compared_in_[checked.shard] = port_.state()->Shard(checked.shard)->entry.epoch;
  std::string difference = DescribeDifference(checked);
  const std::string known = DifferenceOf(checked.shard);
  const bool was_mismatch = known.starts_with(kKeyCountMismatch);
  const bool complete = std::ranges::all_of(checked.replicas, [&](const CheckedReplica& replica) {
    return (replica.HasDigest() && (replica.count || !was_mismatch)) ||
           port_.IsStale(checked.shard, replica.place);
  });
  const bool differs = !difference.empty();
  const bool is_mismatch = difference.starts_with(kKeyCountMismatch);
  // The advice for a mismatch must be current. It also replaces what an earlier release recorded.
  const bool changed = is_mismatch || was_mismatch ? difference != known : differs == known.empty();
  // A comparison that lacks a replica cannot end an alarm, or replace one about missing keys.
  const bool conclusive = complete || is_mismatch || (differs && !was_mismatch);
  if (!changed || !conclusive) return;
  const std::string name =
      checked.shard == kPlacementShard ? "the placement group" : "shard " + ToString(checked.shard);
  port_.Log(differs ? LogLevel::kError : LogLevel::kInfo,
            name + ": " + (differs ? difference : "the replicas are equal again"));
  results_[checked.shard] = std::move(difference);
  RecordResults();
}

void BackgroundCheck::RecordResults() {
  if (recording_ > 0) return;
  const rebalance::PlacementState& state = *port_.state();
  std::erase_if(results_, [&](const auto& result) {
    const auto stored = state.differences().find(result.first);
    return stored == state.differences().end() ? result.second.empty()
                                               : stored->second == result.second;
  });
  for (const auto& [shard, difference] : results_) {
    ++recording_;
    port_.Propose(rebalance::NoteComparison{shard, difference},
                  [this](const CommandResult&) { --recording_; });
  }
}

std::string BackgroundCheck::DifferenceOf(ShardId shard) const {
  if (const auto result = results_.find(shard); result != results_.end()) return result->second;
  const auto stored = port_.state()->differences().find(shard);
  return stored == port_.state()->differences().end() ? std::string() : stored->second;
}

bool BackgroundCheck::Differs(ShardId shard) const { return !DifferenceOf(shard).empty(); }

std::map<ShardId, std::string> BackgroundCheck::Differences() const {
  std::map<ShardId, std::string> differences = port_.state()->differences();
  for (const auto& [shard, difference] : results_) differences[shard] = difference;
  std::erase_if(differences, [](const auto& item) { return item.second.empty(); });
  return differences;
}

// ---- scheduling ----

void BackgroundCheck::Compare(ShardId shard, std::function<void(bool)> done) {
  const NodeId leader = shard == kPlacementShard ? port_.self() : leader_.LeaderOf(shard);
  checks_.Run(shard, leader, kCheckTimeout + TimeAtMeanRate(BytesOf(shard)),
              [done = std::move(done)](const Result<CheckedShard>& checked) {
                const auto settled = [](const CheckedReplica& replica) {
                  return replica.HasDigest() || !replica.gone.empty();
                };
                done(checked && std::ranges::all_of(checked->replicas, settled) &&
                     DescribeDifference(*checked).empty());
              });
}

void BackgroundCheck::CompareNext() {
  current_ = FindSuspect();
  if (!current_) current_ = NextOfPass();
  if (!current_) return;
  const auto shards = static_cast<std::int64_t>(port_.state()->shards().size());
  const Duration pause = std::max(std::min(kBetweenShards, port_.config().compare_every / shards),
                                  TimeAtMeanRate(BytesOf(*current_)));
  Compare(*current_, scope_.Guard([this, pause](bool /*equal*/) {
    current_.reset();
    resume_at_ = Now() + pause;
  }));
}

bool BackgroundCheck::MayBeRepaired(ShardId shard) const {
  const auto last = suspected_at_.find(shard);
  if (last != suspected_at_.end() && Now() - last->second < kRepairedAgainAfter) return false;
  return std::ranges::none_of(port_.state()->Shard(shard)->entry.replicas, [&](const auto& place) {
    return !leader_.Alive(place.node) || leader_.monitor().DamageOf(shard, place) != nullptr;
  });
}

// These need not wait for their turn: a shard that differed before a repair or a change of members,
// and one whose replicas report different sizes for the same slot.
std::optional<ShardId> BackgroundCheck::FindSuspect() {
  if (Now() < search_at_) return std::nullopt;
  search_at_ = Now() + kSuspectSearchEvery;
  for (const auto& [shard, difference] : Differences()) {
    const Epoch epoch = port_.state()->Shard(shard)->entry.epoch;
    if (CanCompare(shard) && std::exchange(compared_in_[shard], epoch) != epoch) return shard;
    if (difference.starts_with(kDamagedAtSlot) && CanCompare(shard) && MayBeRepaired(shard)) {
      suspected_at_[shard] = Now();
      return shard;
    }
  }
  std::map<ShardId, const ReplicaReport*> newest;
  for (const auto& [node, heard] : leader_.heard()) {
    for (const ReplicaReport& replica : heard.report.replicas) {
      const ShardId shard = replica.key.shard;
      if (!port_.state()->ranges().Contains(shard)) continue;
      const ReplicaReport*& other = newest[shard];
      if (other == nullptr || other->applied < replica.applied) other = &replica;
      const bool same_size = other->keys == replica.keys && other->bytes == replica.bytes;
      if (other->applied != replica.applied || same_size) continue;
      const auto last = suspected_at_.find(shard);
      if (last != suspected_at_.end() && Now() - last->second < kSuspectAgainAfter) continue;
      if (Differs(shard) || !CanCompare(shard)) continue;
      suspected_at_[shard] = Now();
      search_at_ = Now();
      return shard;
    }
  }
  return std::nullopt;
}

// An empty shard is skipped, because a mark would make it create a database.
std::optional<ShardId> BackgroundCheck::NextOfPass() {
  const std::size_t shards = port_.state()->shards().size();
  if (left_in_pass_ == 0 && Now() >= next_pass_at_) {
    left_in_pass_ = shards + 1;
    next_pass_at_ = Now() + port_.config().compare_every;
  }
  while (left_in_pass_ > 0) {
    --left_in_pass_;
    const auto index = static_cast<std::uint32_t>(cursor_++ % (shards + 1));
    const ShardId shard = index == shards ? kPlacementShard : port_.state()->shards()[index].id;
    const bool has_data = shard == kPlacementShard || BytesOf(shard) > 0 || Differs(shard);
    if (has_data && CanCompare(shard)) return shard;
  }
  return std::nullopt;
}

bool BackgroundCheck::CanCompare(ShardId shard) const {
  return !port_.state()->Shard(shard)->active_move && leader_.LeaderOf(shard);
}

std::uint64_t BackgroundCheck::BytesOf(ShardId shard) const {
  std::uint64_t bytes = 0;
  for (const auto& [node, heard] : leader_.heard()) {
    const auto replicas = std::ranges::equal_range(
        heard.report.replicas, shard, {}, [](const ReplicaReport& r) { return r.key.shard; });
    for (const ReplicaReport& replica : replicas) bytes = std::max(bytes, replica.bytes);
  }
  return bytes;
}

}  // namespace decree::node
