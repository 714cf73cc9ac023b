#include "kv/routing/router.h"

#include <map>
#include <utility>

#include "kv/api/display_detail.h"
#include "kv/api/limits.h"
#include "kv/routing/bulk_queue.h"
#include "kv/routing/cache/cache_client.h"
#include "kv/routing/consistent_read.h"
#include "kv/routing/idempotency.h"
#include "kv/routing/keyed_batch.h"
#include "kv/routing/keys_read.h"
#include "kv/routing/merged_writes.h"
#include "kv/routing/range_delete.h"
#include "kv/routing/range_scan.h"
#include "kv/routing/read_snapshots.h"
#include "kv/routing/snapshot_renewer.h"
#include "kv/routing/watch/watch_hub.h"

namespace decree {
namespace {

// The high bits of an id say who runs the operation. The Caller's ids have neither.
constexpr std::uint64_t kCompositeBit = std::uint64_t{1} << 63;
constexpr std::uint64_t kWatchBit = std::uint64_t{1} << 62;

Error ClosingError() { return {Errc::kCancelled, "the client is closing"}; }

// What no node would take is refused before it costs a session, or a frame that cannot hold it.
Status CheckOperation(const Operation& operation) {
  if (const Status key = CheckIdempotencyKey(operation); !key) return key;
  if (operation.snapshot) {
    if (const Status read = CheckSnapshotRead(operation); !read) return read;
  }
  switch (operation.kind) {
    case OperationKind::kTakeSnapshot:
      return CheckLimits(*operation.take);
    case OperationKind::kGet:
      return CheckKey(operation.key);
    case OperationKind::kScan:
      return CheckLimits(operation.scan);
    case OperationKind::kDeleteRange:
      if (operation.range->prefix.empty()) {
        return Error(Errc::kInvalidArgument, "a delete by prefix needs a prefix that is not empty");
      }
      [[fallthrough]];
    case OperationKind::kCount:
    case OperationKind::kScanRange:
      return CheckLimits(*operation.range);
    case OperationKind::kGetMany:  // each of its keys fails by itself
    case OperationKind::kWatch:
    case OperationKind::kShardCall:
    case OperationKind::kReleaseSnapshot:
    case OperationKind::kBatch:  // checked when it is merged
      return {};
    default:
      return DisplayLimits(CheckWriteLimits(KindOf(operation), operation.key, operation.value,
                                            ViewOf(operation.condition), operation.ttl_ms),
                           operation.ttl_ms);
  }
}

}  // namespace

class Router::Runner final : public OperationRunner {
 public:
  Runner(Executor& executor, Courier& courier, const CallerOptions& options)
      : executor_(executor),
        writes_are_bulk_(options.bulk),
        table_(executor, courier, options),
        caller_(std::make_shared<Caller>(executor, courier, table_, options)),
        bulk_(*this),
        renewer_(*this),
        cache_(*this),
        watches_(std::make_shared<WatchHub>(*this, courier)) {}

  Executor& executor() override { return executor_; }
  RoutingTable& table() override { return table_; }
  Caller& caller() override { return *caller_; }
  CacheClient& cache() { return cache_; }
  std::size_t under_way() const { return caller_->under_way() + composites_.size(); }

  std::uint64_t CheckAndStart(Operation&& operation, OperationCallback&& done) {
    if (closed_) {
      if (done) done(FailedOperation(ClosingError()));
      return kCompositeBit;
    }
    if (const Status valid = CheckOperation(operation); !valid) {
      return caller_->Reject(valid.error(), std::move(done));
    }
    if (operation.kind == OperationKind::kGetMany && operation.keys.empty()) {
      return caller_->Reject(Errc::kOk, std::move(done));
    }
    if (operation.kind == OperationKind::kBatch) {
      if (operation.ops.empty()) return caller_->Reject(Errc::kOk, std::move(done));  // all is done
      const Status valid = MergeAndCheckBatch(operation.ops, done);
      if (!valid) return caller_->Reject(valid.error(), std::move(done));
    }
    const bool writes =
        operation.kind == OperationKind::kPut || operation.kind == OperationKind::kBatch;
    if (writes_are_bulk_ && writes && operation.condition.kind == ConditionKind::kNone) {
      return StartBulk(std::move(operation), std::move(done));
    }
    return Start(std::move(operation), std::move(done));
  }

  // The switch has no default, so that the compiler asks for a new kind.
  std::uint64_t Start(Operation&& operation, OperationCallback done) override {
    const auto send = [&](ShardRequestPtr request) {
      return caller_->Send(std::move(request), std::move(done));
    };
    const auto of_snapshot = [&] {
      return Run(MakeSnapshotOperation(*this, std::move(operation)), std::move(done));
    };
    const std::optional<OnceToken> once = TokenOf(operation);
    switch (operation.kind) {
      case OperationKind::kGet:
        if (operation.snapshot) return of_snapshot();
        if (operation.cache) return cache_.Get(std::move(operation), std::move(done));
        return send(MakeGetRequest(std::move(operation)));
      case OperationKind::kTakeSnapshot:
        if (operation.renews) done = Renewing(*operation.take, std::move(done));
        return of_snapshot();
      case OperationKind::kReleaseSnapshot:
        return of_snapshot();
      case OperationKind::kScan:
        return send(MakeScanRequest(std::move(operation)));
      case OperationKind::kShardCall:
        return send(MakeShardCallRequest(std::move(operation)));
      case OperationKind::kBatch: {
        if (!once) return send(MakeBatchRequest(std::move(operation), {}));
        const std::size_t bytes = SizeOf(operation);
        return Run(std::make_shared<KeyedBatch>(*this, std::move(operation), *once),
                   std::move(done), bytes);
      }
      case OperationKind::kGetMany:
      case OperationKind::kScanRange:
      case OperationKind::kCount: {
        const std::size_t bytes = operation.keys.empty() ? 0 : SizeOf(operation);
        return Run(MakeRead(std::move(operation)), std::move(done), bytes);
      }
      case OperationKind::kDeleteRange:
        return Run(std::make_shared<RangeDelete>(*this, operation), std::move(done));
      case OperationKind::kWatch:
        return kWatchBit | watches_->TakePage(operation.watch, operation.timeout, std::move(done));
      case OperationKind::kPut:
      case OperationKind::kDelete:
      case OperationKind::kClaim:
      case OperationKind::kMark:
      case OperationKind::kSkip:
        break;
    }
    return send(MakeWriteRequest(std::move(operation), once));
  }

