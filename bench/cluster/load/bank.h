// Accounts whose total no transfer changes, for `decree bench txn` and the demo.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "bench/cluster/load/load.h"

namespace decree::cli {

class Bank {
 public:
  Bank(const std::string& prefix, std::uint64_t accounts, std::uint32_t shards);

  bool spans_shards() const { return spans_shards_; }
  std::int64_t total() const;
  Status Open(const Client& db) const;  // gives every account its first balance
  // Each is two adds, on random accounts of different shards if the bank spans shards.
  RequestSource Transfers(const Client& db) const;
  // Atomic if the accounts fit one batch. Otherwise no transfer may run meanwhile.
  Result<std::int64_t> ReadTotal(const Client& db) const;

 private:
  struct Account {
    std::string key;
    std::uint32_t shard = 0;
  };
  std::vector<Account> accounts_;
  bool spans_shards_ = false;
};

}  // namespace decree::cli
