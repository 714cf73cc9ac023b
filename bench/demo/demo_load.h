// The load beside the demo: reads and writes through the C++ client and over HTTP, bank transfers,
// and audits that read all accounts in one transaction. Every result is checked.
#pragma once

#include <deque>

#include "bench/cluster/load/bank.h"
#include "bench/cluster/load/dataset.h"
#include "bench/cluster/load/http_pool.h"
#include "client/cli/bulk/rows.h"
#include "client/cli/output.h"

namespace decree::cli {

class DemoLoad {
 public:
  static constexpr std::uint64_t kKeys = 2000;  // that it writes

  // `records` are in the store already; they are read, never written.
  DemoLoad(const Client& db, const std::vector<Record>& records, std::uint32_t shards,
           const std::vector<std::string>& http);

  Status Start(double native_rate, double http_rate);
  void Enter(const std::string& phase);
  void UseHttp(const std::vector<std::string>& addresses) { http_.SetAddresses(addresses); }
  std::string StatusLine() const;
  void Stop();

  // After Stop.
  Status ReadBack();
  std::uint64_t violations() const { return data_.history().violations(); }
  // Returns the problems.
  std::vector<std::string> Print(std::ostream& out);

 private:
  RequestSource NativeRequests();
  Status Audit();

  const Client& db_;
  const std::vector<Record>& records_;
  const Bank bank_;
  Dataset data_;
  HttpPool http_;
  std::atomic<std::int64_t> total_{0};  // as the last audit found it
  std::uint64_t wrong_audits_ = 0;
  std::deque<Load> loads_;
};

}  // namespace decree::cli
