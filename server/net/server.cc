#include "server/net/server.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <boost/json.hpp>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "kv/base/utf8.h"
#include "kv/json/admin_cluster.h"
#include "server/net/acceptor.h"
#include "server/net/auth/guard.h"
#include "server/net/cpu_limit.h"
#include "server/net/data_directories.h"
#include "server/net/http/handlers/http_snapshot.h"
#include "server/net/http/handlers/metrics_page.h"
#include "server/net/http/http_listener.h"
#include "server/net/node_config.h"
#include "server/net/recent_log.h"
#include "server/net/request_memory.h"
#include "server/net/rpc/native_listener.h"
#include "server/net/rpc/peers.h"
#include "server/net/runtime.h"
#include "server/net/worker.h"
#include "server/node/control/startup/metadata_check.h"

namespace decree::net {
namespace {

constexpr Duration kCloseMargin = 5s;   // beyond the grace, for the node to answer
constexpr Duration kFlushAnswers = 1s;  // beyond the grace, for the last answers to be written
constexpr Duration kInitGrace = 10s;
constexpr std::size_t kMostWorkers = 1024;
constexpr Duration kFatalCheck = 100ms;  // how soon a wait notices that the workers have stopped

// Something that happens once, awaited by a thread that is no worker.
class Event {
 public:
  void Happen() {
    std::lock_guard lock(mutex_);
    happened_ = true;
    changed_.notify_all();
  }
  // False: the time is over, or the runtime failed and it will never happen.
  bool Await(const Runtime& runtime, Duration limit) {
    const auto deadline = std::chrono::steady_clock::now() + limit;
    std::unique_lock lock(mutex_);
    while (!happened_ && !runtime.failed() && std::chrono::steady_clock::now() < deadline) {
      changed_.wait_for(lock, std::min<Duration>(limit, kFatalCheck));
    }
    return happened_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool happened_ = false;
};

Error BadOption(std::string detail) { return {Errc::kInvalidArgument, std::move(detail)}; }

// Encrypted, and whoever comes must say who he is.
bool IsProtected(const ServerOptions& options) {
  return !options.tls_cert.empty() && !(options.tls_ca.empty() && options.auth_file.empty());
}

Status CheckListenAddress(const std::optional<std::string>& address, const char* what, bool open) {
  if (!address) return {};
  const auto parsed = ParseHostPort(*address);
  if (!parsed) return BadOption(std::string(what) + ": " + parsed.error().detail());
  if (open || IsLoopback(*parsed)) return {};
  return BadOption(
      std::string(what) + ": " + *address +
      " is not a loopback address: set --tls-cert and --tls-key with --tls-ca or --auth-file, or "
      "allow unprotected access with --insecure (embedded: insecure = true)");
}

Status CheckTls(const ServerOptions& options) {
  const TlsFiles tls = TlsFilesOf(options);
  if (tls.cert.empty() != tls.key.empty()) {
    return BadOption("tls-cert and tls-key must be set together");
  }
  if (!tls.ca.empty() && tls.cert.empty()) {
    return BadOption("tls-ca requires tls-cert and tls-key");
  }
  const bool guarded = !tls.cert.empty() || !options.auth_file.empty();
  if (guarded && tls.ca.empty() && !options.join.empty()) {
    return BadOption(
        "join requires tls-ca when TLS or tokens are configured: nodes authenticate each other by "
        "certificate");
  }
  return {};
}

// What others dial: as asked for (port 0: the bound one), else the bound address, or one of this
// machine's if it listens at all of them.
Result<std::string> Advertised(const std::string& wanted, const HostPort& bound,
                               const char* option) {
  if (wanted.empty()) {
    return ToString(IsUnspecified(bound) ? HostPort{OwnHost(bound.host), bound.port} : bound);
  }
  auto address = ParseHostPort(wanted);
  if (!address) return BadOption(std::string(option) + ": " + address.error().detail());
  if (address->port == 0) address->port = bound.port;
  return ToString(*address);
}

// Two of them at one port would be told as "in use", and people would look for another process.
Status CheckAddresses(const ServerOptions& options) {
  const bool open = options.insecure || IsProtected(options);
  for (const auto& [address, what] :
       {std::pair(&options.listen, "listen"), std::pair(&options.http, "http"),
        std::pair(&options.admin_http, "admin-http")}) {
    const Status status = CheckListenAddress(*address, what, open);
    if (!status) return status;
  }
  if (!options.admin_http || ParseHostPort(*options.admin_http)->port == 0) return {};
  for (const auto& [address, what] :
       {std::pair(&options.listen, "listen"), std::pair(&options.http, "http")}) {
    if (*address != options.admin_http) continue;
    return BadOption(
        "admin-http: " + **address + " is the address of " + what +
        " already; choose another address, or omit admin-http to serve the admin API on http");
  }
  return {};
}

// A follower misses one heartbeat before it campaigns, and never before a lease is over.
std::string InMillis(milliseconds duration) { return std::to_string(duration / 1ms) + " ms"; }

Status CheckTimes(const NodeOptions& times) {
  if (times.heartbeat < 1ms || 2 * times.heartbeat > times.election_min) {
    return BadOption("heartbeat: " + InMillis(times.heartbeat) +
                     " must be from 1 ms to half of the minimum election timeout (" +
                     InMillis(times.election_min) + ")");
  }
  if (times.election_min > times.election_max || times.election_max > 60s) {
    return BadOption("election: the maximum timeout (" + InMillis(times.election_max) +
                     ") must be from the minimum (" + InMillis(times.election_min) +
                     ") to 60000 ms");
  }
  if (times.lease < 1ms || times.lease >= times.election_min) {
    return BadOption("lease: " + InMillis(times.lease) +
                     " must be at least 1 ms and below the minimum election timeout (" +
                     InMillis(times.election_min) + ")");
  }
  return {};
}

}  // namespace

Status CheckOptions(const ServerOptions& options) {
  if (options.dirs.empty()) return BadOption("at least one data directory is required");
  for (auto dir = options.dirs.begin(); dir != options.dirs.end(); ++dir) {
    if (dir->empty()) return BadOption("the path of a data directory is empty");
    if (std::find(options.dirs.begin(), dir, *dir) == dir) continue;
    return BadOption("the data directory " + *dir + " is given twice");
  }
  if (const Status addresses = CheckAddresses(options); !addresses) return addresses;
  for (const std::string& address : options.join) {
    const auto parsed = ParseHostPort(address);
    if (!parsed) return BadOption("join: " + parsed.error().detail());
  }
  if (options.init && !options.join.empty()) {
    return BadOption(
        "init creates a new cluster, so it cannot be combined with join; a node that joins, or "
        "forms a cluster by bootstrap-expect, needs no init");
  }
  if (options.bootstrap_expect > 1 && options.join.empty()) {
    return BadOption("bootstrap-expect requires join with the addresses of the other nodes");
  }
  if (!options.join.empty() && !options.listen) {
    return BadOption("join requires listen, so that other nodes can reach this node");
  }
  if (const auto hosts = AllowedHosts::Parse(options.allowed_hosts); !hosts) return hosts.error();
  if (const auto cors = CorsOrigins::Parse(options.cors_origins); !cors) return cors.error();
  if (const Status tls = CheckTls(options); !tls) return tls;
  if (const Status times = CheckTimes(options); !times) return times;
  if (options.workers > kMostWorkers) {
    return BadOption("workers: " + std::to_string(options.workers) + " exceeds the limit of " +
                     std::to_string(kMostWorkers));
  }
  if (options.memory_bytes != 0 && options.memory_bytes < node::kMinMemoryBytes) {
    return BadOption("memory_bytes: " + std::to_string(options.memory_bytes) +
                     " is below the minimum of " + std::to_string(node::kMinMemoryBytes >> 20) +
                     " MiB");
  }
  const bool splits = options.shards == kAutoShards;
  if (!splits && (!std::has_single_bit(options.shards) || options.shards > kMaxShards)) {
    return BadOption("shards: " + std::to_string(options.shards) +
                     " is not a power of two from 1 to 4096");
  }
  if (options.format_level > kNewestFormatLevel) {
    return BadOption("format-level: " + std::to_string(options.format_level) +
                     " is above the newest level, " + std::to_string(kNewestFormatLevel));
  }
  if (options.replicas < 1 || options.replicas > 5) {
    return BadOption("replicas: " + std::to_string(options.replicas) +
                     " is outside the range 1 to 5");
  }
  const auto config = ToNodeConfig(options);
  return config ? Status() : config.error();
}

struct Server::Impl {
  Impl(ServerOptions o, std::shared_ptr<RecentLog> r, std::unique_ptr<Guard> g)
      : options(std::move(o)),
        recent(std::move(r)),
        guard(std::move(g)),
        runtime({options.workers, options.on_fatal}),
        memory(MemoryBudgetOf(options, runtime.size())),
        request_memory(memory.total_bytes == 0
                           ? nullptr
                           : std::make_shared<RequestMemory>(memory.request_bytes)),
        peers(runtime, options.log, guard.get(),
              {.consensus_queue_bytes = memory.peer_queue_bytes}) {}
  ~Impl() { Close(); }

