// What the placement leader has learned about nodes, disks and links over minutes. It is replicated
// from format level 6 on, so that the next leader does not have to learn it again.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "decree/types.h"
#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree::rebalance {

struct ProbationRecord {
  WallMs ends_ms = 0;  // in replicated time
  std::uint64_t length_ms = 0;
  bool operator==(const ProbationRecord&) const = default;
  DECREE_FIELDS(ends_ms, length_ms)
};

enum class LatencyKind : std::uint8_t { kSync, kRead, kEventLoop, kMax = kEventLoop };
enum class SlowCause : std::uint8_t { kLatency, kStall, kLateAnswers, kMax = kLateAnswers };

// A node's probation, and the last evidence for it.
struct HealthRecord {
  ProbationRecord probation;
  bool unsteady = false;  // otherwise it was slow
  std::uint32_t silences = 0;
  SlowCause cause = SlowCause::kLatency;
  LatencyKind kind = LatencyKind::kSync;
  std::uint64_t own_us = 0;
  std::uint64_t peers_us = 0;
  bool operator==(const HealthRecord&) const = default;
  DECREE_FIELDS(probation, unsteady, silences, cause, kind, own_us, peers_us)
};

// As a command, it replaces the stored one. It changes no placement, so it is not in the audit log.
struct MonitorHistory {
  std::map<NodeId, std::uint32_t> speed_permille;  // apart from what CPU quotas explain
  std::map<NodeId, HealthRecord> nodes;
  std::map<Incarnation, ProbationRecord> high_disks;
  std::map<std::pair<NodeId, NodeId>, ProbationRecord> slow_links;
  bool operator==(const MonitorHistory&) const = default;
  DECREE_FIELDS(speed_permille, nodes, high_disks, slow_links)
};

}  // namespace decree::rebalance
