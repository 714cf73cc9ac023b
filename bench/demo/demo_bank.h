// Transfers between the accounts of a bank beside the demo's load, and audits that read all
// accounts in one transaction. Every audit must find the same total.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "bench/cluster/load/bank.h"

namespace decree::cli {

struct BankFigures {
  std::uint64_t transfers = 0;
  std::uint64_t audits = 0;
  std::uint64_t failed = 0;  // transfers and audits
  std::uint64_t wrong = 0;   // audits
  std::int64_t total = 0;    // as the last audit found it
  std::vector<std::string> complaints;
};

class DemoBank {
 public:
  static constexpr std::uint64_t kAccounts = 20;

  DemoBank(const Client& db, std::uint32_t shards)
      : db_(db), bank_("demo/account/", kAccounts, shards) {}
  ~DemoBank() { Stop(); }

  Status Start();
  void Stop();  // ends with an audit
  BankFigures figures() const;

 private:
  void Transfer(Random& random);
  void Audit();
  void Fail(const std::string& what, const Error& error);

  const Client& db_;
  const Bank bank_;
  std::atomic<bool> stopping_{false};
  mutable std::mutex mutex_;
  BankFigures figures_;
  std::vector<std::thread> threads_;
};

}  // namespace decree::cli
