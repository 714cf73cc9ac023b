// Makes a page, a count or a get of several keys show one instant
// (docs/internals/consistent-reads.md).
//
// It reads the shards, and then asks each to confirm that its part has not changed. If that keeps
// failing, it reads a snapshot. A read that took one response needs neither.
#pragma once

#include <memory>
#include <vector>

#include "kv/routing/composite_operation.h"
#include "kv/routing/key_scan.h"

namespace decree {

class ConsistentRead final : public CompositeOperation {
 public:
  // Whether the operation, a page, count or get of many keys, has to be run by this class.
  static bool IsNeeded(const Operation& read);

  ConsistentRead(OperationRunner& runner, Operation&& read);

 private:
  void Begin() override { Read(); }
  void OnEnd(OperationResult& /*result*/) override { ReleaseSnapshot(); }
  void Start(Operation part, OperationCallback done);
  bool TimesEachRequest() const;
  Duration PartTimeout() const;
  void Read();
  void OnRead(OperationResult&& result);
  KeyRange CoveredRange() const;
  std::vector<ConfirmedShard> ShardsToConfirm() const;
  void OnConfirmed(OperationResult&& changes);
  void ReadAgain();
  void TakeSnapshot();
  void ReadSnapshot(OperationResult&& taken);
  void OnSnapshotRead(OperationResult&& result);
  void ReleaseSnapshot();

  Operation read_;
  const Instant began_;
  unsigned attempts_ = 0;
  unsigned lost_snapshots_ = 0;
  OperationResult unconfirmed_;
};

// Its result has a part for each shard that has answered in time, even if it is an error. A key
// with a version up to the part's stamp was written before the operation ended. It needs no leader.
Operation ShardVersionsOperation();

}  // namespace decree
