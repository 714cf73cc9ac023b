#include "bench/cluster/load/load_loop.h"

namespace decree::cli {
namespace {

constexpr std::uint64_t kMostUnderWay = 8192;

}  // namespace

void LoadLoop::StartClosed(std::size_t in_flight) {
  closed_ = true;
  for (std::size_t i = 0; i < in_flight; ++i) Begin(Clock::now());
}

void LoadLoop::StartOpen(double rate) {
  end_ = Clock::time_point::max();
  // Due from this moment on, however late the thread begins.
  thread_ = std::thread([this, rate, first = Clock::now()] { RunOpen(rate, first); });
}

void LoadLoop::RunOpen(double rate, Clock::time_point first) {
  const auto gap =
      std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(1 / rate));
  for (auto due = first; due < end_.load(); due += gap) {
    std::this_thread::sleep_until(due);
    for (std::uint64_t now = under_way_; now >= kMostUnderWay; now = under_way_) {
      under_way_.wait(now);
    }
    Begin(due);
  }
}

void LoadLoop::Begin(Clock::time_point due) {
  ++under_way_;
  send_(next_++, due);
}

// The next one begins before this one has left: Stop sees none under way only when that is true.
void LoadLoop::Answered() {
  if (closed_) Begin(Clock::now());
  --under_way_;
  under_way_.notify_all();
}

void LoadLoop::Stop() {
  closed_ = false;
  end_ = Clock::now();
  if (thread_.joinable()) thread_.join();
  for (std::uint64_t left = under_way_; left != 0; left = under_way_) under_way_.wait(left);
}

}  // namespace decree::cli
