// A node of a cluster, put together: runtime, disks, transport, NodeCore and its two doors. What
// decreed and the embedded decree::Node both are. Reads no environment, takes no signals, ends no
// process; its threads are the workers and the engine's own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "decree/node_options.h"
#include "decree/result.h"
#include "kv/base/executor.h"
#include "kv/base/log_sink.h"
#include "server/node/node_core.h"

namespace decree::net {

// After on_fatal, nothing is sent or persisted any more, and another thread may call Stop and the
// destructor. The Server only reports on backups; a BackupScheduler makes them.
struct ServerOptions : NodeOptions {
  bool init = false;     // see Server::Init
  std::string settings;  // these, as text for people who look into a fault; may stay empty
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
  // As in Worker, which is never lent while this node can have sockets.
  void PostAwaited(std::size_t worker, Task task, const std::function<bool()>& may_lend);

 private:
  struct Impl;
  explicit Server(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace decree::net
