#include "kv/routing/read_snapshots.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree {
namespace {

constexpr Duration kReleaseTimeout = 1s;

Error OutsideTheSnapshot(const ReadSnapshotId& snapshot) {
  return {Errc::kInvalidArgument,
          "the snapshot covers only keys that begin with '" + snapshot.prefix + "'"};
}

class ViewRequest final : public ShardRequest {
 public:
  ViewRequest(ShardId shard, ViewRef view, ShardRequestPtr read)
      : ShardRequest({DeliveryMode::kStaleRead, read->delivery().timeout, read->delivery().retry,
                      read->delivery().bytes}),
        shard_(shard),
        view_(view),
        read_(std::move(read)) {}

  Destination Locate(RoutingTable& /*table*/) override {
    return {.shard = shard_, .holder = view_.holder};
  }
  void Encode(const SessionRef& session, RpcRequest& attempt) const override {
    read_->Encode(session, attempt);
    attempt.SetView(view_);
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    return read_->Decode(body, result);
  }

 private:
  const ShardId shard_;
  const ViewRef view_;
  const ShardRequestPtr read_;
};

class TakeRequest final : public ShardRequest {
 public:
  TakeRequest(TakeReadSnapshot take, Duration timeout, RetryPolicy retry)
      : ShardRequest({DeliveryMode::kPoll, timeout, retry}), take_(std::move(take)) {}

  Destination Locate(RoutingTable& table) override {
    const ShardRanges& ranges = *table.ranges();
    const bool has_tag = NamesOneShard(take_.prefix);
    one_shard_ = has_tag || ranges.roots() + ranges.splits() == 1;
    return {has_tag ? ranges.Locate(take_.prefix) : ShardId()};
  }
  void Encode(const SessionRef& /*session*/, RpcRequest& attempt) const override {
    attempt.method = Method::kTakeReadSnapshot;
    attempt.body = decree::Encode(take_);
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    const Result<TakenReadSnapshot> taken = decree::Decode<TakenReadSnapshot>(body);
    if (!taken) return false;
    result.code = taken->code;
    result.detail = taken->detail;
    result.count = taken->paused_ms;
    Result<ReadSnapshotId> id = ReadSnapshotId::Parse(taken->id);
    if (!id) return taken->code != Errc::kOk;
    result.snapshot = std::make_shared<const ReadSnapshotId>(*std::move(id));
    return true;
  }
  milliseconds HoldTime(const RpcRequest& attempt) const override {
    return one_shard_ ? 0ms : std::min<milliseconds>(1s, milliseconds(attempt.timeout_ms / 2));
  }
  bool OnlyReadsRows() const override { return one_shard_ && take_.reader && !take_.backup; }

 private:
  const TakeReadSnapshot take_;
  bool one_shard_ = false;
};

class ReleaseRequest final : public ShardRequest {
 public:
  ReleaseRequest(const ReadSnapshotId& snapshot, NodeId holder)
      : ShardRequest({DeliveryMode::kStaleRead, kReleaseTimeout, {.max_attempts = 2}}),
        release_{snapshot.number, snapshot.prefix},
        holder_(holder) {}

  Destination Locate(RoutingTable& /*table*/) override { return {.holder = holder_}; }
  void Encode(const SessionRef& /*session*/, RpcRequest& attempt) const override {
    attempt.method = Method::kReleaseReadSnapshot;
    attempt.body = decree::Encode(release_);
    attempt.SetView({release_.number, holder_});
  }
  bool Decode(const std::string& /*body*/, OperationResult& /*result*/) const override {
    return true;
  }

 private:
  const ReleaseReadSnapshot release_;
  const NodeId holder_;
};

class SnapshotOperation final : public CompositeOperation {
 public:
  SnapshotOperation(OperationRunner& runner, Operation&& operation)
      : CompositeOperation(runner, operation.timeout), operation_(std::move(operation)) {}

