#include "bench/cluster/load/load_loop.h"

#include <gtest/gtest.h>

#include <mutex>

namespace decree::cli {
namespace {

// A loop whose requests are answered when the test says so.
class LoadLoopTest : public ::testing::Test {
 protected:
  void Await(std::size_t requests) {
    for (std::size_t now = begun_; now < requests; now = begun_) begun_.wait(now);
  }
  void Answer() {
    ++answered_;
    loop_.Answered();
  }
  // Answers everything while the loop stops.
  void Stop() {
    std::atomic<bool> stopped{false};
    std::thread stopping([&] {
      loop_.Stop();
      stopped = true;
    });
    while (!stopped) {
      if (answered_ < begun_) Answer();
      std::this_thread::yield();
    }
    stopping.join();
  }

  std::mutex mutex_;
  std::vector<std::uint64_t> numbers_;
  std::vector<LoadLoop::Clock::time_point> due_;
  std::atomic<std::size_t> begun_{0};
  std::size_t answered_ = 0;
  LoadLoop loop_{[this](std::uint64_t number, LoadLoop::Clock::time_point due) {
    const std::lock_guard lock(mutex_);
    numbers_.push_back(number);
    due_.push_back(due);
    ++begun_;
    begun_.notify_all();
  }};
};

TEST_F(LoadLoopTest, AnAnswerBeginsTheNextRequestOfAClosedLoop) {
  loop_.StartClosed(3);
  EXPECT_EQ(numbers_, (std::vector<std::uint64_t>{0, 1, 2}));
  Answer();
  EXPECT_EQ(numbers_, (std::vector<std::uint64_t>{0, 1, 2, 3}));
  Stop();
  EXPECT_EQ(answered_, begun_.load()) << "it stops when all are answered";
  loop_.StartClosed(1);
  EXPECT_EQ(numbers_.back() + 1, numbers_.size()) << "numbers go on";
  Stop();
}

TEST_F(LoadLoopTest, AnOpenLoopWaitsForNoAnswerAndKeepsItsBeat) {
  loop_.StartOpen(1000);
  Await(20);
  Stop();
  EXPECT_EQ(answered_, begun_.load());
  for (std::size_t i = 1; i < due_.size(); ++i) {
    EXPECT_EQ(due_[i] - due_[i - 1], std::chrono::milliseconds(1));
  }
}

}  // namespace
}  // namespace decree::cli
