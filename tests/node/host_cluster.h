// A few shard hosts on one virtual clock, each on a node of its own with a disk in memory, joined
// by a network that delivers everything at once. Faults are the simulator's business (tests/sim).
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "server/node/read/direct_reader.h"
#include "server/node/transfer/transfer_server.h"
#include "server/node/worker/kv_shard.h"
#include "tests/support/mem_disk.h"

namespace decree::node {

class VirtualExecutor : public Executor {
 public:
  void Post(Task task) override { RunAt(now_, std::move(task)); }
  TimerId RunAt(Instant when, Task task) override {
    return tasks_.Add(std::max(when, now_), std::move(task));
  }
  void Cancel(TimerId timer) override { tasks_.Cancel(timer); }
  Instant Now() override { return now_; }
  WallMs WallNow() override { return 1'700'000'000'000 + now_.ns / 1'000'000 + wall_jump_ms; }
  std::uint64_t RandomWord() override { return random_.Next(); }

  bool RunOne() {
    if (tasks_.size() == 0) return false;
    now_ = tasks_.first();
    tasks_.RunFirst();
    return true;
  }
  // Runs until the condition holds; false after `limit` of virtual time.
  bool RunUntil(const std::function<bool()>& condition, Duration limit = 20s) {
    const Instant end = now_ + limit;
    while (!condition()) {
      if (tasks_.first() > end) return false;
      RunOne();
    }
    return true;
  }
  void RunFor(Duration time) {
    const Instant end = now_ + time;
    while (tasks_.first() <= end) RunOne();
    now_ = end;
  }

  std::int64_t wall_jump_ms = 0;

 private:
  TimerQueue tasks_;
  Instant now_{1'000'000'000};
  Random random_{7};
};

class HostCluster;

// A base class, so that it is there before HostEnv.
struct WithNodeResources {
  WithNodeResources() { state.format_level = kNewestFormatLevel; }
  void AddDisk(const store::Disk& disk) {
    state.move_gates[&disk];
    state.disk_health[&disk];
    state.space_ledgers.try_emplace(&disk, std::make_shared<SpaceLedger>());
  }
  NodeResources state;
};

class HostNode : private WithNodeResources, public HostEnv, public HostOwner {
 public:
  HostNode(HostCluster& cluster, NodeId id);
  using WithNodeResources::AddDisk;
  void SetFollowerReads(bool on) { state.follower_reads = on; }
  DirectReader reader() const { return {state.local_shards, executor()}; }
  std::string GetDirectly(std::string_view key, Consistency consistency = {}) const {
    const std::optional<ReadResult> row = reader().Get(key, consistency);
    return !row ? "declined" : row->version == 0 ? "not_found" : row->value;
  }
  MoveGate& gate() { return move_gate(*disk); }
  void Send(std::vector<consensus::Envelope> envelopes) override;
  void Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) override;
  void CallShard(ShardId shard, Method, std::string body, Duration,
                 std::function<void(Result<CommandResult>)> done) override {
    shard_calls.push_back({shard, *Decode<Command>(body), std::move(done)});
  }
  void HostChanged(ReplicaHost&) override {}
  void ReplaceRows(ReplicaHost& host, std::unique_ptr<store::Staging> rows) override;
  void HostDamaged(ReplicaHost&, const Error&) override {}
  void HostFailed(ReplicaHost&, const Error& error) override { failure = error; }

  void Handle(const RpcRequest& request, RpcReply reply);
  void OpenReplica(ReplicaId replica, const consensus::Config& genesis);
  void Open(ReplicaId replica, const consensus::Config& genesis, OpenedRows rows,
            bool transferred = false);
  void Crash();  // power loss: the host is gone, unsynced writes too

