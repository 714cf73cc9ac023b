// The report of `decree bench move`.
#pragma once

#include "bench/cluster/results/report.h"

namespace decree::cli::report {

// Seconds from the intent of a move to each later stage, and those of a copy of its files.
struct TimedMove {
  std::uint64_t bytes = 0;
  std::optional<double> switch_pause_ms;
  double catch_up_s = 0;
  double verify_s = 0;
  double seal_s = 0;
  double done_s = 0;
  double copy_s = 0;
  double copy_bytes = 0;
};
BOOST_DESCRIBE_STRUCT(TimedMove, (),
                      (bytes, switch_pause_ms, catch_up_s, verify_s, seal_s, done_s, copy_s,
                       copy_bytes))

// The medians up to one stage.
struct MoveSpeed {
  double seconds = 0;
  double mib_per_s = 0;
  double of_copy = 0;
};
BOOST_DESCRIBE_STRUCT(MoveSpeed, (), (seconds, mib_per_s, of_copy))

struct MoveSettings {
  std::uint64_t mib = 0;
  std::uint64_t value_bytes = 0;
  std::uint32_t moves = 0;
};
BOOST_DESCRIBE_STRUCT(MoveSettings, (), (mib, value_bytes, moves))

struct Move : Header {
  MoveSettings settings;
  std::vector<TimedMove> moves;
  double copy_mib_per_s = 0;
  MoveSpeed up_to_catch_up;
  MoveSpeed up_to_verify;
  MoveSpeed verified;
  MoveSpeed done;
  std::vector<Target> targets;
};
BOOST_DESCRIBE_STRUCT(Move, (Header),
                      (settings, moves, copy_mib_per_s, up_to_catch_up, up_to_verify, verified,
                       done, targets))

}  // namespace decree::cli::report
