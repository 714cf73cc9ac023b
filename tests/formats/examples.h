// Parts that many of the recorded structs have. Each field has a value of its own, so that none can
// take the place of another unnoticed.
#pragma once

#include <memory>
#include <string>

#include "consensus/decree.h"
#include "kv/api/command.h"
#include "kv/api/shard_map.h"
#include "rebalance/placement/placement.h"

namespace decree::formats {

inline constexpr WallMs kThen = 1'766'000'000'000;  // December 2025

inline consensus::Ballot SomeBallot(std::uint64_t round = 300) {
  return {.epoch = Epoch{2}, .round = round, .replica = ReplicaId{4}};
}

inline consensus::Member SomeMember(std::uint32_t node) {
  return {.id = ReplicaId{node + 20}, .node = NodeId{node}};
}

inline consensus::Config SomeConfig() {
  return {.epoch = Epoch{3},
          .start = Slot{40},
          .voters = {SomeMember(1), SomeMember(2), SomeMember(3)},
          .learners = {SomeMember(4)},
          .ended_move = MoveId{8},
          .open_move = MoveId{9}};
}

// No kind of decree has all of this; the codec does not mind.
inline consensus::Decree SomeDecree() {
  return {.kind = consensus::DecreeKind::kSeal,
          .payload = std::make_shared<const std::string>("payload"),
          .move = MoveId{7},
          .member = SomeMember(5),
          .next_voters = {SomeMember(1), SomeMember(2), SomeMember(5)},
          .next_learners = {SomeMember(6)}};
}

inline ReplicaPlace SomePlace(std::uint32_t node) {
  return {.replica = ReplicaId{node + 20},
          .node = NodeId{node},
          .disk = Incarnation{0x9f3c0a1b2d4e5f60 + node},
          .voter = node < 4};
}

inline ShardMap SomeMap() {
  return {.cluster = ClusterId{77},
          .version = 1234,
          .shards = {{.epoch = Epoch{2}, .replicas = {SomePlace(1), SomePlace(4)}},
                     {.epoch = Epoch{5}, .replicas = {SomePlace(2)}}},
          .placement = {.epoch = Epoch{6}, .replicas = {SomePlace(3)}},
          .nodes = {{.node = NodeId{1}, .rpc = "n1:4740", .http = "n1:4780"},
                    {.node = NodeId{2}, .rpc = "n2:4740", .http = "n2:4780"}}};
}

inline rebalance::NodeRecord SomeNode() {
  return {.id = NodeId{9},
          .name = "node-9",
          .rpc = "n9:4740",
          .http = "n9:4780",
          .zone = "attic",
          .state = rebalance::NodeState::kDraining,
          .disks = {{.incarnation = Incarnation{0x9f3c0a1b2d4e5f60},
                     .path = "/disk",
                     .capacity_bytes = std::uint64_t{1} << 40,
                     .state = rebalance::DiskState::kFailed,
                     .missing_since_ms = kThen}},
          .dead_since_ms = kThen + 1,
          .maintained_until_ms = kThen + 2};
}

inline TokenEntry SomeToken() {
  TokenEntry token{"app", {Role::kWrite, "app/"}, {}};
  for (std::size_t i = 0; i < token.hash.size(); ++i) {
    token.hash[i] = static_cast<unsigned char>(200 + 7 * i);
  }
  return token;
}

inline rebalance::TokenList SomeTokens() { return {{Epoch{7}, 70}, {SomeToken()}}; }

inline Command SomeCommand() {
  const Condition condition{
      .kind = ConditionKind::kVersionIs, .version = 300, .value = "old value"};
  return {.kind = CommandKind::kBatch,
          .session = {.client = 1u << 30, .sequence = 17, .acked_below = 16, .opened = 15},
          .key = "key",
          .value = "value",
          .condition = condition,
          .ttl_ms = 30'000,
          .ops = {{.kind = BatchOpKind::kCheck,
                   .key = "{key}a",
                   .value = "another",
                   .condition = condition,
                   .ttl_ms = 31'000}},
          .once = OnceToken{.name_high = 1u << 29, .name_low = 1u << 28, .asked = 1u << 27}};
}

}  // namespace decree::formats
