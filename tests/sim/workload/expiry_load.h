// One client that puts, touches and reads a few keys in batches. Their TTLs are about as long as a
// transaction takes, so that some fall due while they are locked (T9).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/checkers/ttl_judge.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

class ExpiryLoad {
 public:
  explicit ExpiryLoad(TransactionClient& client) : client_(client), judge_(client.world()) {}

  void StartAny();  // unless it is busy
  std::uint64_t judged() const { return judge_.judged(); }

 private:
  void SendBatch(unsigned remaining);
  Operation AsPlain(const BatchOp& op);
  ShardId ShardOfKey(const std::string& key);
  void Judge(const Operation& batch, const OperationResult& result);

  TransactionClient& client_;
  TtlJudge judge_;
  bool busy_ = false;
  std::uint64_t generation_ = 0;  // of its keys
  std::map<std::string, std::string> values_;
};

}  // namespace decree::sim
