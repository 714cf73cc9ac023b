// Turns a node's reports into the differences between them, and back. An idle replica then costs
// nothing on the wire. Replicas are in key order throughout.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/node/common/node_rpc.h"

namespace decree::node {

class ReportEncoder {
 public:
  // `first_id` must be random: a receiver may remember a list from before this node restarted.
  explicit ReportEncoder(std::uint64_t first_id) : id_(first_id | 1) {}

  ReportChanges Next(NodeReport report);
  // The last report in full, for a receiver that could not follow.
  ReportChanges Whole() const { return {id_, 0, last_, {}}; }

 private:
  std::uint64_t id_;  // odd, so never 0
  NodeReport last_;
  bool started_ = false;
};

class ReportDecoder {
 public:
  // kConflict if a report in between was missed.
  Result<NodeReport> Expand(ReportChanges changes);

 private:
  struct List {
    std::uint64_t id = 0;
    std::vector<ReplicaReport> replicas;
  };
  std::map<NodeId, List> lists_;
};

// Replaces, adds and removes replicas in a list.
void MergeReplicas(std::vector<ReplicaReport>& list, const std::vector<ReplicaReport>& changed,
                   const std::vector<ReplicaKey>& removed);

// A NodeReport encodes only some of its fields. A WireReport carries the others beside it.
WireReport ToWire(const ReportChanges& changes, FormatLevel level);
ReportChanges FromWire(WireReport report);

}  // namespace decree::node
