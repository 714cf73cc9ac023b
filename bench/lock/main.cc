// decree-bench-lock URI SECONDS WORKERS TIMEOUT_MS
//
// Workers take turns with one lock, for 10 ms of work each. They wait with Lock::Acquire and that
// timeout, or poll with TryAcquire if it is 0. Prints the turns and the longest call in ms.
#include <algorithm>
#include <atomic>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "decree/lock.h"

namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr milliseconds kWork{10};
constexpr milliseconds kPollInterval{20};

Clock::duration TakeTurns(const decree::Client& db, Clock::time_point end, milliseconds timeout,
                          std::atomic<int>& turns) {
  const bool polls = timeout.count() == 0;
  Clock::duration longest{};
  for (auto began = Clock::now(); began < end; began = Clock::now()) {
    const auto lock =
        polls ? decree::Lock::TryAcquire(db, "lock") : decree::Lock::Acquire(db, "lock", timeout);
    longest = std::max(longest, Clock::now() - began);
    if (lock && Clock::now() < end) ++turns;
    if (lock || polls) std::this_thread::sleep_for(lock ? kWork : kPollInterval);
  }
  return longest;
}

void Run(const std::vector<std::string>& arguments) {
  const decree::Client db = decree::Client::Connect(arguments.at(1)).value();
  const auto end = Clock::now() + std::chrono::seconds(std::stoi(arguments.at(2)));
  std::vector<Clock::duration> longest(std::max(1UL, std::stoul(arguments.at(3))));
  const milliseconds timeout(std::stoi(arguments.at(4)));
  std::atomic<int> turns = 0;
  std::vector<std::jthread> workers;
  workers.reserve(longest.size());
  for (Clock::duration& own : longest) {
    workers.emplace_back([&] { own = TakeTurns(db, end, timeout, turns); });
  }
  workers.clear();
  std::cout << turns << ' ' << std::ranges::max(longest) / milliseconds(1) << '\n';
}

}  // namespace

int main(int argc, char** argv) {
  try {
    Run({argv, argv + argc});
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "usage: decree-bench-lock URI SECONDS WORKERS TIMEOUT_MS: " << error.what()
              << '\n';
    return 2;
  }
}