  struct OtherShardCall {
    ShardId shard;
    Command command;
    std::function<void(Result<CommandResult>)> done;
  };
  std::vector<OtherShardCall> shard_calls;  // for the test to answer
  ReplicaDriver driver{executor(), *this};
  std::shared_ptr<KvShard> shard;
  std::shared_ptr<ReplicaHost> host;  // of that shard
  std::unique_ptr<store::MemDisk> disk;
  NodeConfig& config_ = state.config;
  // If set, replicas that are opened from now on apply their slots through its result.
  std::function<std::unique_ptr<store::StateMachine>(std::unique_ptr<store::KvMachine>)> wrap;
  MachineFactory<store::KvMachine> factory = store::KvMachine::Open;  // likewise
  std::optional<Error> failure;
  bool cut_off = false;
  bool deaf = false;                // hears nothing, but is heard
  int opens_to_lose = 0;            // requests for a snapshot
  Duration background_delay = 1ms;  // of the disk's jobs queued from now on
  int background_jobs = 0;          // so far
  bool cold = false;                // rows that are not buffered must be read from disk
  Duration read_delay = 1ms;        // of each step of such a read
  int snapshots_opened = 0;
  int snapshots_read = 0;  // chunks
  bool refuses_snapshots = false;
  Errc snapshot_refusal = Errc::kUnavailable;
  bool refuses_chunks = false;
  int chunks_to_lose = 0;  // requests for them
  void ForgetSnapshots() { transfers_.checkpoints().Clear(); }
  std::size_t snapshots_open() { return transfers_.checkpoints().open().size(); }

 private:
  store::MemDiskOptions DiskOptions();
  HostCluster* cluster_;
  NodeId id_;
  TransferServer transfers_{*this};
};

class HostCluster {
 public:
  static constexpr ShardId kShard{3};
  static std::string OwnKey(const std::string& name) {  // with a tag that hashes to that shard
    std::string tag = "t";
    while (ShardOf(tag, kShard.value + 1) != kShard) tag += 't';
    return "{" + tag + "}" + name;
  }

  explicit HostCluster(std::uint32_t nodes) {
    for (std::uint32_t i = 1; i <= nodes; ++i) {
      nodes_[NodeId{i}] = std::make_unique<HostNode>(*this, NodeId{i});
    }
  }
  HostNode& node(std::uint32_t id) { return *nodes_.at(NodeId{id}); }
  std::map<NodeId, std::unique_ptr<HostNode>>& nodes() { return nodes_; }
  VirtualExecutor& executor() { return executor_; }

  std::function<void(const consensus::Envelope&)> on_send;  // sees every message that leaves

  // Replica i on node i, for i in 1..voters.
  consensus::Config Genesis(std::uint32_t voters) const {
    consensus::Config config;
    config.epoch = Epoch{1};
    config.start = Slot{1};
    for (std::uint32_t i = 1; i <= voters; ++i) config.voters.push_back({ReplicaId{i}, NodeId{i}});
    return config;
  }
  void OpenVoters(std::uint32_t voters) {
    for (std::uint32_t i = 1; i <= voters; ++i) node(i).OpenReplica(ReplicaId{i}, Genesis(voters));
  }
  KvShard* Leader() {
    for (auto& [id, node] : nodes_) {
      if (node->host && !node->cut_off && node->host->leading()) return node->shard.get();
    }
    return nullptr;
  }
  KvShard* AwaitLeader() {
    EXPECT_TRUE(executor_.RunUntil([this] { return Leader() != nullptr; })) << "no leader";
    return Leader();
  }
  RpcResponse Put(const std::string& key, const std::string& value, SessionRef session = {}) {
    Command command;
    command.session = session;
    command.key = key;
    command.value = value;
    return Write(std::move(command));
  }
  // No hint spares a replica the read of a counter.
  RpcResponse Add(const std::string& counter, std::size_t other_bytes = 0) {
    return Write({.kind = CommandKind::kBatch,
                  .ops = {{BatchOpKind::kAdd, counter, "1"},
                          {BatchOpKind::kPut, "other", std::string(other_bytes, 'v')}}});
  }
  RpcResponse Write(Command command) {
    return Await([&](KvShard& leader, RpcReply reply) {
      leader.Write(std::move(command), std::move(reply));
    });
  }
  RpcResponse Get(const std::string& key) {
    return Await([&](KvShard& leader, RpcReply reply) {
      leader.reads().Read(ReadRequest{key, Consistency::kLinearizable}, std::move(reply));
    });
  }
  RpcResponse Change(const ChangeMembers& change) {
    return Await([&](KvShard& leader, RpcReply reply) {
      leader.host().membership().Start(ChangeMembers(change), std::move(reply));
    });
  }
  // A shell of replica `id` on node `id`, and the decree that makes it a learner.
  void AddLearner(std::uint32_t id) {
    node(id).OpenReplica(ReplicaId{id}, {});
    ChangeMembers add;
    add.kind = ChangeKind::kAddLearner;
    add.move = MoveId{1};
    add.epoch = Epoch{1};
    add.member = {ReplicaId{id}, NodeId{id}};
    EXPECT_EQ(Change(add).code, Errc::kOk);
  }
  // The Seal by which the learner on node `id` takes the place of a voter that does not lead.
  ChangeMembers SealFor(std::uint32_t id, NodeId* removed_node = nullptr) {
    ChangeMembers seal;
    seal.kind = ChangeKind::kSeal;
    seal.move = MoveId{1};
    seal.epoch = Epoch{1};
    NodeId removed;
    for (std::uint32_t i = 1; i <= 3; ++i) {
      const bool leads = AwaitLeader()->host().key().replica == ReplicaId{i};
      if (!leads && !removed) {
        removed = NodeId{i};
      } else {
        seal.next_voters.push_back({ReplicaId{i}, NodeId{i}});
      }
    }
    seal.next_voters.push_back({ReplicaId{id}, NodeId{id}});
    if (removed_node) *removed_node = removed;
    return seal;
  }
  bool CaughtUp(std::uint32_t id) {
    return Leader() && node(id).host->facts().applied == Leader()->host().facts().applied;
  }
  HostNode& NodeOf(const KvShard& shard) {
    return node(static_cast<std::uint32_t>(shard.host().key().replica.value));
  }
  // Some node whose replica does not lead.
  HostNode& Follower() {
    const ReplicaId leader = AwaitLeader()->host().key().replica;
    return node(leader == ReplicaId{1} ? 2 : 1);
  }
  RpcResponse Await(const std::function<void(KvShard&, RpcReply)>& ask) {
    KvShard* leader = AwaitLeader();
    auto answer = std::make_shared<std::optional<RpcResponse>>();
    if (!leader) return RpcResponse{Errc::kUnavailable, "no leader", {}, {}, {}, 0, {}};
    ask(*leader, [answer](RpcResponse response) { *answer = std::move(response); });
    EXPECT_TRUE(executor_.RunUntil([&] { return answer->has_value(); })) << "no answer";
    return answer->value_or(RpcResponse{Errc::kOutcomeUnknown, "no answer", {}, {}, {}, 0, {}});
  }

