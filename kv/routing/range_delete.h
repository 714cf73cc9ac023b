// A delete of a range: it scans a page of keys, deletes them with bulk batches of one shard each,
// and repeats. Those are ordinary operations, so locks, watches, tokens and full disks treat them
// like any others. Each has the whole timeout. The scan only moves forward, so writers behind it
// cannot prolong it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "kv/routing/composite_operation.h"
#include "kv/routing/key_scan.h"

namespace decree {

class RangeDelete final : public CompositeOperation {
 public:
  RangeDelete(OperationRunner& runner, const Operation& deletion);

 private:
  void Begin() override { Continue(); }
  void OnEnd(OperationResult& result) override;
  void Continue();
  void OnPage(OperationResult&& page);
  void OnBatch(const OperationResult& result);

  const Duration timeout_;
  const RetryPolicy retry_;
  KeyRange range_;                             // what is not scanned yet
  bool scanned_ = false;                       // nothing is left of it
  std::vector<std::vector<BatchOp>> waiting_;  // the batches of the last page that are not sent yet
  std::size_t batches_under_way_ = 0;
  std::uint64_t deleted_ = 0;
  bool unknown_ = false;          // a batch ended with kOutcomeUnknown
  std::optional<Error> failure_;  // the first one; nothing more is sent
  OperationResult last_page_;     // without its rows
};

}  // namespace decree