  Status OpenDisks();
  void LookForIdentity();
  Status BindPorts();
  Status BindHttp(std::size_t connections);
  Status BindAdminHttp(std::size_t connections);
  void CheckAdvertised();
  Status MakeCore();
  void MakeListeners();
  void TellOfItself(const std::function<void(std::string)>& done);
  void Start(std::function<void(Status)> ready);
  void Stop(Duration grace);
  void StopServing(Duration grace);
  void AwaitCore(Event& event, Duration grace);
  void StopWaitingForDisks();
  void Close();

  const ServerOptions options;
  const std::shared_ptr<RecentLog> recent;
  const std::unique_ptr<Guard> guard;
  Runtime runtime;
  const node::MemoryBudget memory;
  const std::shared_ptr<RequestMemory> request_memory;  // null without a budget
  std::vector<std::unique_ptr<store::Disk>> disks;
  std::optional<Error> lost_disk;  // of `dirs`, the first that did not open
  Peers peers;
  // Bound before the node exists, because it advertises their ports. The listeners take them.
  std::unique_ptr<Acceptor> rpc_acceptor;
  std::unique_ptr<Acceptor> http_acceptor;
  std::unique_ptr<Acceptor> admin_acceptor;
  std::unique_ptr<node::NodeCore> core;
  std::unique_ptr<NativeListener> native;
  std::unique_ptr<HttpListener> http;
  std::optional<MetricsPage> metrics;  // where there is no `http`, which has its own
  ServerPorts ports;
  std::string advertise;
  std::string advertise_http;
  std::string advertise_admin_http;
  bool rejoins = false;
  bool started = false;
  bool stopped = false;
  std::atomic<bool> writes_abandoned{false};  // by Stop, so their failure is not fatal
};

Status Server::Impl::OpenDisks() {
  Result<DataDirectories> opened = OpenDataDirectories(options, memory);
  if (!opened) return opened.error();
  disks = std::move(opened->disks);
  lost_disk = std::move(opened->lost_disk);
  return {};
}

// A disk whose identity cannot be read is taken out when the node starts (Boot).
void Server::Impl::LookForIdentity() {
  for (const auto& disk : disks) {
    const auto identity = node::Catalog(*disk).LoadIdentity();
    if (identity) rejoins |= identity->has_value();
  }
}

// Without ports, no client can write before the store's first real start. That start registers the
// node's addresses, as after any change of them.
Status Server::Impl::BindPorts() {
  if (options.init) return {};
  if (options.listen) {
    auto acceptor = Acceptor::Bind(runtime, *options.listen, options.log, 0, guard.get());
    if (!acceptor) return acceptor.error();
    rpc_acceptor = std::move(*acceptor);
    ports.rpc = rpc_acceptor->bound().port;
    auto address = Advertised(options.advertise, rpc_acceptor->bound(), "advertise");
    if (!address) return address.error();
    advertise = std::move(*address);
  }
  // Clients that take all they get leave the way in for whoever looks after the node.
  const std::size_t connections = ConnectionsAllowed();
  const std::size_t for_admin = options.admin_http ? connections / 4 : 0;
  Status status;
  if (options.http) status = BindHttp(connections - for_admin);
  if (status && options.admin_http) status = BindAdminHttp(for_admin);
  return status;
}

Status Server::Impl::BindHttp(std::size_t connections) {
  auto acceptor = Acceptor::Bind(runtime, *options.http, options.log, connections, guard.get());
  if (!acceptor) return acceptor.error();
  const HostPort bound = (*acceptor)->bound();
  http_acceptor = std::move(*acceptor);
  ports.http = bound.port;
  auto address = Advertised(options.advertise_http, bound, "advertise-http");
  if (!address) return address.error();
  advertise_http = std::move(*address);
  guard->own_page = advertise_http;
  return {};
}

// The machine has the name that advertise-http gives it, at this port, too; but what listens at one
// address only is told by that.
Status Server::Impl::BindAdminHttp(std::size_t connections) {
  auto acceptor =
      Acceptor::Bind(runtime, *options.admin_http, options.log, connections, guard.get());
  if (!acceptor) {
    return Error(acceptor.error().code(), "admin-http: " + acceptor.error().detail());
  }
  const HostPort bound = (*acceptor)->bound();
  admin_acceptor = std::move(*acceptor);
  ports.admin_http = bound.port;
  const auto named = ParseHostPort(options.advertise_http);
  HostPort own = bound;
  if (named) {
    own.host = named->host;
  } else if (IsUnspecified(bound)) {
    own.host = OwnHost(bound.host);
  }
  guard->own_admin_page = ToString(own);
  advertise_admin_http = ToString(IsUnspecified(bound) ? own : bound);
  return {};
}

void Server::Impl::CheckAdvertised() {
  const auto address = ParseHostPort(advertise);
  guard->CheckCertificateFor(address ? address->host : "");
  if (!address || !options.log) return;
  if (options.advertise.empty() && IsUnspecified(rpc_acceptor->bound()) && IsLoopback(*address)) {
    options.log(LogLevel::kWarn, "found no network address to advertise, so other machines cannot "
                                 "reach this node; set --advertise");
  }
  options.log(LogLevel::kInfo, "advertising " + advertise + " to nodes and clients");
}

Status Server::Impl::MakeCore() {
  Result<node::NodeConfig> made = ToNodeConfig(options);
  if (!made) return made.error();
  node::NodeConfig& config = *made;
  config.cpu_limit = [] {
    const std::optional<double> quota = ReadCpuQuota();
    return node::CpuLimit{quota.value_or(static_cast<double>(UsableCpus())), quota.has_value()};
  };
  config.advertise_rpc = advertise;
  config.advertise_http = advertise_http;
  config.advertise_admin_http = advertise_admin_http;
  config.lost_disk = lost_disk;
  config.backup.restore_if_new |= options.init;
  config.memory = memory;
  config.kept_log_bytes = memory.retained_log_bytes;
  config.tell_of_itself = [this](const std::function<void(std::string)>& done) {
    TellOfItself(done);
  };
  config.on_disks_lost = [this](const std::string& reason) {
    if (writes_abandoned) return;
    runtime.Fail(reason, options.on_disks_lost ? options.on_disks_lost : options.on_fatal);
  };
  config.on_removed = [this](const std::string& reason, bool before_start) {
    if (!options.on_removed) return runtime.Fail(reason, options.on_fatal);
    options.on_removed(reason, before_start);
  };
  config.certificate_ends = [this] {
    const auto tls = guard->tls();
    return tls ? tls->valid_until_s() : 0;
  };
  config.snapshot_owner_name = [this](std::uint64_t owner) {
    return guard->FindTokenName([=](const auto& hash) { return SnapshotOwnerOf(hash) == owner; });
  };
  config.guarded = guard->closed();
  config.on_tokens = [this](const std::vector<TokenEntry>& tokens) {
    guard->SetClusterTokens(tokens);
  };
  std::vector<store::Disk*> all;
  for (const auto& disk : disks) all.push_back(disk.get());
  core = std::make_unique<node::NodeCore>(std::move(config), runtime.executors(), peers, all);
  peers.SetDoor(core.get());
  guard->SetRestoreFlag(core->awaits_restore());
  return {};
}

void Server::Impl::MakeListeners() {
  if (rpc_acceptor) {
    const NativeTuning tuning{.memory = request_memory,
                              .on_peer = [this](NodeId node) { peers.OnConnectedFrom(node); }};
    native = std::make_unique<NativeListener>(runtime, std::move(rpc_acceptor), *core,
                                              peers.identity(), options.log, tuning);
  }
  if (!http_acceptor && !admin_acceptor) {
    metrics.emplace(runtime, *core);
    return;
  }
  http = std::make_unique<HttpListener>(runtime, *core, options.log, request_memory,
                                        *CorsOrigins::Parse(options.cors_origins));
  const HttpPart part = admin_acceptor ? HttpPart::kData : HttpPart::kAll;
  if (http_acceptor) http->AddPort(std::move(http_acceptor), part);
  if (admin_acceptor) http->AddPort(std::move(admin_acceptor), HttpPart::kAdmin);
}

// The schema NodeItself of openapi.yaml.
void Server::Impl::TellOfItself(const std::function<void(std::string)>& done) {
  auto& source = http ? http->metrics() : *metrics;
  source.Tell(node::kControlWorker, [this, done](const std::string& page) {
    admin::NodeItself told{.id = core->id().value,
                           .version = DECREE_VERSION,
                           .ready = core->ready() && core->WhyRefusesClients().empty(),
                           .settings = options.settings,
                           .metrics = page};
    for (const RecentLog::Line& line : recent->lines()) {
      told.log.push_back(
          {line.time_ms, line.level == LogLevel::kError ? "error" : "warn", line.text});
    }
    done(ToUtf8(boost::json::serialize(decree::ToJson(told))));
  });
}

void Server::Impl::Start(std::function<void(Status)> ready) {
  started = true;
  core->Start([this, ready = std::move(ready)](const Status& status) {
    ready(status || core->HasPeers() ? status : node::WithRecoveryAdvice(status.error()));
  });
  if (native) native->Start();
  if (http) http->Start();
  runtime.Start();
}

// Somebody else leads before the doors close, and the replicas stay until the doors have answered.
void Server::Impl::StopServing(Duration grace) {
  const auto deadline = std::chrono::steady_clock::now() + grace;
  const auto left = [deadline] {
    return std::max<Duration>(deadline - std::chrono::steady_clock::now(), Duration{0});
  };
  const auto handed_over = std::make_shared<Event>();
  core->HandOver(grace, [handed_over] { handed_over->Happen(); });
  AwaitCore(*handed_over, grace);
  const auto http_done = std::make_shared<Event>();
  const auto native_done = std::make_shared<Event>();
  if (http) http->Stop(left() / 2, [http_done] { http_done->Happen(); });
  if (native) native->Drain([native_done] { native_done->Happen(); });
  if (http) http_done->Await(runtime, left());
  if (native) native_done->Await(runtime, left());
  const auto closed = std::make_shared<Event>();
  core->Stop(left(), [closed] { closed->Happen(); });
  AwaitCore(*closed, left());
  // What outlived the grace has been answered by the replicas that closed.
  if (http) http_done->Await(runtime, std::min(grace, kFlushAnswers));
  if (native) native->Stop();
  peers.Shutdown();
}

// Once the grace is over, a worker must no longer be blocked by a full disk.
void Server::Impl::AwaitCore(Event& event, Duration grace) {
  if (event.Await(runtime, grace)) return;
  StopWaitingForDisks();
  event.Await(runtime, kCloseMargin);
}

void Server::Impl::StopWaitingForDisks() {
  writes_abandoned = true;
  for (const auto& disk : disks) disk->StopWaiting();
}

void Server::Impl::Stop(Duration grace) {
  if (std::exchange(stopped, true)) return;
  if (started && !runtime.failed()) StopServing(grace);
  StopWaitingForDisks();
  runtime.Stop();
}

// Nothing runs any more. The node goes first: what it answers while it goes still finds the doors.
void Server::Impl::Close() {
  Stop(Duration{0});
  core.reset();
  http.reset();
  native.reset();
  disks.clear();
}

Server::Server(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Server::~Server() = default;

Result<std::unique_ptr<Server>> Server::Create(ServerOptions options) {
  Status status = CheckOptions(options);
  if (!status) return status.error();
  const auto recent = std::make_shared<RecentLog>();
  options.log = RecentLog::Keeping(recent, std::move(options.log));
  if (options.format_level != 0 && options.format_level < kOldestLevel) {
    options.log(LogLevel::kWarn, "format-level " + std::to_string(options.format_level) +
                                     " is no longer supported, and counts as " +
                                     std::to_string(kOldestLevel) + "; remove the setting");
  }
  auto guard = Guard::Open(TlsFilesOf(options), options.auth_file, options.log);
  if (!guard) return guard.error();
  // A page that rebinds its name to this node has no credentials, so only an open node is at risk.
  if (options.allowed_hosts.empty() && !(*guard)->closed()) options.allowed_hosts = {"localhost"};
  (*guard)->allowed_hosts = *AllowedHosts::Parse(options.allowed_hosts);
  auto impl = std::make_unique<Impl>(std::move(options), recent, std::move(*guard));
  status = impl->OpenDisks();
  if (status) impl->LookForIdentity();
  if (status) status = impl->BindPorts();
  if (status) impl->CheckAdvertised();
  if (status) status = impl->MakeCore();
  if (!status) return status.error();
  impl->MakeListeners();
  return std::unique_ptr<Server>(new Server(std::move(impl)));
}

Result<std::unique_ptr<Server>> Server::Open(ServerOptions options) {
  auto server = Create(std::move(options));
  if (!server) return server;
  struct Outcome {
    Event known;
    Status status;
  };
  const auto outcome = std::make_shared<Outcome>();
  (*server)->Start([outcome](Status status) {
    outcome->status = std::move(status);
    outcome->known.Happen();
  });
  const Runtime& runtime = (*server)->impl_->runtime;
  if (!outcome->known.Await(runtime, std::chrono::hours(24 * 365))) {
    return Error(Errc::kShuttingDown, "the node failed during startup");
  }
  if (!outcome->status) return outcome->status.error();
  return server;
}

// The node runs until it has saved a shard map, so that the next start knows all of its disks.
Result<ClusterId> Server::Init(ServerOptions options) {
  options.init = true;
  const auto server = Open(std::move(options));
  if (!server) return server.error();
  const ClusterId cluster = (*server)->core().cluster();
  (*server)->Stop(kInitGrace);
  return cluster;
}

void Server::Start(std::function<void(Status)> ready) { impl_->Start(std::move(ready)); }
void Server::Stop(Duration grace) { impl_->Stop(grace); }
void Server::Close() { impl_->Close(); }
Status Server::ReadKeysAgain() { return impl_->guard->Reload(); }
const LogSink& Server::log() const { return impl_->options.log; }
ServerPorts Server::ports() const { return impl_->ports; }
bool Server::rejoins() const { return impl_->rejoins; }
node::NodeCore& Server::core() { return *impl_->core; }
std::size_t Server::workers() const { return impl_->runtime.size(); }
Executor& Server::executor(std::size_t worker) { return impl_->runtime.executor(worker); }

// A member of a cluster dials its peers even without a listener.
void Server::PostAwaited(std::size_t worker, Task task, const std::function<bool()>& may_lend) {
  const ServerOptions& options = impl_->options;
  const bool listens = options.listen || options.http || options.admin_http;
  impl_->runtime.worker(worker).PostAwaited(
      std::move(task), [&] { return !listens && !impl_->core->HasPeers() && may_lend(); });
}

}  // namespace decree::net
