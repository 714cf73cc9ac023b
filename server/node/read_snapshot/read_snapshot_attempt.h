// One attempt to pin and confirm all shards, for all the requests that were waiting when it began
// (docs/internals/read-snapshots.md). It runs on the worker of shard 0.
//
//   [drain] -> pin -> [pin followers] -> confirm -> keep
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/read_snapshot.h"
#include "kv/routing/courier.h"
#include "kv/routing/router.h"
#include "server/node/read_snapshot/read_snapshot_steps.h"

namespace decree::node {

class ReadSnapshotAttempt : public std::enable_shared_from_this<ReadSnapshotAttempt> {
 public:
  using Replica = std::pair<NodeId, ShardId>;
  // What one attempt tells the next.
  struct Hints {
    std::map<ShardId, NodeId> leaders;
    std::set<Replica> late_followers;  // writes are not paused to wait for these
  };
  struct Outcome {
    // kConflict: every leader answered, but a shard was written meanwhile.
    Status status;
    std::vector<Result<ReadSnapshotId>> snapshots;  // after a success, one for each request
    Duration paused{};
    Duration rest{};  // that a node has asked for
  };
  using Done = std::function<void(Outcome)>;

  // The router must have a map. At most one request is for a backup. `pause_limit` is zero for an
  // attempt that pauses nothing. The references must stay valid until `done` or Cancel.
  ReadSnapshotAttempt(Executor& executor, Courier& courier, Router& router, Hints& hints,
                      std::vector<TakeReadSnapshot> requests, Duration pause_limit);
  void Start(Done done);
  void Cancel() { done_ = nullptr; }

 private:
  using Kind = ReadSnapshotStep::Kind;
  using Steps = std::map<NodeId, ReadSnapshotStep>;
  using Answers = std::map<NodeId, std::vector<StepAnswer>>;
  using Next = void (ReadSnapshotAttempt::*)(const Steps&, const Answers&);
  using Round = std::pair<Steps, Answers>;

  void Send(Steps steps, Next next);
  void Ask(NodeId node, const std::shared_ptr<Round>& round, Next next);
  Steps ForLeaders(Kind kind) const;
  ReadSnapshotStep NewStep(Kind kind) const;
  bool AllLeadersAnswered(const Steps& steps, const Answers& answers);
  NodeId NextVoter(ShardId shard, NodeId after) const;
  std::vector<NodeId> VotersOf(ShardId shard) const;
  NodeId PreferredHolder(const TakeReadSnapshot& request, ShardId shard) const;

  void OnDrained(const Steps& steps, const Answers& answers);
  void OnPinned(const Steps& steps, const Answers& answers);
  void OnFollowersPinned(const Steps& steps, const Answers& answers);
  void OnConfirmed(const Steps& steps, const Answers& answers);
  void Keep();
  void OnKept(const Steps& steps, const Answers& answers);
  void Abort(const Error& reason);
  void Tell(NodeId node, Method method, const std::string& body);
  void NotePauseEnded();

  Executor& executor_;
  Courier& courier_;
  Router& router_;
  Hints& hints_;
  const std::vector<TakeReadSnapshot> requests_;
  const Duration pause_limit_;
  const std::uint64_t id_;
  const std::shared_ptr<const ShardMap> map_;
  const std::shared_ptr<const ShardRanges> ranges_;
  const Instant began_;

  std::map<ShardId, NodeId> leaders_;
  std::set<NodeId> asked_;
  std::map<Replica, store::ShardStamp>
      views_;  // pinned, and after the confirmation those that hold
  Outcome outcome_;
  Done done_;
};

}  // namespace decree::node
