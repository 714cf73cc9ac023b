#include <boost/json.hpp>
#include <filesystem>
#include <utility>

#include "client/bulk/admin_call.h"
#include "decree/node.h"
#include "kv/base/process_exit.h"
#include "kv/json/admin_moves.h"
#include "kv/routing/cache/cache_table.h"
#include "server/embedded/backup_host.h"
#include "server/embedded/local_backend.h"
#include "server/embedded/membership.h"
#include "server/embedded/node_access.h"
#include "server/embedded/node_admin.h"
#include "server/embedded/node_backup.h"
#include "server/embedded/open_stores.h"
#include "server/net/offline_salvage.h"
#include "server/net/server.h"

namespace decree {
namespace {

namespace json = boost::json;

// The program may change its working directory later.
Status MakePathsAbsolute(NodeOptions& options) {
  std::vector<std::string*> paths{&options.tls_cert, &options.tls_key, &options.tls_ca,
                                  &options.auth_file};
  for (std::string& dir : options.dirs) paths.push_back(&dir);
  for (std::string* path : paths) {
    if (path->empty()) continue;
    std::error_code error;
    std::string absolute = std::filesystem::absolute(*path, error);
    if (error) return Error(Errc::kIo, "cannot resolve " + *path + ": " + error.message());
    *path = std::move(absolute);
  }
  return {};
}

Status Drop(const Result<AdminReply>& reply) {
  if (!reply) return reply.error();
  return {};
}

Result<std::uint64_t> MoveIdOf(const Result<AdminReply>& reply) {
  const auto move = bulk::ParseAnswer<admin::Accepted>(reply);
  if (!move) return move.error();
  if (!move->id) return Error(Errc::kCorruption, "the response has no move ID: " + reply->body);
  return *move->id;
}

}  // namespace

struct Node::Impl {
  std::unique_ptr<OpenStore> store;
  std::unique_ptr<net::Server> server;
  std::shared_ptr<NodeGate> gate;
  const std::uint32_t id;
  std::vector<std::string> dirs;
  std::unique_ptr<bulk::BackupScheduler> backups;          // may be null
  std::optional<std::chrono::milliseconds> leave_at_stop;  // the timeout of an ephemeral node
  bool stopped = false;

  Impl(std::unique_ptr<OpenStore> counted, std::unique_ptr<net::Server> opened,
       std::shared_ptr<NodeGate> shut)
      : store(std::move(counted)),
        server(std::move(opened)),
        gate(std::move(shut)),
        id(server->core().id().value) {
    gate->Open(AccessTo(*server));
  }

