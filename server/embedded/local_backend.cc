#include "server/embedded/local_backend.h"

#include <utility>
#include <variant>

#include "decree/client.h"
#include "decree/detail/answer_once.h"
#include "kv/base/own_thread.h"
#include "kv/routing/router.h"
#include "server/node/common/backup_state.h"

namespace decree {
namespace {

using detail::AnswerOnce;
using Calls = detail::CallTable<OperationResult>;

constexpr char kGone[] = "the node is stopping";
Error Gone() { return {Errc::kShuttingDown, kGone}; }

class LocalBackend : public ClientBackend, public std::enable_shared_from_this<LocalBackend> {
 public:
  LocalBackend(std::shared_ptr<NodeGate> gate, bool restorer,
               std::shared_ptr<const ReadSnapshotId> snapshot = nullptr);
  ~LocalBackend() override = default;

  void Start(std::uint64_t call, Operation operation,
             std::function<void(OperationResult&&)> done) override;
  std::optional<Errc> ReadHere(std::string_view key, ReadResult& row) override;
  bool ReadStaleHere(std::string_view key, ReadResult& row) override {
    return GetHere(key, Consistency::kStale, row);
  }
  void ReadManyHere(const std::vector<std::string>& keys, Consistency consistency,
                    std::vector<std::optional<ReadResult>>& rows) override {
    WithReader([&](const node::DirectReader& reader) { rows = reader.GetMany(keys, consistency); });
  }
  std::optional<bool> ScanHere(const KeyRange& range, const RowVisitor& visit) override {
    std::optional<bool> complete;
    WithReader([&](const node::DirectReader& reader) { complete = reader.Scan(range, visit); });
    return complete;
  }
  std::optional<std::uint64_t> CountHere(const KeyRange& range) override {
    std::optional<std::uint64_t> count;
    WithReader([&](const node::DirectReader& reader) { count = reader.Count(range); });
    return count;
  }
  std::shared_ptr<ClientBackend> HereAsOf(
      const std::shared_ptr<const ReadSnapshotId>& snapshot) override {
    return std::make_shared<LocalBackend>(gate_, restorer_, snapshot);
  }
  void Cancel(std::uint64_t call) override;
  void Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) override;
  void CountShards(std::chrono::milliseconds timeout,
                   std::function<void(Result<std::uint32_t>)> done) override;
  void Post(std::function<void()> task) override;
  bool OnOwnThread() const override { return on_own_thread; }
  bool Failed() const override { return gate_->failed(); }
  bool Inherited() const override { return gate_->inherited(); }
  void Close() override;
  std::shared_ptr<const ShardRanges> KnownRanges() const override { return gate_->ranges.Get(); }
  CacheTable* Cache() const override {
    const bool open = !snapshot_ && !closed_ && !gate_->refusing() && !gate_->failed();
    return open ? gate_->cache.get() : nullptr;
  }

 private:
  // Lets go of it on a worker, where it answers that the node is stopping.
  template <class Once>
  void AnswerElsewhere(Once once) {  // the last reference: the caller keeps none
    PostTo(0, [once = std::move(once)](const NodeGate::Access&) {});
  }
  template <class Handler>
  auto Counted(Handler done) {
    ++gate_->open_calls;
    return [gate = gate_, done = std::move(done)](auto&& answer) {
      --gate->open_calls;
      if (done) done(std::forward<decltype(answer)>(answer));
    };
  }
  template <class Read>
  void WithReader(const Read& read) {
    if (closed_ || gate_->refusing()) return;
    gate_->Enter([this, &read](const NodeGate::Access& access) {
      if (IsRefused(access)) return;
      snapshot_ ? read(access.reader->AsOf(*snapshot_)) : read(*access.reader);
    });
  }
  bool IsRefused(const NodeGate::Access& access) const {
    return access.awaits_restore != nullptr && *access.awaits_restore && !restorer_;
  }
  bool GetHere(std::string_view key, Consistency consistency, ReadResult& row);
  std::size_t WorkerOf(const Operation& operation) const;
  // `is_write`: a caller that waits for it may run it by itself.
  bool PostTo(std::size_t worker, std::function<void(const NodeGate::Access&)> task,
              bool is_write = false);

