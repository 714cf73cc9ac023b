// What MultiWrite does with its keys, apart from sending and waiting (many_run.h).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/src/many_run.h"
#include "decree/client.h"

namespace decree::detail {

// Writes of one shard without a condition go as a batch: it cannot fail for some of them alone. The
// others go one by one. A write waits for the one of the same key before it.
class MultiWriteJob : public ManyJob {
 public:
  using Done = std::function<void(std::vector<Result<Version>>)>;
  MultiWriteJob(std::vector<KeyWrite> writes, RetryPolicy retry, Done done);

  std::vector<KeyGroup> Split(const ShardRanges& ranges) override;
  Operation Ask(const KeyGroup& group) override;
  std::vector<KeyGroup> Take(const KeyGroup& group, OperationResult result) override;
  void Answer() override { done_(std::move(results_)); }

 private:
  struct Write {
    BatchOp op;
    std::string idempotency_key;
    std::size_t next = 0;  // of the same key; 0: there is none
    bool Alone() const;
  };
  Status Prepare(KeyWrite&& from, Write* write) const;
  Operation AskAlone(Write& write) const;

  std::vector<KeyWrite> asked_;  // until they are split
  const RetryPolicy retry_;
  const Done done_;
  std::vector<Write> writes_;
  std::vector<Result<Version>> results_;
};

}  // namespace decree::detail
