#include "client/src/remote_backend.h"

#include <atomic>
#include <boost/asio/post.hpp>
#include <future>
#include <mutex>
#include <set>

#include "client/src/operation_queue.h"
#include "client/src/transport/remote_courier.h"
#include "decree/detail/answer_once.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/host_process.h"
#include "kv/base/own_thread.h"
#include "kv/routing/cache/cache_table.h"
#include "kv/routing/map_fetcher.h"
#include "kv/routing/send_window.h"

namespace decree::client {
namespace {

using detail::AnswerOnce;

constexpr Duration kAdminPause = 50ms;  // between tries of an administrative call
constexpr char kClosing[] = "the client is closing";
constexpr Duration kAdminAttempt = 2s;  // one node may take this long before another is asked

// An administrative call and its tries.
struct AdminTry {
  RpcRequest request;
  Instant deadline;
  bool reads = false;  // asking twice does no harm
  bool quick = false;  // an answer takes no time
  std::function<void(Result<AdminReply>)> done;
};

// Remembers why the last request for the shard map failed, because the Router reports only a code.
class MapFailureCourier final : public RemoteCourier {
 public:
  using RemoteCourier::RemoteCourier;

  void Call(NodeId node, RpcRequest request, RpcReply reply) override {
    if (request.method == Method::kGetMap) {
      reply = [failure = failure_, inner = std::move(reply)](RpcResponse response) {
        *failure = response.code == Errc::kOk ? std::string() : response.detail;
        if (const Status usable = CheckClusterLevel(response); !usable) {
          *failure = usable.error().detail();
        }
        inner(std::move(response));
      };
    }
    RemoteCourier::Call(node, std::move(request), std::move(reply));
  }
  const std::string& map_failure() const { return *failure_; }

 private:
  // Late replies may outlive the courier.
  const std::shared_ptr<std::string> failure_ = std::make_shared<std::string>();
};

// The Router's ranges, for other threads. A restored cluster may have fewer shards.
class PublishedRanges {
 public:
  // On the loop's thread only.
  void Offer(const std::shared_ptr<const ShardRanges>& ranges) {
    if (ranges == ranges_) return;
    const std::lock_guard lock(mutex_);
    ranges_ = ranges;
  }
  std::shared_ptr<const ShardRanges> Get() const {
    const std::lock_guard lock(mutex_);
    return ranges_ && ranges_->boundaries() != 0 ? ranges_ : nullptr;
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const ShardRanges> ranges_;
};

class RemoteBackend : public ClientBackend, public std::enable_shared_from_this<RemoteBackend> {
 public:
  RemoteBackend(std::vector<std::string> endpoints, Keys keys, Purpose purpose,
                std::uint64_t cache_bytes)
      : loop_(IoLoop::Start()),
        shared_(std::make_shared<LinkShared>()),
        endpoints_(std::move(endpoints)),
        purpose_(purpose),
        cache_(cache_bytes == 0 ? nullptr : std::make_shared<CacheTable>(cache_bytes)) {
    shared_->keys = std::move(keys);
    shared_->restorer = purpose == Purpose::kRestore;
    MakeRouter(std::nullopt);
    if (purpose != Purpose::kOrdinary) return;
    // The first call after a restore then succeeds, and a healthy cluster's calls are not copied.
    queue_->KeepForRestart([this](const Operation& operation) -> std::optional<Instant> {
      if (courier_->connected() || operation.watch) return std::nullopt;
      return DeadlineAfter(loop_->Now(), operation.timeout);
    });
  }
  ~RemoteBackend() override { Close(); }

  void Start(std::uint64_t call, Operation operation,
             std::function<void(OperationResult&&)> done) override;
  void Cancel(std::uint64_t call) override;
  void Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) override;
  void CountShards(std::chrono::milliseconds timeout,
                   std::function<void(Result<std::uint32_t>)> done) override;
  void Post(std::function<void()> task) override { loop_->Post(std::move(task)); }
  bool OnOwnThread() const override { return on_own_thread; }
  bool Inherited() const override { return fork_.forked(); }
  void Close() override;
  std::shared_ptr<const ShardRanges> KnownRanges() const override { return ranges_.Get(); }
  std::uint64_t RestoresFollowed() const override { return restores_followed_; }
  CacheTable* Cache() const override { return cache_.get(); }

 private:
  const ForkDetector fork_;

  void MakeRouter(const std::optional<StoreIdentity>& successor);
  void Follow(const StoreIdentity& successor);
  void CloseOnLoop();
  void TryAdmin(std::shared_ptr<AdminTry> admin);
  void OnAdmin(const std::shared_ptr<AdminTry>& admin, RpcResponse response);
  // Runs later on the loop's thread with this backend still there.
  template <class Task>
  void Later(Task task) {
    boost::asio::post(loop_->io(), [weak = weak_from_this(), task = std::move(task)] {
      if (const auto self = weak.lock(); self && self->router_) task(*self);
    });
  }

