// decree bench put|get|ycsb|txn: what a cluster serves while nothing else happens to it. Any
// running cluster, or one of real processes that is started for it; only of these is it known what
// processor time and disk an operation costs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bench/cluster/load/bench_client.h"
#include "bench/cluster/load/bench_requests.h"
#include "bench/cluster/load/bench_transfers.h"
#include "bench/demo/demo_cluster.h"
#include "client/cli/context.h"

namespace decree::cli {

struct ServeBenchArgs {
  std::string name;                    // of the command
  std::vector<std::string> workloads;  // FindMix knows them
  bool start_cluster = true;           // no endpoints were named
  std::string decreed;                 // empty: beside this program
  std::string json;                    // a file for the report; empty: none
  std::string html;                    // the same as a page
  std::vector<std::size_t> in_flight{1, 64, 1000};
  double rate = 0;  // operations a second, whatever comes back; 0: as many as come back
  std::uint64_t keys = 50'000;
  std::uint64_t accounts = 0;  // not 0: transfers are measured after each case
  std::size_t value_bytes = 256;
  std::uint32_t nodes = 3;
  std::uint32_t shards = 64;
  double seconds = 5;
  double warm_up = 1;
  std::uint32_t runs = 1;
};

struct ServedRun {
  double seconds = 0;
  RequestFigures requests;
  double server_cpu_us = 0;
  double load_cpu_us = 0;
  std::uint64_t disk_bytes = 0;  // that the servers' disk took; 0: not known
  std::uint64_t retries = 0;
  std::uint64_t redirects = 0;
  std::uint64_t least_served = 0;  // transfers of the client that completed the fewest
};

// One workload with so many requests in flight, over all runs.
struct ServedCase {
  const Mix* mix = nullptr;   // null: transfers, compared with the case before
  std::size_t in_flight = 0;  // 0: at a rate
  std::vector<ServedRun> runs;

  std::string name() const { return mix != nullptr ? std::string(mix->name) : "transfer"; }
};

class ServeBench {
 public:
  ServeBench(Context& context, ServeBenchArgs args) : context_(context), args_(std::move(args)) {}
  int Run();

 private:
  Status Measure();
  Status StartCluster();
  Status Connect();
  Status NoteCluster();
  Status OpenBank();
  Status AuditBank();
  std::vector<std::string> Complaints() const;
  Status MeasureCase(ServedCase& one, std::uint32_t run);
  std::vector<pid_t> Servers() const;
  void Say(const std::string& text);

  // bench_serve_report.cc
  json::object Report() const;
  json::object CaseJson(std::size_t index) const;
  json::object RunJson(const ServedRun& run) const;

  Context& context_;
  const ServeBenchArgs args_;
  std::optional<DemoCluster> cluster_;
  std::shared_ptr<RequestCounts> counts_ = std::make_shared<RequestCounts>();
  std::optional<Client> db_;
  std::optional<BenchRecords> records_;
  std::unique_ptr<RequestLoad> load_;
  std::unique_ptr<Bank> bank_;
  std::unique_ptr<TransferLoad> transfers_;
  std::int64_t bank_total_ = 0;  // as read at the end
  std::vector<ServedCase> cases_;
  double sync_us_ = 0;
  std::uint64_t nodes_ = 0;  // of the cluster as it is
  std::uint64_t shards_ = 0;
  json::object daemon_;
};

Table ServedTable(const json::object& report);

}  // namespace decree::cli
