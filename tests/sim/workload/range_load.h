// One client that owns a range of keys, some of them as long as a key can be. It writes them, pages
// through them in both directions, counts them and deletes parts, one request after another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/checkers/range_judge.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

class RangeLoad {
 public:
  explicit RangeLoad(TransactionClient& client) : client_(client), judge_(client.world()) {}

  void Step();  // starts a request, unless one is under way
  const RangeJudge& judge() const { return judge_; }

 private:
  void TakeNewKeys();
  KeyRange DrawRange();
  void PutSome();
  void ScanOn(const KeyRange& range, std::vector<ScanRow> earlier);
  void Send(const Operation& operation, const TransactionClient::Done& done);

  TransactionClient& client_;
  RangeJudge judge_;
  std::string prefix_;
  std::vector<std::string> keys_;
  std::size_t under_way_ = 0;
};

}  // namespace decree::sim
