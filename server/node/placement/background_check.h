// Compares the replicas of one shard after another while this node leads the placement group, and
// records the results, including those of `decree check`. A difference, between replicas or between
// the rows and the key count of one, raises an alarm and changes no data. Control executor only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "kv/base/scope.h"
#include "server/node/placement/placement_leader.h"
#include "server/node/placement/shard_check.h"

namespace decree::node {

class BackgroundCheck {
 public:
  BackgroundCheck(PlacementPort& port, const PlacementLeader& leader);

  void Start();
  void Stop();

  // Compares the shard now. `done` hears whether all replicas that can respond did so and agree.
  void Compare(ShardId shard, std::function<void(bool)> done);
  void OnChecked(const CheckedShard& checked);

  bool Differs(ShardId shard) const;
  std::map<ShardId, std::string> Differences() const;
  std::uint64_t comparisons() const { return comparisons_; }  // since the process started

 private:
  void Tick();
  void RecordResults();
  std::string DifferenceOf(ShardId shard) const;  // empty: none
  void CompareNext();
  std::optional<ShardId> FindSuspect();
  std::optional<ShardId> NextOfPass();
  std::uint64_t BytesOf(ShardId shard) const;
  bool MayBeRepaired(ShardId shard) const;
  bool CanCompare(ShardId shard) const;
  Instant Now() const { return port_.executor().Now(); }

  PlacementPort& port_;
  const PlacementLeader& leader_;
  ShardChecks checks_;
  Scope scope_;  // of one leadership
  std::uint64_t comparisons_ = 0;
  // Results that the placement state does not hold yet. Empty: equal.
  std::map<ShardId, std::string> results_;
  std::size_t recording_ = 0;
  std::optional<ShardId> current_;
  Instant resume_at_;
  Instant search_at_;
  std::map<ShardId, Instant> suspected_at_;
  std::map<ShardId, Epoch> compared_in_;
  Instant next_pass_at_;
  std::size_t left_in_pass_ = 0;
  std::uint64_t cursor_ = 0;
};

}  // namespace decree::node