 private:
  VirtualExecutor executor_;
  std::map<NodeId, std::unique_ptr<HostNode>> nodes_;
};

inline CommandResult Verdict(const RpcResponse& response) {
  EXPECT_EQ(response.code, Errc::kOk) << response.detail;
  const auto result = Decode<CommandResult>(response.body);
  return result ? *result : CommandResult{Errc::kCorruption, 0, false, 0, {}};
}

inline std::string ValueOf(const RpcResponse& response) {
  if (response.code != Errc::kOk) return std::string(ErrcName(response.code));
  return Decode<ReadResult>(response.body)->value;
}

inline HostNode::HostNode(HostCluster& cluster, NodeId id)
    : HostEnv(state, cluster.executor()), cluster_(&cluster), id_(id) {
  state.node_id = id.value;
  state.map_version = 1;
  state.local_shards.Make(HostCluster::kShard.value + 1);
  disk = std::make_unique<store::MemDisk>(DiskOptions());
  AddDisk(*disk);
  config_.inline_snapshot_bytes = 0;
  config_.snapshots_from_followers = false;
}

inline store::MemDiskOptions HostNode::DiskOptions() {
  store::MemDiskOptions options;
  options.incarnation = Incarnation{id_.value};
  options.background = [this](Task task) {
    ++background_jobs;
    executor().RunAt(executor().Now() + background_delay, std::move(task));
  };
  options.reads.misses = [this] { return cold; };
  options.reads.run = [this](Task task) {
    executor().RunAt(executor().Now() + read_delay, std::move(task));
  };
  return options;
}

inline void HostNode::Send(std::vector<consensus::Envelope> envelopes) {
  if (cut_off) return;
  for (consensus::Envelope& envelope : envelopes) {
    if (cluster_->on_send) cluster_->on_send(envelope);
    executor().Post([cluster = cluster_, sent = std::move(envelope)]() mutable {
      const auto to = cluster->nodes().find(sent.to.node);
      if (to == cluster->nodes().end() || !to->second->host) return;
      if (to->second->cut_off || to->second->deaf) return;
      if (to->second->host->key().replica != sent.to.id) return;
      to->second->host->Receive(std::move(sent));
    });
  }
}

inline void HostNode::Call(NodeId to, Channel, RpcRequest request, RpcReply reply) {
  cluster_->executor().Post(
      [cluster = cluster_, to, request = std::move(request), reply = std::move(reply)] {
        HostNode& target = *cluster->nodes().at(to);
        if (target.cut_off) return reply({Errc::kUnavailable, "cut off", {}, {}, {}, 0, {}});
        const bool lost = request.method == Method::kSnapshotRead && target.chunks_to_lose > 0;
        target.chunks_to_lose -= lost ? 1 : 0;
        const bool open_lost = request.method == Method::kSnapshotOpen && target.opens_to_lose > 0;
        target.opens_to_lose -= open_lost ? 1 : 0;
        if (target.deaf || lost || open_lost) {
          const auto late = cluster->executor().Now() + milliseconds(request.timeout_ms);
          cluster->executor().RunAt(late, [reply] {
            reply({Errc::kOutcomeUnknown, "no answer", {}, {}, {}, 0, {}});
          });
          return;
        }
        target.Handle(request, [cluster, reply](RpcResponse response) {
          cluster->executor().Post([reply, response] { reply(response); });
        });
      });
}

inline void HostNode::Handle(const RpcRequest& request, RpcReply reply) {
  if (request.method == Method::kSnapshotOpen && refuses_snapshots) {
    reply({snapshot_refusal, "told to refuse", {}, {}, {}, 0, {}});
  } else if (request.method == Method::kSnapshotOpen) {
    ++snapshots_opened;
    transfers_.Open(host->sender(), *Decode<SnapshotOpen>(request.body), std::move(reply));
  } else if (request.method == Method::kSnapshotRead && refuses_chunks) {
    reply({Errc::kUnavailable, "told to refuse", {}, {}, {}, 0, {}});
  } else if (request.method == Method::kSnapshotRead) {
    ++snapshots_read;
    transfers_.checkpoints().Read(*Decode<SnapshotRead>(request.body), std::move(reply));
  } else if (request.method == Method::kReadMany) {
    shard->reads().ReadMany(*Decode<ReadManyRequest>(request.body), std::move(reply));
  } else {
    transfers_.checkpoints().Close(Decode<SnapshotClose>(request.body)->id);
    reply({});
  }
}

// As Control and Worker do it: behind the records of the former life.
inline void HostNode::ReplaceRows(ReplicaHost& closed, std::unique_ptr<store::Staging> rows) {
  const ReplicaKey key = closed.key();
  const std::shared_ptr<store::Staging> received = std::move(rows);
  disk->log().Append(key, {}, [this, key, received](const Status& status) {
    ASSERT_TRUE(status) << status.error().ToString();
    disk->RunInBackground([this, key, received] {
      host.reset();
      shard.reset();
      auto installed = TransferReceiver::Install(*disk, key, *received);
      if (!installed) failure = installed.error();
      if (installed) Open(key.replica, {}, std::move(installed), true);
    });
  });
}

inline void HostNode::OpenReplica(ReplicaId replica, const consensus::Config& genesis) {
  Open(replica, genesis, disk->OpenRows({HostCluster::kShard, replica}));
}

inline void HostNode::Open(ReplicaId replica, const consensus::Config& genesis,
                           OpenedRows rows, bool transferred) {
  const ReplicaKey key{HostCluster::kShard, replica};
  auto stored =
      LoadReplica<store::KvMachine>(*disk, key, genesis, factory, std::move(rows));
  ASSERT_TRUE(stored) << stored.error().ToString();
  store::KvMachine& kv = *stored->machine;
  std::unique_ptr<store::StateMachine> machine =
      wrap ? wrap(std::move(stored->machine)) : std::move(stored->machine);
  auto recovered = RecoverReplica(
      *this, *disk, key,
      {std::move(stored->rows), std::move(machine), std::move(stored->log), transferred});
  ASSERT_TRUE(recovered) << recovered.error().ToString();
  shard = std::make_shared<KvShard>(*this, driver, *std::move(recovered), kv);
  host = {shard, &shard->host()};
  shard->Start();
}

inline void HostNode::Crash() {
  transfers_.checkpoints().Clear();
  host->Close();
  auto reborn = disk->Crash(DiskOptions());
  host.reset();
  shard.reset();
  disk = std::move(reborn);
  AddDisk(*disk);
}

}  // namespace decree::node