  const std::shared_ptr<IoLoop> loop_;
  std::shared_ptr<LinkShared> shared_;  // on the loop's thread only
  const std::vector<std::string> endpoints_;
  const Purpose purpose_;
  const std::shared_ptr<CacheTable> cache_;  // may be null
  std::atomic<std::uint64_t> restores_followed_{0};
  const std::shared_ptr<OperationQueue> queue_ = std::make_shared<OperationQueue>();
  PublishedRanges ranges_;
  // On the loop's thread only:
  std::unique_ptr<MapFailureCourier> courier_;
  std::unique_ptr<Router> router_;             // null once closed
  std::set<std::shared_ptr<AdminTry>> admin_;  // under way

  std::once_flag closed_;
};

void RemoteBackend::MakeRouter(const std::optional<StoreIdentity>& successor) {
  courier_ = std::make_unique<MapFailureCourier>(*loop_, shared_, endpoints_, successor);
  router_ = std::make_unique<Router>(*loop_, *courier_,
                                     CallerOptions{.max_window = SendWindow::kMost,
                                                   .bulk = purpose_ == Purpose::kBulk,
                                                   .hedge_first_contact = true});
  courier_->UseMap([this] { return router_ ? router_->map() : nullptr; });
  if (purpose_ != Purpose::kOrdinary) return;
  courier_->OnSuccessor([this, before = restores_followed_.load()](const StoreIdentity& found) {
    Later([before, found](RemoteBackend& self) {
      if (self.restores_followed_ == before) self.Follow(found);
    });
  });
}

// Nothing of the former cluster stays: no map, address, session, watch or renewal of a snapshot.
void RemoteBackend::Follow(const StoreIdentity& successor) {
  const std::unique_ptr<MapFailureCourier> old_courier = std::move(courier_);
  std::unique_ptr<Router> old_router = std::move(router_);
  old_courier->UseMap(nullptr);
  shared_ = std::make_shared<LinkShared>(*shared_);
  ranges_.Offer(nullptr);
  ++restores_followed_;  // first, because the new courier remembers it
  MakeRouter(successor);
  queue_->Restart(std::move(old_router), *router_, loop_->Now());
  old_courier->Close();
}

void RemoteBackend::Start(std::uint64_t call, Operation operation,
                          std::function<void(OperationResult&&)> done) {
  if (!queue_->Push(call, std::move(operation), std::move(done))) return;
  // If the task never runs, the batch is still answered.
  auto batch = std::make_shared<AnswerOnce<Router*>>(
      [queue = queue_](Router* router) {
        router ? queue->StartQueued(*router) : queue->RefuseQueued({Errc::kCancelled, kClosing});
      },
      []() -> Router* { return nullptr; });
  Later([batch = std::move(batch)](RemoteBackend& self) {
    self.ranges_.Offer(self.router_->ranges());
    batch->Answer(self.router_.get());
  });
}

void RemoteBackend::Cancel(std::uint64_t call) {
  Later([call](RemoteBackend& self) { self.queue_->Cancel(*self.router_, call); });
}

void RemoteBackend::CountShards(std::chrono::milliseconds timeout,
                                std::function<void(Result<std::uint32_t>)> done) {
  auto once = std::make_shared<AnswerOnce<Result<std::uint32_t>>>(
      std::move(done), []() -> Result<std::uint32_t> { return Error(Errc::kCancelled, kClosing); });
  Later([timeout, once](RemoteBackend& self) {
    if (const auto map = self.router_->map()) {
      self.ranges_.Offer(self.router_->ranges());
      return once->Answer(static_cast<std::uint32_t>(map->shards.size()));
    }
    self.router_->RefreshMap(timeout, [weak = self.weak_from_this(), once](Errc code) {
      const auto backend = weak.lock();
      const auto map = backend && backend->router_ ? backend->router_->map() : nullptr;
      if (code != Errc::kOk || !map) {
        const bool followed = code == Errc::kCancelled && backend && backend->router_;
        const Errc reason = code == Errc::kOk || followed ? Errc::kUnavailable : code;
        std::string why = "the shard map could not be fetched";
        if (backend && !backend->courier_->map_failure().empty()) {
          why += ": " + backend->courier_->map_failure();
        }
        return once->Answer(Error(reason, std::move(why)));
      }
      backend->ranges_.Offer(backend->router_->ranges());
      once->Answer(static_cast<std::uint32_t>(map->shards.size()));
    });
  });
}

// ---- administration ----

void RemoteBackend::Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) {
  auto once = std::make_shared<AnswerOnce<Result<AdminReply>>>(
      std::move(done), []() -> Result<AdminReply> { return Error(Errc::kCancelled, kClosing); });
  auto admin = std::make_shared<AdminTry>();
  admin->request.method = Method::kAdmin;
  admin->request.body = Encode(AdminRequest{.method = call.method,
                                            .target = call.target,
                                            .body = call.body,
                                            .once = call.idempotency_key});
  admin->reads = OnlyReads(call.method, call.target);
  admin->quick = call.method == "GET";
  admin->done = [once](Result<AdminReply> reply) { once->Answer(std::move(reply)); };
  Later([admin, timeout = call.timeout](RemoteBackend& self) {
    admin->deadline = self.loop_->Now() + timeout;
    self.admin_.insert(admin);
    self.TryAdmin(admin);
  });
}

void RemoteBackend::TryAdmin(std::shared_ptr<AdminTry> admin) {
  const Duration left = std::max<Duration>(admin->deadline - loop_->Now(), 1ms);
  const Duration attempt = admin->quick ? std::min(left, kAdminAttempt) : left;
  RpcRequest request = admin->request;
  request.timeout_ms = static_cast<std::uint64_t>(std::chrono::ceil<milliseconds>(attempt).count());
  courier_->Call(NodeId{}, std::move(request),
                 [weak = weak_from_this(), admin](RpcResponse response) {
                   if (const auto self = weak.lock()) self->OnAdmin(admin, std::move(response));
                 });
}

// Repeats what certainly did nothing, and reads; everything else is the caller's to judge.
void RemoteBackend::OnAdmin(const std::shared_ptr<AdminTry>& admin, RpcResponse response) {
  if (!admin_.contains(admin)) return;  // answered by Close
  const bool again = response.code == Errc::kUnavailable || response.code == Errc::kBusy ||
                     (response.code == Errc::kOutcomeUnknown && admin->reads);
  if (again && loop_->Now() + kAdminPause < admin->deadline) {
    loop_->RunAt(loop_->Now() + kAdminPause, [weak = weak_from_this(), admin] {
      const auto self = weak.lock();
      if (self && self->admin_.contains(admin)) self->TryAdmin(admin);
    });
    return;
  }
  admin_.erase(admin);
  // Reading changes nothing, so there is no outcome to be unsure of.
  if (response.code == Errc::kOutcomeUnknown && admin->reads) {
    response.code = Errc::kUnavailable;
  }
  if (response.code != Errc::kOk) return admin->done(Error(response.code, response.detail));
  auto decoded = DecodeResponse<Method::kAdmin>(response);
  if (!decoded) return admin->done(decoded.error());
  admin->done(AdminReply{decoded->status, std::move(decoded->location), std::move(decoded->body)});
}

// ---- the end ----

// On the loop's thread, never inside one of the Router's own callbacks. The Router goes last and
// answers what is still pending.
void RemoteBackend::CloseOnLoop() {
  router_->ReleaseCache();
  const auto router = std::move(router_);
  const auto admin = std::move(admin_);
  admin_.clear();
  for (const auto& one : admin) one->done(Error(Errc::kCancelled, kClosing));
  queue_->RefuseQueued({Errc::kCancelled, kClosing});
  courier_->Close();
}

void RemoteBackend::Close() {
  std::call_once(closed_, [this] {
    if (on_own_thread) {  // another client's, too: it may be closing this one's at the same time
      loop_->Post([self = shared_from_this()] { self->CloseOnLoop(); });
    } else {
      auto closed = std::make_shared<std::promise<void>>();
      loop_->Post([this, closed] {
        CloseOnLoop();
        closed->set_value();
      });
      closed->get_future().wait();
    }
    loop_->Stop();
  });
}

Status CheckEndpoints(const ClientOptions& options) {
  if (options.endpoints.empty()) return Error(Errc::kInvalidArgument, "no endpoint was given");
  for (const std::string& endpoint : options.endpoints) {
    const auto parsed = ParseClientUri("decree://" + endpoint);
    if (!parsed) return parsed.error();
    if (parsed->endpoints.size() != 1) {
      return Error(Errc::kInvalidArgument,
                   "each entry of endpoints must be a single host:port, got '" + endpoint + "'");
    }
  }
  return {};
}

}  // namespace

Result<std::shared_ptr<ClientBackend>> ConnectRemote(const ClientOptions& options,
                                                     Purpose purpose) {
  if (auto ok = CheckEndpoints(options); !ok) return ok.error();
  std::vector<std::string> endpoints;
  for (const std::string& endpoint : options.endpoints) {
    endpoints.push_back(ParseClientUri("decree://" + endpoint)->endpoints.front());
  }
  auto keys = LoadKeys(options);
  if (!keys) return keys.error();
  return std::shared_ptr<ClientBackend>(std::make_shared<RemoteBackend>(
      std::move(endpoints), std::move(*keys), purpose, options.cache_bytes));
}

}  // namespace decree::client
