// Makes a move end although its shard is being written. The snapshot must arrive before the log
// that follows it outgrows its budget, and the target must then apply that log faster than it
// grows. A move that is losing first gets a larger background share. If that is not enough, a
// balancing move gives up, and any other move limits the shard's write rate.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "rebalance/move/move.h"

namespace decree::rebalance {

// It has no clock and sends nothing. One controller serves one move.
class CatchUpController {
 public:
  static constexpr Duration kWindow = 2s;  // over which rates are measured

  // A target that is slower than `min_write_limit` must not drag the shard down with it.
  explicit CatchUpController(std::uint64_t min_write_limit) : min_write_limit_(min_write_limit) {}

  // Call this after every poll. Without ReplicaStatus::log, it only notices repeated copies.
  void Observe(const MoveRecord& move, const MoveView& view, Instant now);

  bool boosted() const { return boosted_; }  // the copy needs the share of a repair
  std::uint64_t write_limit() const { return write_limit_; }  // in bytes per second; 0: none
  std::uint32_t copies() const { return copies_; }            // including the first
  // The target lacks fewer bytes of log than at any time since it first gained.
  bool gaining() const { return gaining_; }
  // How many slots a target may lag at its Seal. Large slots lower this.
  std::uint64_t max_gap() const { return max_gap_; }
  const std::string& failure() const { return failure_; }  // if set, cancel the move
  // Describes a repeated copy and slowed writers. Empty if there is neither.
  std::string Warning() const;

 private:
  struct Copy {
    std::uint64_t bytes = 0;
    bool installed = false;
  };
  struct Sample {
    Instant at;
    ReplicaId leader;
    Slot slot;
    std::uint64_t written = 0;
    ReplicaId target;
    bool copying = false;
    std::uint64_t received = 0;  // of the snapshot while copying, and otherwise of the log
  };
  // In bytes per second.
  struct Rates {
    double writes = 0;
    double target = 0;
    double seconds = 0;  // the window's length
  };

  static std::optional<Sample> SampleOf(const MoveView& view, Instant now);
  void CountCopies(ReplicaId id, const ReplicaStatus& target, Instant now);
  std::optional<Rates> EndWindow(const Sample& sample);
  void JudgeCopy(const MoveView& view, const Rates& rates);
  double AffordableRate(const LogStatus& log, const ReplicaStatus& target) const;
  std::string DescribeCopy() const;
  void JudgeReplay(const Rates& rates);
  void Adjust(const Rates& rates, double affordable, std::string cause);

  const std::uint64_t min_write_limit_;
  bool may_throttle_ = false;

  std::map<ReplicaId, Copy> targets_;
  std::uint32_t copies_ = 1;
  std::string repeat_cause_;

  std::optional<Sample> window_;  // its first sample
  bool caught_up_ = false;        // at some poll of this window
  Instant progress_at_;
  int losing_windows_ = 0;  // in a row
  bool gaining_ = false;
  std::optional<double> setback_bytes_;  // lost since it was nearest; none: it has never gained
  // As last seen; 0: never.
  double copy_rate_ = 0;
  std::uint64_t log_budget_ = 0;
  bool has_spare_budget_ = true;  // the retained log is a small part of it

  bool boosted_ = false;
  std::uint64_t write_limit_ = 0;
  std::string limit_cause_;
  std::uint64_t max_gap_ = kCatchUpGap;
  std::string failure_;
};

}  // namespace decree::rebalance
