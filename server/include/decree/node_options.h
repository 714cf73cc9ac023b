// The options of decree::Node. The settings of decreed and of decree_open set the same fields
// (docs/configuration.md).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "decree/log.h"

namespace decree {

// For NodeOptions::shards.
inline constexpr std::uint32_t kAutoShards = UINT32_MAX;

// NOLINTBEGIN(readability-redundant-member-init): callers may leave these out without a warning
struct NodeOptions {  // only `dirs` is needed
  // One directory a disk, created if absent; at least one. A directory belongs to one node of one
  // cluster and to one process at a time.
  std::vector<std::string> dirs = {};

  // host:port for other nodes and native clients (decreed: 127.0.0.1:4740). Needed by a node that
  // joins or is to be joined. Port 0: the kernel chooses, see Node::rpc_port.
  std::optional<std::string> listen = {};
  // host:port of the REST door. Unset: none.
  std::optional<std::string> http = {};
  // host:port for administration alone: /v1/admin, /metrics and the dashboard, which `http` serves
  // no more then. Unset: `http` serves them.
  std::optional<std::string> admin_http = {};
  // What others dial, if that is not the bound address (or, of 0.0.0.0, the machine's first one).
  std::string advertise = {};
  std::string advertise_http = {};
  // PEM files: the certificate of this node, its key, and who signs those of others. With the first
  // two the ports speak TLS; with the third whoever comes must show a certificate, or a token of
  // `auth_file`. docs/security.md says who may do what.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  std::string auth_file = {};
  // Addresses other than loopback are refused without TLS and a way to know who comes, unless this
  // is set.
  bool insecure = false;
  // Lets this node answer linearizable reads without asking a majority. Turn it on only if its
  // clock never stops while others run, as that of a frozen virtual machine does, and differs from
  // theirs in rate by at most lease_drift_ppm. Nodes may choose differently. The sole voter of a
  // shard reads locally in any case.
  bool leases = false;
  // How soon a dead leader is replaced, and how long a lease is; the same on every node. The
  // defaults are for one site; wide-area values are in docs/configuration.md. Wanted: 2 x heartbeat
  // <= election_min <= election_max, and lease < election_min. A shorter lease than the running
  // cluster's needs leases off first, on every node.
  std::chrono::milliseconds heartbeat{50};
  std::chrono::milliseconds election_min{250};
  std::chrono::milliseconds election_max{500};
  std::chrono::milliseconds lease{200};
  std::uint32_t lease_drift_ppm = 160'000;  // time daemons slew a clock by up to 8.3% either way
  // A shard that nobody used for so long sends nothing any more until somebody does; 0: never. Then
  // a leader whose machine is lost without a word is missed when a client asks, or after some
  // seconds. One node that says never keeps its shards awake.
  std::chrono::milliseconds sleep_after{10'000};

  // `listen` addresses of other nodes. Empty with empty directories: a new cluster of one node,
  // which needs Node::Init if other machines can reach it.
  std::vector<std::string> join = {};
  // How long Open waits to be taken in by one of them. Zero: as long as it takes.
  std::chrono::milliseconds join_timeout{60'000};
  // New cluster only: number of shards (a power of two, 1..4096) and wanted copies of each. A shard
  // needs two open files; a node takes up to three quarters of the process's limit (ulimit -n) and
  // answers kImpossible where that is not enough. Raise it before Open for many shards.
  // kAutoShards: the store starts with one shard, and splits shards as it grows.
  std::uint32_t shards = kAutoShards;
  std::uint32_t replicas = 3;

  std::string name = {};  // empty: "node-<id>"
  std::string zone = {};  // copies of a shard go to different zones where they can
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
  std::function<void(const std::string& reason)> on_fatal = {};
  LogSink log = {};  // from any thread; empty: nothing is logged
  // Requests that take longer are logged, with what took their time, but no keys. 0: none.
  std::chrono::milliseconds slow_request{1000};
  // New cluster only: its format level. 0 selects the newest, and 7 lets nodes of release 0.7.0
  // join. A lower one counts as 7.
  std::uint32_t format_level = 0;
  // The node's memory budget in bytes, at least 128 MiB: caches, write buffers, the retained log,
  // and requests at its ports. It does not cover calls that the program has pending through
  // client(). 0: no budget; each buffer has its own fixed limit.
  std::uint64_t memory_bytes = 0;
  // Host names that HTTP requests may use, such as "kv.example.com" or "*.example.com". Others get
  // 403, which prevents DNS rebinding. IP addresses, names without a dot and the `advertise_http`
  // name are always allowed. Empty: only those, or any name if the node demands credentials.
  std::vector<std::string> allowed_hosts = {};
  // Origins of web pages that may use the HTTP data API, such as "https://app.example.com". They
  // can never use the admin API. Empty: only the node's own pages.
  std::vector<std::string> cors_origins = {};
  // New cluster only: this many nodes with empty directories and the same `join` list, which may
  // include their own addresses, form one cluster. Open waits for them, up to `join_timeout`.
  std::uint32_t bootstrap_expect = 0;
  // This node gets a voter of every shard, so that its reads stay local when the cluster has more
  // nodes than replicas. `replicas`, zones and free space come first; an alarm then says why a
  // shard is missing.
  bool all_shards = false;
  // False: Open creates no directory and no store. It returns kNotFound if one of `dirs` is
  // missing, or if none of them holds a store.
  bool create_if_missing = true;

  // Scheduled backups, which the placement leader makes; use the same values on every node. The
  // location is s3://BUCKET/PATH or file:///PATH (docs/scheduled-backups.md). Empty: none. Open
  // reads the AWS_ environment variables.
  std::string backup_to = {};
  std::chrono::milliseconds backup_every = std::chrono::minutes(5);
  // Every backup is kept for so long, which is at least a day.
  std::chrono::milliseconds backup_keep_all = std::chrono::days(1);
  std::chrono::milliseconds backup_keep = std::chrono::days(30);  // and one a day for so long
  // If this Open creates the store, it restores the newest backup at `backup_to` before it returns.
  // It fails if that is impossible, or if it has waited for `join_timeout`: for the location, or
  // for the end of the cluster that backs up there.
  bool restore_if_new = false;
  // How long a stop may take for a last backup, if it ends the store's service. 0: it makes none.
  std::chrono::milliseconds backup_stop_timeout = std::chrono::seconds(25);

  // How often the replicas of all shards are compared in the background. 0: never.
  std::chrono::seconds compare_every = std::chrono::days(1);
  // The cluster finalizes an upgrade once all nodes have run this release for ten minutes, and a
  // node without peers before Open returns. False on every node keeps a downgrade possible.
  bool auto_finalize = true;

  // The directories do not outlive this process. A stop then calls Node::Leave, and after a crash
  // the node is replaced at once and forgotten. While the other nodes are enough, ephemeral ones
  // hold only a minority of each shard's voters.
  bool ephemeral = false;
  std::chrono::milliseconds leave_timeout = std::chrono::seconds(20);  // at such a stop
  // As ClientOptions::cache_bytes, for the gets of Node::client() that no replica on this node can
  // answer by itself. It is not a part of `memory_bytes`.
  std::uint64_t client_cache_bytes = 0;
};
// NOLINTEND(readability-redundant-member-init)

}  // namespace decree