  const std::shared_ptr<NodeGate> gate_;
  const bool restorer_;
  const std::shared_ptr<const ReadSnapshotId> snapshot_;  // of direct reads; may be null
  std::vector<std::shared_ptr<Calls>> calls_;  // one a worker, each used on that worker only
  std::atomic<bool> closed_{false};
};

LocalBackend::LocalBackend(std::shared_ptr<NodeGate> gate, bool restorer,
                           std::shared_ptr<const ReadSnapshotId> snapshot)
    : gate_(std::move(gate)), restorer_(restorer), snapshot_(std::move(snapshot)) {
  gate_->Enter([this](const NodeGate::Access& access) {
    for (std::size_t i = 0; i < access.workers.size(); ++i) {
      calls_.push_back(std::make_shared<Calls>());
    }
  });
}

// The worker that holds the key's shard, as soon as the number of shards is known.
std::size_t LocalBackend::WorkerOf(const Operation& operation) const {
  const std::uint32_t shards = gate_->shards.load(std::memory_order_relaxed);
  const bool named =
      operation.kind == OperationKind::kScan || operation.kind == OperationKind::kShardCall;
  if (operation.kind == OperationKind::kWatch) return calls_.size() - 1;  // all share one hub
  if (operation.cache) return calls_.size() - 1;                          // and one cache
  if (named) return operation.shard.value % calls_.size();
  if (shards == 0 || calls_.size() == 1) return 0;
  const bool batch = operation.kind == OperationKind::kBatch && !operation.ops.empty();
  const std::string& single = operation.keys.empty() ? operation.key : operation.keys.front();
  const std::string& key = batch ? operation.ops.front().key : single;
  const auto ranges = gate_->ranges.Get();
  return (ranges ? ranges->Locate(key) : ShardOf(key, shards)).value % calls_.size();
}

bool LocalBackend::PostTo(std::size_t worker, std::function<void(const NodeGate::Access&)> task,
                          bool is_write) {
  return gate_->Enter([&](const NodeGate::Access& access) {
    Task entering = [gate = gate_, task = std::move(task)] { gate->Enter(task); };
    if (!is_write || !access.post_awaited) return access.workers[worker]->Post(std::move(entering));
    // The write could complete another call, such as a watch, whose handler would run here.
    access.post_awaited(worker, std::move(entering), [this] { return gate_->open_calls == 1; });
  });
}

void LocalBackend::Start(std::uint64_t call, Operation operation,
                         std::function<void(OperationResult&&)> done) {
  auto once = std::make_shared<AnswerOnce<OperationResult>>(Counted(std::move(done)), [] {
    OperationResult gone;
    gone.code = Errc::kShuttingDown;
    gone.detail = kGone;
    return gone;
  });
  if (calls_.empty()) return;
  if (closed_ || gate_->refusing()) return AnswerElsewhere(std::move(once));
  const bool any_worker = operation.range != nullptr;
  const std::size_t worker = any_worker ? call % calls_.size() : WorkerOf(operation);
  const bool is_write = operation.kind == OperationKind::kPut ||
                        operation.kind == OperationKind::kDelete ||
                        operation.kind == OperationKind::kBatch;
  auto shared = std::make_shared<Operation>(std::move(operation));
  auto start = [self = shared_from_this(), worker, call, shared,
                once](const NodeGate::Access& access) {
    if (self->IsRefused(access)) {
      return once->Answer(FailedOperation({Errc::kUnavailable, node::kAwaitsRestore}));
    }
    Router& router = access.router(worker);
    self->gate_->ranges.Offer(router.ranges());
    if (self->gate_->shards == 0 && router.map()) {
      self->gate_->shards = static_cast<std::uint32_t>(router.map()->shards.size());
    }
    self->calls_[worker]->Start(call, once, [&router, &shared](OperationCallback answer) {
      return router.Start(std::move(*shared), std::move(answer));
    });
  };
  PostTo(worker, std::move(start), is_write);
}

bool LocalBackend::GetHere(std::string_view key, Consistency consistency, ReadResult& row) {
  std::optional<ReadResult> read;
  WithReader([&](const node::DirectReader& reader) { read = reader.Get(key, consistency); });
  if (read) row = std::move(*read);
  return read.has_value();
}

std::optional<Errc> LocalBackend::ReadHere(std::string_view key, ReadResult& row) {
  if (!GetHere(key, Consistency::kLinearizable, row)) return std::nullopt;
  return row.version == 0 ? Errc::kNotFound : Errc::kOk;
}

void LocalBackend::Cancel(std::uint64_t call) {
  for (std::size_t worker = 0; worker < calls_.size(); ++worker) {
    PostTo(worker, [calls = calls_[worker], worker, call](const NodeGate::Access& access) {
      if (const std::uint64_t id = calls->Find(call)) access.router(worker).Cancel(id);
    });
  }
}

void LocalBackend::Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) {
  using Reply = Result<AdminReply>;
  auto once = std::make_shared<AnswerOnce<Reply>>(Counted(std::move(done)),
                                                  []() -> Reply { return Gone(); });
  if (gate_->refusing()) return AnswerElsewhere(std::move(once));
  PostTo(node::kControlWorker, [call = std::move(call), once](const NodeGate::Access& access) {
    Executor& control = *access.workers[node::kControlWorker];
    const Instant deadline = control.Now() + call.timeout;
    const Errc late =
        OnlyReads(call.method, call.target) ? Errc::kUnavailable : Errc::kOutcomeUnknown;
    control.RunAt(deadline,
                  [once, late] { once->Answer(Error(late, "timed out waiting for a response")); });
    AdminRequest request{.method = call.method,
                         .target = call.target,
                         .body = call.body,
                         .once = call.idempotency_key};
    access.admin(std::move(request), call.timeout, [once](AdminResponse response) {
      once->Answer(AdminReply{response.status, response.location, response.body});
    });
  });
}

