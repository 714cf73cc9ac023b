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
  RangeScan(OperationRunner& runner, const Operation& scan);

 private:
  void Begin() override;
  void OnEnd(OperationResult& result) override;
  const ShardRanges& ranges() const;
  void Continue();
  bool TimesEachRequest() const;
  KeyScan::Haste HasteNow() const;
  std::optional<std::uint64_t> RouteOf(ShardId shard) const;
  ShardRequestPtr MakeRequest(const ScanShardsRequest& request) const;
  void OnPages(const ScanShardsRequest& request, OperationResult&& result);
  void NoteParts(const ScanShardsRequest& request, const ScanShardsResult& result);
  void NoteServers(const ScanShardsRequest& request, const OperationResult& result);

  const std::shared_ptr<const KeyRange> range_;
  const std::shared_ptr<const ReadSnapshotId> snapshot_;  // may be null
  const bool count_only_;
  const bool with_parts_;
  const Instant began_;
  const Duration timeout_;
  const RetryPolicy retry_;
  std::unique_ptr<KeyScan> keys_;  // null until it has begun
  std::vector<ReadPart> parts_;
  OperationResult served_;  // the shards and the node that have responded
};

}  // namespace decree
