// The cluster's format level, and the rule that every node that is not removed supports it.
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

// The joining node asks again, and is then checked against the new level.
CommandResult LevelChanged() {
  return Refuse(Errc::kConflict, "the cluster's format level changed during the join");
}

}  // namespace

std::vector<NodeId> PlacementState::Members() const {
  std::vector<NodeId> members;
  for (const auto& [id, node] : nodes_) {
    if (node.state != NodeState::kRemoved) members.push_back(id);
  }
  return members;
}

CommandResult PlacementState::On(const BootstrapAtLevel& change, const Moment& now) {
  const bool first = !bootstrapped();
  CommandResult result = On(change.bootstrap, now);
  if (!first || !bootstrapped()) return result;
  SetFormatLevel(change.level);
  SetSplitSettings({.automatic = *change.split});
  return result;
}

// A node that has an id is a member, and was checked when it joined or when the level rose.
CommandResult PlacementState::On(const RegisterNode& change, const Moment& now) {
  const bool unchecked = !change.node.id && rules().records_level;
  if (unchecked && !DECREE_BUG(OLD_NODE_JOINS)) return LevelChanged();
  return Register(change, now);
}

CommandResult PlacementState::On(const JoinAtLevel& change, const Moment& now) {
  return change.level == format_level_ ? Register(change.join, now) : LevelChanged();
}

CommandResult PlacementState::On(const RaiseFormatLevel& change, const Moment& /*now*/) {
  if (change.members != Members()) {
    return Refuse(Errc::kConflict, "a node joined or was removed meanwhile; try again");
  }
  SOMETIMES(format_level_raised);
  if (DECREE_BUG(FINALIZE_TURNS_SPLIT_ON)) SetSplitSettings({.automatic = true});
  SetFormatLevel(change.level);
  return Accept();
}

}  // namespace decree::rebalance
