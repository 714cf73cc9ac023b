// A scan or count of all shards. KeyScan decides what to request, and this class sends the
// requests. Those of a scan share its deadline, and each one of a count has the whole timeout.
// A page that takes long is shortened (PageTime).
#pragma once

#include <memory>
#include <optional>

#include "kv/routing/composite_operation.h"
#include "kv/routing/key_scan.h"

namespace decree {

class RangeScan final : public CompositeOperation {
 public:
  // All scans of a runner share `per_shard_until`. Until then they ask each shard separately,
  // because one of them has met a node of release 0.1.0.
  RangeScan(OperationRunner& runner, const Operation& scan, Instant& per_shard_until);

 private:
  void Begin() override;
  void OnEnd(OperationResult& result) override;
  const ShardRanges& ranges() const;
  void Continue();
  bool TimesEachRequest() const { return count_only_ || range_->page_time == PageTime::kUnlimited; }
  KeyScan::Haste HasteNow() const;
  std::optional<std::uint64_t> RouteOf(ShardId shard) const;
  ShardRequestPtr MakeRequest(const ScanShardsRequest& request) const;
  void OnPages(const ScanShardsRequest& request, bool per_shard, OperationResult&& result);
  void NoteServers(const ScanShardsRequest& request, const OperationResult& result);

  const std::shared_ptr<const KeyRange> range_;
  const std::shared_ptr<const ReadSnapshotId> snapshot_;  // may be null
  const bool count_only_;
  const Instant began_;
  const Duration timeout_;
  const RetryPolicy retry_;
  Instant& per_shard_until_;
  std::unique_ptr<KeyScan> keys_;  // null until it has begun
  bool per_shard_ = false;         // uses Method::kScan
  bool refused_ = false;           // because a node refused Method::kScanShards
  OperationResult served_;         // the shards and the node that have responded
};

}  // namespace decree
