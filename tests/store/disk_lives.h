// The real disk over the simulated file system, from one start to the next.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "tests/sim/storage/rocks_disk.h"

namespace decree::sim {

// One life of a disk after the other. Tasks wait until they are let run, in their order.
class Lives {
 public:
  explicit Lives(std::uint64_t seed) : fs_(std::make_shared<SimFs>(seed)) {}

  Status Open() {
    RocksDiskOptions options;
    options.path = "/machine/disk";
    options.fs = fs_;
    options.log_goal_bytes = std::uint64_t{256} << 10;
    options.later = [this](Task task) { tasks_.push_back(std::move(task)); };
    options.rocks_later = options.later;
    options.now_ns = [this] { return ++now_; };
    auto opened = OpenRocksDisk(std::move(options));
    if (!opened) return opened.error();
    disk_ = *std::move(opened);
    return {};
  }
  void LosePower() {
    const auto survivor = fs_->AfterPowerLoss();
    Close();
    fs_ = survivor;
  }
  void EndCleanly() {
    Close();
    fs_ = fs_->AfterProcessEnd();
  }
  void RunTasks(std::size_t at_most = 10'000) {
    for (; at_most > 0 && !tasks_.empty(); --at_most) {
      const Task task = std::move(tasks_.front());
      tasks_.pop_front();
      task();
    }
  }
  store::Disk& disk() { return *disk_; }
  SimFs& fs() { return *fs_; }
  std::map<ReplicaKey, std::unique_ptr<store::Engine>>& engines() { return engines_; }

 private:
  void Close() {
    tasks_.clear();
    engines_.clear();
    disk_.reset();
    tasks_.clear();
  }

  std::int64_t now_ = 0;
  std::shared_ptr<SimFs> fs_;
  std::deque<Task> tasks_;
  std::unique_ptr<store::Disk> disk_;
  std::map<ReplicaKey, std::unique_ptr<store::Engine>> engines_;
};

}  // namespace decree::sim
