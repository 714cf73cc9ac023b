// A node of a cluster, put together: runtime, disks, transport, NodeCore and its two doors. What
// decreed and the embedded decree::Node both are. Reads no environment, takes no signals, ends no
// process; its threads are the workers and the engine's own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "decree/result.h"
#include "kv/auth/tls_context.h"
#include "kv/base/executor.h"
#include "kv/base/log_sink.h"
#include "server/embedded/backup_settings.h"
#include "server/node/node_core.h"

namespace decree::net {

inline constexpr std::uint32_t kAutoShards = UINT32_MAX;  // for ServerOptions::shards

struct ServerOptions {
  std::vector<std::string> dirs;      // one directory a disk; created if absent
  std::optional<std::string> listen;  // host:port for peers and native clients; unset: no such port
  std::optional<std::string> http;    // host:port for REST; unset: none
  // host:port for /v1/admin, /metrics and /ui, which `http` serves no more; unset: it does.
  std::optional<std::string> admin_http;
  std::string advertise;  // what others dial; empty: as `listen` is bound, or one of the machine
  std::string advertise_http;
  std::vector<std::string> allowed_hosts;  // see AllowedHosts; empty: any Host is accepted
  std::vector<std::string> cors_origins;   // see CorsOrigins
  std::vector<std::string> join;
  Duration join_timeout{0};  // after which a node that nobody takes in gives up; zero: never
  std::string name;
  std::string zone;
  bool all_shards = false;
  std::uint32_t shards = 64;   // new cluster only
  std::uint32_t replicas = 3;  // new cluster only
  std::uint32_t bootstrap_expect = 0;
  bool init = false;  // see Server::Init
  FormatLevel format_level = kNewestFormatLevel;  // new cluster only
  std::size_t workers = 0;       // 0: half of the cores
  TlsFiles tls;                  // with a CA, whoever comes must show a certificate or a token
  std::string auth_file;         // the tokens
  bool insecure = false;         // allows addresses other than loopback without TLS
  consensus::Options consensus;  // its times, leases, sleep; the same on every node
  // See node::MemorySettings.
  std::uint64_t memory_bytes = 0;
  std::optional<std::uint64_t> block_cache_bytes;
  std::optional<std::uint64_t> write_buffer_bytes;
  LogSink log;
  std::string settings;        // these, as text for people who look into a fault; may stay empty
  std::uint32_t compare_every_s = 86'400;  // NodeConfig::compare_every
  Duration slow_request = 1s;  // what takes longer is logged, with its steps; zero: nothing is
  BackupSettings backup;  // the Server only reports on them; a BackupScheduler makes them
  // Once, from some thread, when the node had to give up (a CHECK failed, the last disk is gone).
  // Nothing is sent or persisted any more; Stop and the destructor may be called from elsewhere.
  std::function<void(const std::string&)> on_fatal;
  // Instead of on_fatal, when the reason is the last disk and no mistake of ours. Unset: on_fatal.
  std::function<void(const std::string&)> on_disks_lost;
  // Instead of on_fatal, when the node was removed from its cluster: it goes on until it is
  // stopped. Unset: on_fatal.
  std::function<void(const std::string&, bool before_start)> on_removed;
};

// kInvalidArgument naming the option that makes no sense. What Create checks first.
Status CheckOptions(const ServerOptions& options);

struct ServerPorts {
  std::uint16_t rpc = 0;  // 0: not listening
  std::uint16_t http = 0;
  std::uint16_t admin_http = 0;
};

class Server {
 public:
  // Create, Start, and waits until the node is registered and serves. Errors name the thing: the
  // directory (kLocked, kCorruption, kIo), the port (kIo: in use), the cluster (kWrongCluster).
  static Result<std::unique_ptr<Server>> Open(ServerOptions options);

  // Founds a cluster of one node in empty directories, and closes it. It binds no port.
  // kPreconditionFailed: they hold a store, which is not changed.
  static Result<ClusterId> Init(ServerOptions options);

  // Opens the disks and binds the ports; nothing runs yet.
  static Result<std::unique_ptr<Server>> Create(ServerOptions options);
  // Starts workers, doors and node. `ready` runs once, on worker 0.
  void Start(std::function<void(Status)> ready);

  ~Server();  // Stop(0) and Close, unless they were called
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Hands over leaderships, finishes requests in flight until `grace` is over, closes the ports,
  // ends the workers. Not from a worker. Doing it again does nothing.
  void Stop(Duration grace);
  // After Stop, once nobody uses core() any more: closes the disks, so that they can be opened
  // again.
  void Close();

  // Reads certificates and tokens again: the ones for connections that begin from now on, the
  // others for all requests. What cannot be used stays as it was. Any thread.
  Status ReadKeysAgain();

  // As ServerOptions::log; the node remembers its last warnings and errors, and so those told here.
  const LogSink& log() const;

  ServerPorts ports() const;
  bool rejoins() const;    // the directories belong to a node already
  node::NodeCore& core();  // after Stop it does nothing any more; gone after Close
  std::size_t workers() const;
  Executor& executor(std::size_t worker);  // for core().router(worker)

 private:
  struct Impl;
  explicit Server(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace decree::net