  Status StartBackups(const NodeOptions& options) {
    dirs = options.dirs;
    auto started = StartBackupScheduler(*server, options);
    if (!started) return started.error();
    backups = *std::move(started);
    if (!backups) return {};
    return backups->AwaitRestore([this] { return gate->failed(); }, options.join_timeout);
  }
};

Node::Node(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Node::~Node() {
  Stop(std::chrono::milliseconds(0));
  if (!impl_->store->CanClose()) Abandon(std::make_unique<Impl>(std::move(*impl_)));
}

Result<std::unique_ptr<Node>> Node::Open(NodeOptions options) {
  if (options.dirs.empty()) {
    return Error(Errc::kInvalidArgument, "a node needs at least one directory (dirs)");
  }
  if (const Status possible = OpenStore::CheckProcess(); !possible) return possible.error();
  if (const Status resolved = MakePathsAbsolute(options); !resolved) return resolved.error();
  ResumeForExitHandler();
  auto store = std::make_unique<OpenStore>();
  auto gate = std::make_shared<NodeGate>();
  if (options.client_cache_bytes != 0) {
    gate->cache = std::make_shared<CacheTable>(options.client_cache_bytes);
  }
  options.on_fatal = [gate, counted = store.get(),
                      tell = std::move(options.on_fatal)](const std::string& reason) {
    gate->Fail();
    if (tell && !counted->left_running()) tell(reason);
  };
  if (options.log) {
    options.log = [counted = store.get(), log = std::move(options.log)](LogLevel level,
                                                                        std::string_view line) {
      if (!counted->left_running()) log(level, line);
    };
  }
  auto server = net::Server::Open({options});
  if (!server) return server.error();
  OpenStore::OnDatabasesOpened();
  std::unique_ptr<Node> node(
      new Node(std::make_unique<Impl>(std::move(store), std::move(*server), std::move(gate))));
  if (options.ephemeral) node->impl_->leave_at_stop = options.leave_timeout;
  if (const Status started = node->impl_->StartBackups(options); !started) return started.error();
  return node;
}

Status Node::Init(NodeOptions options) {
  if (const Status possible = OpenStore::CheckProcess(); !possible) return possible;
  if (const Status resolved = MakePathsAbsolute(options); !resolved) return resolved;
  ResumeForExitHandler();
  const OpenStore counted;
  const Result<ClusterId> created = net::Server::Init({std::move(options)});
  if (!created) return created.error();
  OpenStore::OnDatabasesOpened();
  return {};
}

Result<RecoveryReport> Node::Recover(const std::vector<std::string>& dirs, RecoverOptions options) {
  if (dirs.empty()) {
    return Error(Errc::kInvalidArgument, "a recovery needs at least one directory (dirs)");
  }
  if (const Status possible = OpenStore::CheckProcess(); !possible) return possible.error();
  ResumeForExitHandler();
  const OpenStore counted;
  Result<node::SalvageOutcome> outcome = SalvageDirectories(dirs, {options.accept_loss});
  if (!outcome) return outcome.error();
  OpenStore::OnDatabasesOpened();
  if (outcome->has_peers) {
    return Error(Errc::kImpossible,
                 "this node has peers, which repair its damaged replicas once it is open; if they "
                 "are lost for good, use decreed --recover with --lost");
  }
  RecoveryReport report{.found_damage = outcome->found_damage, .text = std::move(outcome->report)};
  report.lost_settings = std::erase(outcome->lost, kPlacementShard) > 0;
  for (const ShardId shard : outcome->lost) report.lost_shards.push_back(shard.value);
  return report;
}

Client Node::client() { return Client(MakeLocalBackend(impl_->gate), kDefaultTimeout); }

Status Node::WaitReady(std::chrono::milliseconds timeout) {
  if (rpc_port() == 0 && !impl_->stopped && impl_->server->core().HasPeers()) {
    return Error(Errc::kInvalidArgument,
                 "this node belongs to a cluster, so it needs the option listen");
  }
  const auto began = std::chrono::steady_clock::now();
  if (Status led = WaitForLeaders(client(), timeout); !led) return led;
  const auto spent = std::chrono::steady_clock::now() - began;
  return WaitUntilNewNodeIsReady(*impl_->server,
                                 timeout - std::chrono::floor<std::chrono::milliseconds>(spent));
}

Status Node::Leave(std::chrono::milliseconds timeout) {
  if (impl_->store->inherited()) return InheritedHandleError();
  if (impl_->stopped || impl_->gate->failed()) {
    return Error(Errc::kShuttingDown, "the node has stopped");
  }
  Status left = LeaveCluster(*impl_->server, timeout);
  if (!left) return left;
  impl_->gate->RefuseCalls();
  impl_->gate->ReleaseCache();
  return {};
}

Status Node::Backup(const std::string& directory) { return BackupWithOptions(directory, {}); }

Status Node::BackupWithOptions(const std::string& directory, NodeBackupOptions options) {
  return BackUpNode(impl_->gate, directory, options);
}

Status Node::Restore(const std::string& directory, RestoreOptions options) {
  const Result<RestoreSummary> done = RestoreAndReport(directory, std::move(options));
  return done ? Status() : done.error();
}

Result<RestoreSummary> Node::RestoreAndReport(const std::string& directory,
                                              RestoreOptions options) {
  return RestoreNode(impl_->gate, directory, options, NodeId{impl_->id}, impl_->dirs);
}

Status Node::InitBackups(const std::string& url) { return CreateBackupLocation(url); }

Status Node::AbandonRestore() { return AbandonRestoreOfNode(impl_->gate); }

std::uint32_t Node::id() const { return impl_->id; }
std::uint16_t Node::rpc_port() const { return impl_->server->ports().rpc; }
std::uint16_t Node::http_port() const { return impl_->server->ports().http; }
std::uint16_t Node::admin_http_port() const { return impl_->server->ports().admin_http; }

Result<std::uint64_t> Node::MoveShard(std::uint32_t shard, std::uint32_t from_node,
                                      std::uint32_t to_node, MoveDisks disks) {
  const admin::MoveRequest move{ShardId{shard}, from_node, to_node, disks.from, disks.to};
  return MoveIdOf(Administer(client(), "POST", "/v1/admin/moves", json::serialize(ToJson(move))));
}

Result<std::uint64_t> Node::SplitShard(std::uint32_t shard) {
  const std::string target = "/v1/admin/shards/" + std::to_string(shard) + ":split";
  return MoveIdOf(Administer(client(), "POST", target));
}

Status Node::WaitForMove(std::uint64_t move, std::chrono::milliseconds timeout) {
  return WaitForMoveToEnd(client(), move, timeout);
}

Result<ClusterStatus> Node::GetStatus() { return ReadClusterStatus(client()); }

Status Node::Drain(std::uint32_t node) {
  return Drop(Administer(client(), "POST", "/v1/admin/nodes/" + std::to_string(node) + ":drain"));
}

Status Node::Undrain(std::uint32_t node) {
  return Drop(Administer(client(), "POST", "/v1/admin/nodes/" + std::to_string(node) + ":undrain"));
}

Status Node::FinalizeUpgrade() {
  return Drop(Administer(client(), "POST", "/v1/admin/upgrade:finalize"));
}

Result<std::string> Node::StatusJson() {
  const auto reply = Administer(client(), "GET", "/v1/admin/cluster");
  if (!reply) return reply.error();
  return reply->body;
}

Status Node::ReadKeysAgain() {
  if (impl_->store->inherited()) return InheritedHandleError();
  if (impl_->stopped) return Error(Errc::kShuttingDown, "the node has stopped");
  return impl_->server->ReadKeysAgain();
}

void Node::Stop(std::chrono::milliseconds grace) {
  [[maybe_unused]] const Status logged = StopAndReport(grace);
}

// The gate shuts when nothing runs any more: until then clients' calls are answered by the node
// itself, which knows whether they were sent. What is still pending is answered while it closes.
Status Node::StopAndReport(std::chrono::milliseconds grace) {
  if (std::exchange(impl_->stopped, true)) return {};
  impl_->gate->RefuseCalls();
  if (!impl_->store->CanClose()) {
    impl_->store->LeaveRunning();
    return {};
  }
  ResumeForExitHandler();
  impl_->gate->ReleaseCache();
  const bool works = !impl_->gate->failed();
  const Status left =
      works && impl_->leave_at_stop ? LeaveAtStop(*impl_->server, *impl_->leave_at_stop) : Status();
  const bool saves = works && impl_->backups && !impl_->server->core().removed();
  Status saved = saves ? impl_->backups->Finish() : Status();
  impl_->backups.reset();
  impl_->server->Stop(grace);
  impl_->gate->Shut();
  impl_->server->Close();
  impl_->store->OnClosed();
  return saved ? left : saved;
}

}  // namespace decree
