// Carries out the requests of a workload through the C++ client and measures them. Values are of
// random bytes, so that no compression makes them smaller than they are.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "bench/cluster/load/bench_workload.h"
#include "bench/cluster/load/load_loop.h"
#include "decree/client.h"
#include "kv/base/histogram.h"

namespace decree::cli {

// Of the requests of one span of time.
struct RequestFigures {
  std::uint64_t completed = 0;  // with success in that time, whenever they were due
  std::uint64_t put_bytes = 0;  // of their keys and values
  // By kind, of those that were due in that time. Those that failed count with the time they took.
  std::array<Histogram, kRequestKinds> latency;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;  // of the failed: the outcome is not known
};

class RequestLoad {
 public:
  using Clock = LoadLoop::Clock;

  RequestLoad(Client& db, BenchRecords& records, std::size_t value_bytes);

  Status Fill();  // writes every record once
  // Requests begin at once; those from `from` to `to` count. Rate 0: so many in flight.
  void Start(Workload& workload, std::size_t in_flight, double rate, Clock::time_point from,
             Clock::time_point to);
  RequestFigures Stop();  // waits for what is under way
  std::vector<std::string> complaints() const;

 private:
  void Send(std::uint64_t number, Clock::time_point due);
  void Put(const WorkloadRequest& request, std::uint64_t number, std::function<void(Status)> done);
  void Count(const WorkloadRequest& request, Clock::time_point due, const Status& outcome);
  std::string_view ValueOf(std::uint64_t number) const;

  Client& db_;
  BenchRecords& records_;
  const std::size_t value_bytes_;
  const std::string noise_;  // values are cut from it
  Workload* workload_ = nullptr;
  Clock::time_point from_;
  Clock::time_point to_;
  mutable std::mutex mutex_;
  RequestFigures figures_;
  std::vector<std::string> complaints_;
  LoadLoop loop_;  // last: its requests use everything above
};

}  // namespace decree::cli
