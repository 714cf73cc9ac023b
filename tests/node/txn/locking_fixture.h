// One shard of three voters, whose test plays the coordinators and the other shards.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "kv/api/transaction.h"
#include "tests/node/host_cluster.h"

namespace decree::node {

class LockingFixture : public testing::Test {
 protected:
  using Pending = std::shared_ptr<std::optional<RpcResponse>>;
  static constexpr ShardId kOtherShard{9};

  LockingFixture() {
    cluster_.OpenVoters(3);
    Verdict(cluster_.Put("k", "old"));
  }

  KvShard& Leader() { return *cluster_.AwaitLeader(); }
  const txn::ShardState& State() { return Leader().machine().transactions(); }
  std::vector<HostNode::OtherShardCall>& Calls() { return cluster_.NodeOf(Leader()).shard_calls; }
  void Pass(Duration time) { cluster_.executor().RunFor(time); }

  // `age_ms` is how long ago the transaction began; negative for one younger than any request.
  txn::Attempt AttemptOf(std::uint64_t id, std::int64_t age_ms = 1000) {
    const txn::Age age{AddMs(cluster_.executor().WallNow(), -age_ms), id};
    return {{id, id}, kOtherShard, Leader().host().clock().Time() + 1000, 1000, age};
  }
  static Command PrepareOf(const txn::Attempt& attempt, BatchOp op) {
    return txn::StepCommand(txn::Prepare{attempt, {0}, 1000}, {std::move(op)});
  }
  txn::LogPosition Lock(const txn::Attempt& attempt, BatchOp op) {
    const CommandResult prepared = Verdict(cluster_.Write(PrepareOf(attempt, std::move(op))));
    return Decode<txn::LogPosition>(prepared.detail).value();
  }
  void Resolve(const txn::Attempt& attempt, std::optional<txn::LogPosition> commit) {
    Verdict(cluster_.Write(txn::StepCommand(txn::Resolve{attempt.id, commit})));
    Pass(5ms);
  }

  static RpcReply ReplyTo(const Pending& pending) {
    return [pending](RpcResponse response) { *pending = std::move(response); };
  }
  static Pending NewPending() { return std::make_shared<std::optional<RpcResponse>>(); }
  Pending StartWrite(const Command& command) {
    Pending pending = NewPending();
    Leader().Write(command, ReplyTo(pending));
    return pending;
  }
  Pending StartGet(const std::string& key, Consistency consistency = Consistency::kLinearizable) {
    Pending pending = NewPending();
    Leader().reads().Read({key, consistency}, ReplyTo(pending));
    return pending;
  }

  template <class Step>
  static Step StepIn(const HostNode::OtherShardCall& call) {
    return std::get<Step>(Decode<txn::Step>(call.command.value).value());
  }

  HostCluster cluster_{3};
};

}  // namespace decree::node
