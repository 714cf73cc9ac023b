#include "server/node/read/node_scan.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/read/scan_merge.h"

namespace decree::node {
namespace {

// What one request of a count reads, in all of its shards together. It must end well before the
// caller gives up on the attempt.
constexpr std::size_t kCountedRowsPerRequest = std::size_t{1} << 17;
constexpr std::size_t kCountedBytesPerRequest = std::size_t{32} << 20;

Result<ScanShardsRequest> ParseScanShards(const RpcRequest& request) {
  Result<ScanShardsRequest> scan = DecodeRequest<Method::kScanShards>(request);
  if (!scan) return Error(Errc::kInvalidArgument, "malformed request body");
  if (const Status limits = CheckLimits(*scan); !limits) return limits.error();
  if (scan->shards.front().shard == request.shard) return scan;
  return Error(Errc::kInvalidArgument,
               "the first shard of a scan must be the requested shard " + ToString(request.shard));
}

}  // namespace

// Lives on the worker of the first shard.
class ScanService::NodeScan : public std::enable_shared_from_this<NodeScan> {
 public:
  NodeScan(const ScanService& service, ScanShardsRequest request, std::uint64_t snapshot,
           RpcReply reply)
      : service_(service),
        snapshot_(snapshot),
        home_(service.worker_),
        request_(std::move(request)),
        merge_(request_),
        reply_(std::move(reply)) {}

  void Start() {
    const std::size_t shards = request_.shards.size();
    store::PageBounds bounds = Bounds();
    if (shards > 1) {
      bounds.max_bytes = 2 * bounds.max_bytes / shards;  // shares are uneven
      bounds.max_read_bytes /= shards;
      bounds.may_exceed = false;
    }
    pending_ = shards;
    // A follower refuses the first shard at once, and the others are not read in vain.
    for (std::size_t i = 0; i < shards && reply_; ++i) Scan(i, bounds, merge_.end());
  }

 private:
  std::size_t ReadBytesLeft() const {
    const std::size_t limit =
        request_.count_only ? kCountedBytesPerRequest : store::kMaxScanReadBytes;
    return limit - std::min(limit, merge_.read_bytes());
  }

  store::PageBounds Bounds() const {
    const std::size_t shards = request_.shards.size();
    const bool counts = request_.count_only;
    // A request for less than a whole page is one of several that the caller merges.
    const bool is_merged = !counts && (shards > 1 || request_.max_bytes < kMaxScanBytes);
    return {.prefix = request_.prefix,
            .max_rows = counts ? kCountedRowsPerRequest / shards : request_.max_rows_per_shard,
            .max_bytes = request_.max_bytes,
            .max_read_bytes = ReadBytesLeft(),
            .keys_only = request_.keys_only,
            .reverse = request_.reverse,
            .with_sum = request_.extras->with_sum,
            .is_merged = is_merged};
  }

  // `cut` belongs to this object, and may come closer.
  void Scan(std::size_t index, store::PageBounds bounds, const std::string& cut) {
    const ShardPosition& position = request_.shards[index];
    const ShardAtDepth shard{position.shard, request_.DepthAt(index)};
    const auto self = shared_from_this();
    const ScanOrder order{request_.reverse};
    bounds.start = order.reverse ? request_.start : order.Later(request_.start, position.start);
    ShardScan scan{
        .bounds = bounds, .count_only = request_.count_only, .consistency = request_.consistency};
    scan.end = {self, order.reverse ? &order.Later(request_.end, position.start) : &request_.end};
    scan.page = std::make_shared<ShardPage>();
    scan.owner = self;
    const std::vector<StampedRead>& confirm = request_.extras->stamps->confirm;
    if (!confirm.empty()) scan.confirm = &confirm[index];
    RpcReply done = [self, index, page = scan.page](RpcResponse response) {
      self->OnPage(index, std::move(response), *page);
    };
    WorkerEnv& worker = home_.WorkerOf(position.shard);
    if (&worker == &home_) {
      scan.cut = {self, &cut};
      return service_.ScanShard(shard, snapshot_, std::move(scan), std::move(done));
    }
    scan.cut = std::make_shared<const std::string>(cut);
    RpcReply post = [home = &home_.executor(), done = std::move(done)](RpcResponse response) {
      home->Post([done, response = std::move(response)] { done(response); });
    };
    worker.executor().Post([&service = service_, shard, snapshot = snapshot_,
                            scan = std::move(scan), post = std::move(post)]() mutable {
      service.ScanShard(shard, snapshot, std::move(scan), std::move(post));
    });
  }

  void OnPage(std::size_t index, RpcResponse response, ShardPage& read) {
    if (!reply_) return;
    const bool served = response.code == Errc::kOk;
    if (index == 0 && !served) return std::exchange(reply_, nullptr)(std::move(response));
    if (!served) SOMETIMES(scan_shard_not_served);
    ShardPage page = served ? std::move(read) : ShardPage{};
    page.code = response.code;
    page.leader = response.leader;
    page.epoch = response.epoch;
    merge_.Add(index, std::move(page));
    if (index == 0) response_ = std::move(response);
    DECREE_CHECK(pending_ > 0);
    if (--pending_ == 0) RereadOrRespond();
  }

  void RereadOrRespond() {
    // One shard at least, so that those with small rows cannot starve one with large rows.
    const bool may_read = request_.shards.size() > 1 && (!reread_end_ || ReadBytesLeft() > 0);
    if (const auto index = may_read ? merge_.NextToReread() : std::nullopt) {
      SOMETIMES(scan_rereads_a_shard);
      pending_ = 1;
      reread_end_ = merge_.EndOfReread(*index);
      // Posted, as this runs inside a replica's reply.
      return home_.executor().Post([self = shared_from_this(), index = *index] {
        self->Scan(index, self->Bounds(), *self->reread_end_);
      });
    }
    response_.body = Encode(merge_.TakeResult(request_.extras->stamps->wanted));
    std::exchange(reply_, nullptr)(std::move(response_));
  }

  const ScanService& service_;
  const std::uint64_t snapshot_;  // 0: the present rows
  WorkerEnv& home_;
  const ScanShardsRequest request_;
  ScanMerge merge_;
  std::size_t pending_ = 0;
  std::optional<std::string> reread_end_;  // of the latest shard that was read again
  RpcResponse response_;                   // of the first shard
  RpcReply reply_;                         // null once it has run
};

void ScanService::ScanShard(ShardAtDepth shard, std::uint64_t snapshot, ShardScan&& scan,
                            RpcReply&& reply) const {
  if (snapshot != 0) {
    ViewReader& views = views_(shard.id);
    auto view = views.Find(snapshot, shard.id, reply);
    if (view) views.Execute(std::move(view), scan, std::move(reply));
  } else if (const auto reads = reads_.FindFor(shard, reply)) {
    reads->Scan(std::move(scan), std::move(reply));
  }
}

void ScanService::Handle(const RpcRequest& request, RpcReply reply) const {
  Result<ScanShardsRequest> scan = ParseScanShards(request);
  if (scan) {
    return std::make_shared<NodeScan>(*this, *std::move(scan), request.view->snapshot,
                                      std::move(reply))
        ->Start();
  }
  RpcResponse refusal;
  refusal.code = scan.error().code();
  refusal.detail = scan.error().detail();
  reply(std::move(refusal));
}

}  // namespace decree::node
