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
#include "decree/node_options.h"
#include "decree/result.h"

namespace decree {

// Options of Node::BackupWithOptions.
struct NodeBackupOptions {
  bool full = false;       // share no files with an earlier backup
  bool take_over = false;  // of a location that belongs to another cluster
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
  // disk; or the store needs Init. kImpossible: the node was removed from its cluster.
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

  // Succeeds once every shard has a leader that answers. A node that has newly joined also
  // waits until all voters of all shards are up and have caught up, so that a rollout halts while
  // the cluster could not lose another node. kUnavailable: the timeout has passed.
  // kInvalidArgument: the cluster has other nodes, but this one was opened without `listen`.
  Status WaitReady(std::chrono::milliseconds timeout);

  // Backs up the whole cluster while it serves, as `decree backup` does. The directory must be new,
  // or that of an interrupted backup to resume; otherwise kPreconditionFailed. It may also be the
  // URL of a location. kWrongCluster: it belongs to another cluster.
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
  // Starts splitting the shard in two, live. Returns the move's id.
  Result<std::uint64_t> SplitShard(std::uint32_t shard);
  // Waits until a move or split is done. kConflict: it was rolled back, and the detail says why.
  // kDeadlineExceeded: it is still running.
  Status WaitForMove(std::uint64_t move, std::chrono::milliseconds timeout);
  // Moves everything off a node, and lets it take replicas again. Returns once that is decided.
  // kConflict: the cluster would no longer survive the loss of any one zone.
  Status Drain(std::uint32_t node);
  Status Undrain(std::uint32_t node);
  // Drains this node and removes it from its cluster, also while other nodes leave. Its clients'
  // calls then answer kShuttingDown; stop it, and delete its directories. kImpossible: the other
  // nodes cannot take its replicas. kDeadlineExceeded: the drain goes on, so call it again.
  Status Leave(std::chrono::milliseconds timeout);
  // Raises the cluster's format level to the newest, after which no node can be downgraded.
  // Succeeds also if it is there already. kConflict: a node still runs an older release.
  // By default the cluster does this by itself, so the call only ends the wait.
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
  // With `backup_to`, it first saves unsaved writes if the store cannot go on without this node.
  // An `ephemeral` node leaves its cluster before that, also in the destructor.
  void Stop(std::chrono::milliseconds grace);
  // The same, but returns the error of those two steps. The store is closed in any case.
  Status StopAndReport(std::chrono::milliseconds grace);
  // Creates a backup location, as `decree backups init` does, so that `restore_if_new` may start an
  // empty store there. Do not call it before every Open: a wrong URL would then go unnoticed.
  static Status InitBackups(const std::string& url);
  // Ends an unfinished restore, after which the store serves what it holds.
  Status AbandonRestore();

 private:
  struct Impl;
  explicit Node(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace decree
