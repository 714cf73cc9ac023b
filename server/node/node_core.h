// The whole node without its sockets: what decreed, the embedded node and the simulator run. Its
// surroundings come in through four seams: executors (time, order, chance), transport, disks, and
// the log callback.
//
// One worker also runs the control plane (identity, shard map, reports, placement), and each shard
// lives on one worker: see worker_assignment.h. All waiting happens in callbacks.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "consensus/replica.h"
#include "kv/api/rpc.h"
#include "kv/base/executor.h"
#include "kv/base/format_level.h"
#include "kv/base/log_sink.h"
#include "kv/base/token_entry.h"
#include "kv/engine/disk.h"
#include "kv/routing/caller.h"
#include "kv/state/history.h"
#include "kv/state/sessions.h"
#include "server/node/memory_budget.h"
#include "server/node/node_door.h"
#include "server/node/node_figures.h"
#include "server/node/replica/host_watch.h"
#include "server/node/transport.h"
#include "server/node/worker_assignment.h"

namespace decree::node {

struct NodeConfig {
  std::string name;  // empty: "node-<id>"
  std::string zone;
  std::string advertise_rpc;  // what others dial; empty for a node that never talks to others
  std::string advertise_http;
  std::string advertise_admin_http;  // empty: the same
  std::vector<std::string> join;  // addresses of other nodes; empty with empty data: a new cluster
  Duration join_timeout{0};       // after which a node that nobody takes in gives up; 0: never
  std::uint32_t bootstrap_expect = 0;
  std::uint32_t shards = 64;   // new cluster only; a power of two
  std::uint32_t replicas = 3;  // new cluster only
  // New cluster only: the highest level to start at.
  FormatLevel format_level = kNewestFormatLevel;
  // What this node supports. Tests lower it to act as an earlier release.
  FormatLevel newest_format_level = kNewestFormatLevel;
  consensus::Options consensus;
  Duration report_every = 500ms;
  // How often the placement leader compares the replicas of all shards; 0: never.
  Duration compare_every = std::chrono::hours(24);
  Duration suspect_after = 3s;  // no report for this long: not up
  std::uint64_t flush_bytes = std::uint64_t{4}
                              << 20;  // unflushed rows of a shard that ask for a flush
  // Batches of a shard on their way at once. Two keep the disk busy while the network works; a few
  // more hide jitter; many would make batches small.
  std::size_t max_open_batches = 4;
  store::SessionLimits sessions;  // the same on every node of a cluster
  store::HistoryLimits history;   // so, too
  // A directory that was asked for and does not open; `disks` has the others. Only a node that
  // served before starts without it.
  std::optional<Error> lost_disk;
  // What all shards together keep in memory of their logs below durable rows, for members that lag
  // (half of it) and for snapshots on their way (P10).
  std::uint64_t kept_log_bytes = MemoryBudget().retained_log_bytes;
  MemoryBudget memory;
  // How far behind its leader a replica is caught up (Seal, step 5), and how long a
  // target rests that was told to and hears nothing more; the driver repeats it twice a second.
  std::uint64_t catch_up_gap = 128;
  Duration fetch_hold = 10s;
  // Rows of at most so many bytes go with the answer that names their files.
  std::uint64_t inline_snapshot_bytes = std::uint64_t{2} << 20;
  // A leader has its followers serve snapshots, where one is fit.
  bool snapshots_from_followers = true;
  LogSink log;
  Duration slow_request = 1s;  // what takes longer is logged, with its steps; 0: nothing is
  bool verify_heads = false;   // KvMachine::VerifyHeads, for the simulator
  HostWatch* watch = nullptr;  // outlives the node
  // Answers /v1/admin/nodes/{id}:inspect for this node, in JSON, on worker 0. Unset: 404.
  std::function<void(const std::function<void(std::string)>&)> tell_of_itself;
  std::function<void(const std::string&)> on_disks_lost;  // the last disk failed: end with an error
  // This node was removed from its cluster, before it started or since: end. Unset: it goes on, and
  // nothing is asked of it.
  std::function<void(const std::string&, bool before_start)> on_removed;
  // The tokens of the cluster, once this node knows who it is and whenever they change: worker 0.
  std::function<void(const std::vector<TokenEntry>&)> on_tokens;
  std::function<std::int64_t()> certificate_ends;  // NodeDoor::CertificateEnds; may be unset
  bool guarded = false;  // its doors ask who comes; told to those who change tokens
};

class NodeCore final : public NodeDoor {
 public:
  // The seams outlive the node. Executors must be running (or be run) for anything to happen.
  NodeCore(NodeConfig config, std::vector<Executor*> workers, Transport& transport,
           std::vector<store::Disk*> disks);
  // Once no executor runs any more: Stop leaves timers behind that find nothing to do.
  ~NodeCore() override;

  // Opens the replicas on the disks, then bootstraps, joins or rejoins. `ready` runs on worker 0
  // when this node is registered and serves calls (a rejoin does not wait for a quorum), or with
  // the reason why it cannot: kWrongCluster, kCorruption, kUnavailable.
  void Start(std::function<void(Status)> ready);
  // Not ready any more; leads no shard that somebody else can lead, or the grace is over. Goes on
  // serving.
  void HandOver(Duration grace, std::function<void()> done);
  // The same; then finishes what its callers have under way until the grace is over, and closes the
  // replicas. What still comes in is not waited for: the doors are closed before. When `done` runs,
  // the node sends, writes and changes nothing any more.
  void Stop(Duration grace, std::function<void()> done);

  // From the transport. Any thread. A reply runs on some worker, exactly once.
  void OnEnvelopes(std::vector<consensus::Envelope> envelopes) override;
  void OnRequest(NodeId from, RpcRequest request, RpcReply reply) override;
  // A link to that node, over which something was sent, went down.
  void OnLinkDown(NodeId node) override;

  // ---- for the doors (HTTP, embedded client) ----
  // Use from that worker only. The caller's operations are answered through any leader in the
  // cluster.
  Caller& caller(std::size_t worker);
  std::uint64_t Operate(std::size_t worker, Operation operation, OperationCallback done) override;
  void Cancel(std::size_t worker, std::uint64_t operation) override;
  void CountShards(std::size_t worker, Duration timeout,
                   std::function<void(Result<std::uint32_t>)> done) override;
  // Any thread, which does the read itself. Nothing: this node cannot answer it at once, or only
  // its shard's worker can; ask that one's caller. It is linearizable.
  std::optional<Result<ReadResult>> ReadHere(std::string_view key) const;
  // GET/POST/PATCH/DELETE under /v1/admin, any thread; the answer runs on worker 0.
  void Admin(AdminRequest request, Duration timeout,
             std::function<void(AdminResponse)> done) override;

  // Any thread; the answer runs on worker 0.
  void Figures(std::function<void(const NodeFigures&)> done) override;

  NodeId id() const override;  // 0 before it is known
  ClusterId cluster() const;
  bool ready() const override;  // serving and not stopping: /readyz. Any thread.
  // Any thread; the answer runs on worker 0.
  void CheckStrictReadiness(ReadinessScope scope,
                            const std::function<void(const Status&)>& done) override;
  std::int64_t CertificateEnds() const override;
  std::size_t workers() const;

  struct Impl;

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace decree::node
