// A node of a Decree store inside this process: alone it is a complete store in a directory, with
// others it is a member of a cluster, the same as the daemon `decreed` (a thin wrapper around it).
//
//   decree::NodeOptions options;
//   options.dirs = {"/var/lib/app/data"};
//   auto node = decree::Node::Open(options);
//   decree::Client db = (*node)->client();
//
// Opens no socket unless `listen`, `http` or `admin_http` is set, takes no signals, keeps no
// globals (RocksDB keeps its few background threads), and never exits or aborts the process: what
// cannot go on is reported to `on_fatal`.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "decree/client.h"
#include "decree/cluster_status.h"
#include "decree/log.h"
#include "decree/result.h"

namespace decree {

// For NodeOptions::shards.
inline constexpr std::uint32_t kAutoShards = UINT32_MAX;

struct NodeOptions {  // only `dirs` is needed
  // One directory a disk, created if absent; at least one. A directory belongs to one node of one
  // cluster and to one process at a time.
  std::vector<std::string> dirs{};

  // host:port for other nodes and native clients (decreed: 127.0.0.1:4740). Needed by a node that
  // joins or is to be joined. Port 0: the kernel chooses, see Node::rpc_port.
  std::optional<std::string> listen{};
  // host:port of the REST door. Unset: none.
  std::optional<std::string> http{};
  // host:port for administration alone: /v1/admin, /metrics and the dashboard, which `http` serves
  // no more then. Unset: `http` serves them.
  std::optional<std::string> admin_http{};
  // What others dial, if that is not the bound address (or, of 0.0.0.0, the machine's first one).
  std::string advertise{};
  std::string advertise_http{};
  // PEM files: the certificate of this node, its key, and who signs those of others. With the first
  // two the ports speak TLS; with the third whoever comes must show a certificate, or a token of
  // `auth_file`. docs/security.md says who may do what.
  std::string tls_cert{};
  std::string tls_key{};
  std::string tls_ca{};
  std::string auth_file{};
  // Addresses other than loopback are refused without TLS and a way to know who comes, unless this
  // is set.
  bool insecure = false;
  // Linearizable reads from the leader alone while a majority lets it. They stay linearizable as
  // long as no two nodes' monotonic clocks differ in rate by more than lease_drift_ppm, and none
  // stops while the others run (a virtual machine that is frozen or restored): where that cannot be
  // promised, turn it off, on every node; reads then ask a majority each time.
  bool leases = true;
  // How soon a dead leader is replaced, and how long a lease is; the same on every node. The
  // defaults are for one site; wide-area values are in docs/configuration.md. Wanted: 2 x heartbeat
  // <= election_min <= election_max, and lease < election_min. A shorter lease than the running
  // cluster's needs leases off first, on every node.
  std::chrono::milliseconds heartbeat{50};
  std::chrono::milliseconds election_min{250};
  std::chrono::milliseconds election_max{500};
  std::chrono::milliseconds lease{200};
  std::uint32_t lease_drift_ppm = 10'000;  // 1 %
  // A shard that nobody used for so long sends nothing any more until somebody does; 0: never. Then
  // a leader whose machine is lost without a word is missed when a client asks, or after some
  // seconds. One node that says never keeps its shards awake.
  std::chrono::milliseconds sleep_after{10'000};

  // `listen` addresses of other nodes. Empty with empty directories: a new cluster of one node,
  // which needs Node::Init if other machines can reach it.
  std::vector<std::string> join{};
  // How long Open waits to be taken in by one of them. Zero: as long as it takes.
  std::chrono::milliseconds join_timeout{60'000};
  // New cluster only: number of shards (a power of two, 1..4096) and wanted copies of each. A shard
  // needs two open files; a node takes up to three quarters of the process's limit (ulimit -n) and
  // answers kImpossible where that is not enough. Raise it before Open for many shards.
  // kAutoShards: the store starts with one shard, and splits shards as it grows.
  std::uint32_t shards = 64;
  std::uint32_t replicas = 3;

  std::string name{};  // empty: "node-<id>"
  std::string zone{};  // copies of a shard go to different zones where they can
  // Threads that hold the shards. 0: half of the cores, at least one; the rest is for the disks,
  // the kernel's network and whoever asks. A machine that does nothing else may take all.
  std::size_t workers = 0;

  // Bytes, a disk: RocksDB's block cache, and what may be unflushed in memory. With
  // `memory_bytes`, a value other than the default replaces its share of that budget.
  std::uint64_t block_cache_bytes = std::uint64_t{128} << 20;
  std::uint64_t write_buffer_bytes = std::uint64_t{256} << 20;

  // At most once, from any thread, with the reason: the node has stopped by itself because going on
  // could lose data (its last disk failed, or a check of its own found a bug), or because it was
  // removed. Calls fail from then on. Do not destroy the node inside the callback.
  std::function<void(const std::string& reason)> on_fatal{};
  LogSink log{};  // from any thread; empty: nothing is logged
  // Requests that take longer are logged, with what took their time, but no keys. 0: none.
  std::chrono::milliseconds slow_request{1000};
  // New cluster only: its format level. 0 selects the newest; 1 lets nodes of release 0.1.0 join,
  // 2 those of 0.2.0, and 3 those of 0.3.0.
  std::uint32_t format_level = 0;
  // The node's memory budget in bytes, at least 128 MiB: caches, write buffers, the retained log,
  // and requests at its ports. It does not cover calls that the program has pending through
  // client(). 0: no budget; each buffer has its own fixed limit.
  std::uint64_t memory_bytes = 0;
  // Host names that HTTP requests may use, such as "kv.example.com" or "*.example.com". Others get
  // 403, which prevents DNS rebinding. IP addresses, names without a dot and the `advertise_http`
  // name are always allowed. Empty: any name is allowed.
  std::vector<std::string> allowed_hosts{};
  // Origins of web pages that may use the HTTP data API, such as "https://app.example.com". They
  // can never use the admin API. Empty: only the node's own pages.
  std::vector<std::string> cors_origins{};
  // New cluster only: this many nodes with empty directories and the same `join` list, which may
  // include their own addresses, form one cluster. Open waits for them, up to `join_timeout`.
  std::uint32_t bootstrap_expect = 0;
  // This node gets a voter of every shard, so that its reads stay local when the cluster has more
  // nodes than replicas. `replicas`, zones and free space come first; an alarm then says why a
  // shard is missing. It needs format level 6.
  bool all_shards = false;
  // False: Open creates no directory and no store. It returns kNotFound if one of `dirs` is
  // missing, or if none of them holds a store.
  bool create_if_missing = true;

  // Scheduled backups, which the placement leader makes; use the same values on every node. The
  // location is s3://BUCKET/PATH or file:///PATH (docs/scheduled-backups.md). Empty: none. Open
  // reads the AWS_ environment variables.
  std::string backup_to{};
  std::chrono::milliseconds backup_every = std::chrono::minutes(5);
  // Every backup is kept for so long, which is at least a day.
  std::chrono::milliseconds backup_keep_all = std::chrono::days(1);
  std::chrono::milliseconds backup_keep = std::chrono::days(30);  // and one a day for so long
  // If `backup_to` holds only other clusters' backups, Open restores the newest before it returns.
  // It fails if that is impossible, or if the location is unreachable for `join_timeout`. Once an
  // Open has succeeded with this option, later ones do not look at the location.
  bool restore_if_new = false;
};

// Options of Node::BackupWithOptions.
struct NodeBackupOptions {
  bool full = false;       // share no files with an earlier backup
  bool take_over = false;  // of a location whose newest backup is another cluster's
};

// Options of Node::Restore.
struct RestoreOptions {
  bool resume = false;       // continue an interrupted restore of the same backup
  bool accept_loss = false;  // restore a partial backup, which may lack acknowledged writes
  // For a location: use its newest backup that is not from after this time. Unset: its newest.
  std::optional<std::chrono::system_clock::time_point> at{};
  // Restore only the keys with this prefix, into a store that may be in use. That deletes nothing,
  // and is not atomic.
  std::optional<std::string> prefix{};
  bool overwrite = false;  // with `prefix`: replace existing keys instead of keeping them
  // For a location: where its backup is fetched to. Empty: the node's first data directory.
  std::string scratch{};
};

// What Node::RestoreAndReport has done.
struct RestoreSummary {
  std::chrono::system_clock::time_point time{};  // of the backup; for a directory, its start
  std::uint64_t records = 0;                     // restored
  std::uint64_t skipped = 0;                     // with `prefix`, because their keys exist
  std::uint64_t expired = 0;                     // since the backup, and so not restored
};

// Options of Node::Recover.
struct RecoverOptions {
  bool accept_loss = false;  // perform the recovery; otherwise it only reports what it would do
};

// What Node::Recover has found.
struct RecoveryReport {
  bool found_damage = false;  // false: there was nothing to do
  // The shards that lose some or all of their keys, in order.
  std::vector<std::uint32_t> lost_shards{};
  bool lost_settings = false;  // the cluster's settings return to their defaults
  std::string text{};          // for people: what is damaged, what is lost, and what is kept
};

// Which disks a move is between: places in `dirs` of the nodes, from 0. Unset: the source's is
// where the replica is, the target's is chosen. Between two disks of one node both nodes are the
// same.
struct MoveDisks {
  std::optional<std::uint32_t> from{};  // where it is now
  std::optional<std::uint32_t> to{};    // where it goes
};

// Thread-safe, except that Stop and the destructor must not run at the same time as anything else.
class Node {
 public:
  // Opens or creates the store. A member that restarts does not wait for a quorum: see WaitReady. A
  // joining node waits for the cluster, and returns kUnavailable on timeout: try again with the
  // same directories. kLocked: another process has the directory. kWrongCluster: it belongs to
  // another cluster. kCorruption, kIo, kNoSpace name the file; kInvalidArgument the option.
  // kNotFound: a directory is empty while the only copy of a shard is missing, as with an unmounted
  // disk; or the store needs Init.
  static Result<std::unique_ptr<Node>> Open(NodeOptions options);

  // Creates a new store and closes it, as `decreed --init` does. A store with an address other than
  // loopback needs this once, unless it has `join` or `bootstrap_expect`. Do not call it at every
  // start: a node that has lost its data would then found a second cluster. It binds no port.
  // kPreconditionFailed: a store exists, and was not changed. kInvalidArgument: `join` is set.
  static Status Init(NodeOptions options);

  // Saves what can be saved of a closed store without peers that has damaged files, as `decreed
  // --recover all` does. `dirs` are as in NodeOptions. It reads every file. kLocked: the store is
  // open. kImpossible: it has peers. kCorruption: only a backup can help.
  static Result<RecoveryReport> Recover(const std::vector<std::string>& dirs,
                                        RecoverOptions options = {});

  ~Node();  // stops without a grace if Stop was not called
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // A client with no network between it and this node; other nodes' shards are reached all the
  // same. It may outlive the node: its calls then answer kShuttingDown, at once. Blocking reads
  // run on the calling thread where a replica on this node may answer them from memory.
  Client client();

  // Succeeds once every shard has a leader that answers. kUnavailable: the timeout has passed.
  // kInvalidArgument: the cluster has other nodes, but this one was opened without `listen`.
  Status WaitReady(std::chrono::milliseconds timeout);

  // Backs up the whole cluster while it serves, as `decree backup` does. The directory must be new,
  // or that of an interrupted backup to resume; otherwise kPreconditionFailed. It may also be the
  // URL of a location. kWrongCluster: the newest backup there is another cluster's.
  Status Backup(const std::string& directory);
  Status BackupWithOptions(const std::string& directory, NodeBackupOptions options);
  // Verifies a backup and restores it, as `decree restore` does, from a directory or the URL of a
  // location. Without `prefix`, nothing else may write meanwhile. kPreconditionFailed: the cluster
  // is not empty, another restore runs, or the backup is partial. kNotFound: there is no such
  // backup. kUnauthorized: the credentials or the key file are wrong.
  Status Restore(const std::string& directory, RestoreOptions options = {});
  Result<RestoreSummary> RestoreAndReport(const std::string& directory,
                                          RestoreOptions options = {});

  // This node's number in its cluster, from 1.
  std::uint32_t id() const;
  // The bound ports; 0: not listening.
  std::uint16_t rpc_port() const;
  std::uint16_t http_port() const;
  std::uint16_t admin_http_port() const;

  // ---- placement (HTTP: /v1/admin); any node of the cluster answers ----
  // Each fails with kConflict (something of that kind is running), kImpossible, kInvalidArgument or
  // kNotFound (the detail says why), kUnavailable (no quorum).

  // Starts moving a replica of the shard from one node to another, live. Returns the move's id.
  Result<std::uint64_t> MoveShard(std::uint32_t shard, std::uint32_t from_node,
                                  std::uint32_t to_node, MoveDisks disks = {});
  // Starts splitting the shard in two, live. Returns the move's id. `force`: although a client
  // library that cannot follow a split was served within the last day.
  Result<std::uint64_t> SplitShard(std::uint32_t shard, bool force = false);
  // Waits until a move or split is done. kConflict: it was rolled back, and the detail says why.
  // kDeadlineExceeded: it is still running.
  Status WaitForMove(std::uint64_t move, std::chrono::milliseconds timeout);
  // Moves everything off a node, and lets it take replicas again. Returns once that is decided.
  Status Drain(std::uint32_t node);
  Status Undrain(std::uint32_t node);
  // Raises the cluster's format level to the newest, after which no node can be downgraded.
  // Succeeds also if it is there already. kConflict: a node still runs an older release.
  Status FinalizeUpgrade();
  // The health of the cluster, its nodes and its shards.
  Result<ClusterStatus> GetStatus();
  // GET /v1/admin/cluster as JSON. Moves, nodes and shards: client().Admin("GET",
  // "/v1/admin/moves").
  Result<std::string> StatusJson();

  // Reads certificates and tokens again. kInvalidArgument names a file that cannot be used: then
  // what was read from it before stays.
  Status ReadKeysAgain();

  // Hands over leaderships, finishes what is under way until the grace is over, closes the store.
  // Flushing unreplicated shards, which speeds up the next Open, can add about 2 seconds.
  // Calls made later answer kShuttingDown. Again: nothing. Not inside a completion handler.
  void Stop(std::chrono::milliseconds grace);

 private:
  struct Impl;
  explicit Node(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace decree
