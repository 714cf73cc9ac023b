// Keeps requests going. Closed: so many are under way, and each answer begins the next one. Open:
// they begin at a rate, whatever comes back, so that latency can count from the moment a request
// was due and a stall shows in full.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <thread>

namespace decree::cli {

class LoadLoop {
 public:
  using Clock = std::chrono::steady_clock;
  // Begins request `number`, which was due then. Its answer calls Answered, later, on any thread.
  using Send = std::function<void(std::uint64_t number, Clock::time_point due)>;

  explicit LoadLoop(Send send) : send_(std::move(send)) {}
  ~LoadLoop() { Stop(); }

  // One of them, and then Stop before another.
  void StartClosed(std::size_t in_flight);
  void StartOpen(double rate);  // a second
  void Answered();
  void Stop();  // waits for what is under way, and for what was due by now

 private:
  void RunOpen(double rate, Clock::time_point first);
  void Begin(Clock::time_point due);

  const Send send_;
  std::atomic<bool> closed_{false};
  std::atomic<Clock::time_point> end_{Clock::time_point::min()};  // of an open loop
  std::atomic<std::uint64_t> next_{0};
  std::atomic<std::uint64_t> under_way_{0};
  std::thread thread_;
};

}  // namespace decree::cli
