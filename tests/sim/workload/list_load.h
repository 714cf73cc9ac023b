// List-append transactions, with plain gets, scans and conditional puts on the same keys. An append
// is a read, then a put of the longer list on condition that the key is unchanged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/linearizability/list_append.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

class ListLoad {
 public:
  ListLoad(TransactionClient& client, std::size_t lists);

  void StartAny();
  void StartSnapshot();
  // Takes the values of all keys after the load has ended, and checks the history.
  void JudgeFinal(const std::vector<std::string>& values);

  const std::vector<std::string>& keys() const { return keys_; }  // all that were ever used
  std::uint64_t judged() const { return judged_; }                // committed transactions

 private:
  using Rows = std::map<std::string, ReadResult>;

  std::string NewKey();
  std::size_t Begin(const char* kind);
  void Commit(std::size_t index, const Rows& rows);
  void Read(const std::vector<std::string>& keys, const std::function<void(const Rows&)>& then);
  void Append(const Rows& rows);

  TransactionClient& client_;
  std::vector<std::string> keys_;
  std::vector<std::string> active_;
  std::vector<linearizability::ListTransaction> history_;
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
