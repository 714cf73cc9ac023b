// Transactions that scan a prefix, and insert a key of the next generation if the range is
// unchanged. Each inserts a key of its own, so only the range check can make two of them conflict.
// Two keys of one generation therefore prove a phantom.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "kv/routing/key_scan.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

class PhantomLoad {
 public:
  explicit PhantomLoad(TransactionClient& client) : client_(client) {}

  void Start(bool tagged);
  std::uint64_t judged() const { return judged_; }  // commits

 private:
  void Commit(const KeyRange& range, ScanResult page);
  void NoteKey(const std::string& prefix, const std::string& key);

  TransactionClient& client_;
  std::map<std::string, std::map<std::uint64_t, std::string>> keys_;  // by prefix and generation
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