 private:
  void Begin() override {
    operation_.timeout = TimeLeft();
    if (operation_.kind == OperationKind::kTakeSnapshot) return Take();
    if (operation_.kind == OperationKind::kReleaseSnapshot) return Release();
    const std::shared_ptr<const ReadSnapshotId> snapshot = operation_.snapshot;
    const ShardId shard = snapshot->ranges.Locate(operation_.key);
    StartLastPart(Sender(AsOf(*snapshot, shard, MakeGetRequest(std::move(operation_)))));
  }

  void Take() {
    TakeReadSnapshot take = *operation_.take;
    take.call = runner().executor().RandomWord();
    if (!table().HasReached(kFormatLevel8)) *take.narrow = false;
    if (take.reader == kOwnNode) take.reader = runner().caller().courier().self();
    StartLastPart(Sender(
        std::make_unique<TakeRequest>(std::move(take), operation_.timeout, operation_.retry)));
  }

  void Release() {
    const std::vector<NodeId> holders = operation_.snapshot->Nodes();
    unreleased_ = holders.size();
    for (const NodeId holder : holders) {
      StartPart(Sender(std::make_unique<ReleaseRequest>(*operation_.snapshot, holder)),
                [this](OperationResult&& result) {
                  if (result.code == Errc::kUnauthorized) return Finish(std::move(result));
                  if (--unreleased_ == 0) Finish({});
                });
    }
  }

  Starter Sender(ShardRequestPtr request) {
    return [this,
            once = std::make_shared<ShardRequestPtr>(std::move(request))](OperationCallback done) {
      return runner().caller().Send(std::move(*once), std::move(done));
    };
  }

  Operation operation_;
  std::size_t unreleased_ = 0;
};

}  // namespace

Operation TakeSnapshotOperation(TakeReadSnapshot take, Duration timeout) {
  return {.kind = OperationKind::kTakeSnapshot,
          .key = take.prefix,
          .timeout = timeout,
          .take = std::make_shared<const TakeReadSnapshot>(std::move(take))};
}

Operation ReleaseSnapshotOperation(std::shared_ptr<const ReadSnapshotId> snapshot) {
  return {.kind = OperationKind::kReleaseSnapshot,
          .key = snapshot->prefix,
          .snapshot = std::move(snapshot)};
}

Status CheckSnapshotKey(const ReadSnapshotId& snapshot, std::string_view key) {
  return key.starts_with(snapshot.prefix) ? Status() : OutsideTheSnapshot(snapshot);
}

Status CheckSnapshotRead(const Operation& operation) {
  const ReadSnapshotId& snapshot = *operation.snapshot;
  switch (operation.kind) {
    case OperationKind::kGet:
      return CheckSnapshotKey(snapshot, operation.key);
    case OperationKind::kScanRange:
    case OperationKind::kCount: {
      KeyRange range = *operation.range;
      return FitToSnapshot(snapshot, range);
    }
    case OperationKind::kGetMany:  // each of its keys fails by itself
    case OperationKind::kReleaseSnapshot:
      return {};
    default:
      return Error(Errc::kInvalidArgument, "a snapshot can only be read");
  }
}

// A wider range is refused and not narrowed, because a sum over it would look complete.
Status FitToSnapshot(const ReadSnapshotId& snapshot, KeyRange& range) {
  const std::string& prefix = snapshot.prefix;
  range.consistency = Consistency::kStale;  // a view needs no leader
  if (range.prefix.starts_with(prefix)) return {};
  const bool bounded = range.start.starts_with(prefix) && range.end.starts_with(prefix);
  if (!bounded || !prefix.starts_with(range.prefix)) return OutsideTheSnapshot(snapshot);
  range.prefix = prefix;
  return {};
}

ShardRequestPtr AsOf(const ReadSnapshotId& snapshot, ShardId shard, ShardRequestPtr read) {
  return std::make_unique<ViewRequest>(shard, snapshot.ViewOf(shard), std::move(read));
}

std::shared_ptr<CompositeOperation> MakeSnapshotOperation(OperationRunner& runner,
                                                          Operation&& operation) {
  DECREE_CHECK(operation.take || operation.snapshot);
  return std::make_shared<SnapshotOperation>(runner, std::move(operation));
}

}  // namespace decree