void LocalBackend::CountShards(std::chrono::milliseconds timeout,
                               std::function<void(Result<std::uint32_t>)> done) {
  using Count = Result<std::uint32_t>;
  auto once = std::make_shared<AnswerOnce<Count>>(Counted(std::move(done)),
                                                  []() -> Count { return Gone(); });
  PostTo(0, [gate = gate_, timeout, once](const NodeGate::Access& access) {
    access.router(0).RefreshMap(timeout, [gate, once](Errc code) {
      gate->Enter([&](const NodeGate::Access& inside) {
        const auto map = inside.router(0).map();
        if (code != Errc::kOk && !map) return once->Answer(Count(Error(code)));
        gate->ranges.Offer(inside.router(0).ranges());
        once->Answer(Count(static_cast<std::uint32_t>(map->shards.size())));
      });
    });
  });
}

void LocalBackend::Post(std::function<void()> task) {
  using Nothing = std::monostate;
  auto once = std::make_shared<AnswerOnce<Nothing>>([task = std::move(task)](Nothing) { task(); },
                                                    [] { return Nothing{}; });
  PostTo(0, [once](const NodeGate::Access&) { once->Answer({}); });
}

// Waits for nothing: what is cancelled is answered by its worker, which may be running this.
void LocalBackend::Close() {
  if (closed_.exchange(true)) return;
  for (std::size_t worker = 0; worker < calls_.size(); ++worker) {
    PostTo(worker, [calls = calls_[worker], worker](const NodeGate::Access& access) {
      for (const std::uint64_t id : calls->All()) access.router(worker).Cancel(id);
    });
  }
}

}  // namespace

void NodeGate::Open(Access access) {
  access_ = std::move(access);
  open_ = !failed_;
}

bool NodeGate::Enter(const std::function<void(const Access&)>& use) {
  struct Visit {  // left by exceptions too: a failed CHECK unwinds through here
    std::atomic<int>& inside;
    explicit Visit(std::atomic<int>& count) : inside(count) { inside.fetch_add(1); }
    ~Visit() {
      if (inside.fetch_sub(1) == 1) inside.notify_all();
    }
  };
  const Visit visit(inside_);
  const bool entered = open_;
  if (entered) use(access_);
  return entered;
}

void NodeGate::ReleaseCache() {
  if (!cache) return;
  Enter([](const Access& access) {
    const std::size_t worker = access.workers.size() - 1;
    access.workers[worker]->Post(
        [router = access.router, worker] { router(worker).ReleaseCache(); });
  });
}

void NodeGate::Fail() {
  failed_ = true;
  open_ = false;
}

void NodeGate::Shut() {
  open_ = false;
  for (int inside = inside_; inside != 0; inside = inside_) inside_.wait(inside);
}

std::shared_ptr<ClientBackend> MakeLocalBackend(std::shared_ptr<NodeGate> gate, bool restorer) {
  return std::make_shared<LocalBackend>(std::move(gate), restorer);
}

}  // namespace decree
