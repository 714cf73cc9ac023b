// Sends the requests of the transaction, range and lock workloads, through a client outside the
// cluster or through a node. Some writes get an idempotency key or an implicit session, and are
// sent again with it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/linearizability/list_append.h"
#include "tests/sim/env/cluster.h"
#include "tests/sim/workload/history.h"
#include "tests/sim/workload/implicit_sessions.h"

namespace decree::sim {

Operation BatchOf(std::vector<BatchOp> ops);
Operation BatchOfGets(const std::vector<std::string>& keys);
// A read of these keys at one instant: a batch, a get of many, or a page of their prefix.
Operation DrawReadOf(const std::vector<std::string>& keys, const std::string& prefix,
                     Random& random);
// What it has found of them; version 0: absent. Empty if it has failed for any.
std::map<std::string, ReadResult> RowsOf(const std::vector<std::string>& keys,
                                         const Operation& read, const OperationResult& result);
// Holds if the key is still as a read found it; version 0: absent.
Condition Unchanged(std::uint64_t version);
linearizability::Outcome OutcomeOf(const OperationResult& result);

// Makes a scan of one shard read the key's.
inline void AimAt(Operation& scan, const std::string& key, const ShardRanges& ranges) {
  scan.shard = ranges.Locate(key);
  scan.depth = ranges.DepthOf(scan.shard);
}

class TransactionClient {
 public:
  using Done = std::function<void(const OperationResult&)>;
  using StartOutside = std::function<void(const Operation&, OperationCallback)>;

  // Without `outside`, all requests go through nodes.
  TransactionClient(Cluster& cluster, History& history, StartOutside outside, Duration timeout);

  // `done` runs exactly once, in an event of its own. If the node dies, the outcome is unknown.
  void Send(Operation operation, const Done& done);
  // Counts as a request under way.
  void After(Nanos delay, Task task);
  std::size_t under_way() const { return under_way_; }

  Cluster& cluster() { return cluster_; }
  World& world() { return cluster_.world(); }
  Random& random() { return cluster_.world().random(); }
  std::uint64_t NextNumber() { return ++last_number_; }
  // Between `least` and `most` of the keys, in random order.
  std::vector<std::string> Pick(std::vector<std::string> keys, std::size_t least, std::size_t most);

 private:
  void SendOnce(const Operation& operation, const Done& done);
  void SendInSession(Operation write, unsigned earlier_sessions, const Done& done);
  void SendUntilKnown(const Operation& operation, unsigned earlier_calls, const Done& done);
  void ExpectSameAnswer(const Operation& operation, const OperationResult& first);
  void Supervise(const std::shared_ptr<Life>& life, const std::shared_ptr<bool>& answered,
                 Nanos max_wait, const Done& finish);

  Cluster& cluster_;
  History& history_;
  const StartOutside outside_;
  const Duration timeout_;
  ImplicitSessions sessions_;
  std::size_t under_way_ = 0;
  std::uint64_t last_number_ = 0;
};

}  // namespace decree::sim
