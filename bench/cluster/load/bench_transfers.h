// The load of `decree bench txn`: clients that each keep one transfer in flight.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "bench/cluster/load/bank.h"
#include "bench/cluster/load/bench_requests.h"
#include "client/bulk/window.h"

namespace decree::cli {

class TransferLoad {
 public:
  using Clock = std::chrono::steady_clock;

  TransferLoad(Client& db, const Bank& bank) : db_(db), bank_(bank) {}

  // Measures from `from` to `to`. Stop must follow; it waits for what is in flight.
  void Start(std::size_t clients, Clock::time_point from, Clock::time_point to);
  RequestFigures Stop();
  // After Stop: the fewest transfers that one client completed in the measured time.
  std::uint64_t least_served() const;
  const std::vector<std::string>& complaints() const { return complaints_; }

 private:
  void Send(std::size_t client);
  void Count(std::size_t client, Clock::time_point sent, const Status& outcome);

  Client& db_;
  const Bank& bank_;
  std::unique_ptr<bulk::Window> running_;
  std::mutex mutex_;
  Random random_;
  bool stopping_ = false;
  Clock::time_point from_;
  Clock::time_point to_;
  RequestFigures figures_;
  std::vector<std::uint64_t> served_;  // by client
  std::vector<std::string> complaints_;
};

}  // namespace decree::cli