  std::uint64_t StartBulk(Operation&& write, OperationCallback done) override {
    const std::size_t bytes = SizeOf(write);
    return Run(bulk_.MakeWrite(std::move(write)), std::move(done), bytes);
  }

  void Cancel(std::uint64_t id, const Error& reason) override {
    if ((id & kWatchBit) != 0) return watches_->Cancel(id ^ kWatchBit, reason);
    if ((id & kCompositeBit) == 0) return caller_->Cancel(id, reason);
    const auto found = composites_.find(id);
    if (found != composites_.end()) found->second->Cancel(reason);
  }

  // No part of an operation starts because another one was cancelled.
  void Close() {
    closed_ = true;
    bulk_.Close();
    renewer_.Close();
    cache_.Close();
    watches_->Close(ClosingError());
    caller_->Close(ClosingError());
    while (!composites_.empty()) composites_.begin()->second->Cancel(ClosingError());
    table_.Close();
  }

 private:
  std::shared_ptr<CompositeOperation> MakeRead(Operation&& read) {
    if (ConsistentRead::IsNeeded(read)) {
      return std::make_shared<ConsistentRead>(*this, std::move(read));
    }
    if (read.range) return std::make_shared<RangeScan>(*this, read);
    return std::make_shared<KeysRead>(*this, std::move(read));
  }

  OperationCallback Renewing(const TakeReadSnapshot& take, OperationCallback done) {
    const milliseconds ttl(take.ttl_ms);
    return [this, ttl, done = std::move(done)](OperationResult&& taken) {
      if (taken.code == Errc::kOk) renewer_.Add(taken.snapshot, ttl);
      if (done) done(std::move(taken));
    };
  }

  std::uint64_t Run(const std::shared_ptr<CompositeOperation>& operation, OperationCallback done,
                    std::size_t bytes = 0) {
    if (composites_.size() >= kMaxOperations || composite_bytes_ + bytes > kMaxOperationBytes) {
      return caller_->Reject({Errc::kBusy, "too many operations in progress"}, std::move(done));
    }
    const std::uint64_t id = ++last_composite_;
    composites_.emplace(id, operation);
    composite_bytes_ += bytes;
    operation->Run([this, id, bytes, done = std::move(done)](OperationResult&& result) {
      composites_.erase(id);
      composite_bytes_ -= bytes;
      if (done) done(std::move(result));
    });
    return id;
  }

  Executor& executor_;
  const bool writes_are_bulk_;
  RoutingTable table_;
  const std::shared_ptr<Caller> caller_;
  BulkQueue bulk_;
  SnapshotRenewer renewer_;
  CacheClient cache_;
  const std::shared_ptr<WatchHub> watches_;
  std::map<std::uint64_t, std::shared_ptr<CompositeOperation>> composites_;
  std::uint64_t last_composite_ = kCompositeBit;
  std::size_t composite_bytes_ = 0;
  bool closed_ = false;
};

Router::Router(Executor& executor, Courier& courier, CallerOptions options)
    : runner_(std::make_shared<Runner>(executor, courier, options)) {}

// NOLINTNEXTLINE(bugprone-exception-escape): only a broken invariant throws
Router::~Router() { runner_->Close(); }

std::uint64_t Router::Start(Operation operation, OperationCallback done) {
  return runner_->CheckAndStart(std::move(operation), std::move(done));
}

void Router::Cancel(std::uint64_t id) {
  runner_->Cancel(id, {Errc::kCancelled, "cancelled by the caller"});
}

std::size_t Router::under_way() const { return runner_->under_way(); }

void Router::ReleaseCache() { runner_->cache().Release(); }

// The copy keeps the table alive if a callback destroys the Router.
void Router::OfferMap(std::shared_ptr<const ShardMap> map) {
  std::shared_ptr(runner_)->table().OfferMap(std::move(map));
}

std::shared_ptr<const ShardMap> Router::map() const { return runner_->table().map(); }

const std::shared_ptr<const ShardRanges>& Router::ranges() const {
  return runner_->table().ranges();
}

void Router::OfferSplit(ShardAtDepth shard, Epoch epoch) {
  runner_->table().LearnSplit(shard, epoch);
}

void Router::RefreshMap(Duration timeout, std::function<void(Errc)> done) {
  runner_->table().fetcher().Fetch(runner_->executor().Now() + timeout, std::move(done));
}

}  // namespace decree
