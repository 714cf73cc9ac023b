// Explains why a command that waits for the placement manager makes no progress.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "client/cli/output.h"
#include "decree/client.h"

namespace decree::cli {

class StallReporter {
 public:
  // With a `node` ID, it reports only what keeps replicas and leaders on that node.
  explicit StallReporter(const Client& db, std::optional<std::uint32_t> node = {})
      : db_(db), node_(node) {}

  // Call after each poll, with a figure that changes as the work advances. Returns the lines to
  // print, if it has not changed for ten seconds and the reasons are new.
  std::string Observe(double progress);

 private:
  using Clock = std::chrono::steady_clock;

  std::string Explain();  // empty if data is being copied

  const Client& db_;
  const std::optional<std::uint32_t> node_;
  double progress_ = 0;
  std::uint64_t copied_bytes_ = 0;
  Clock::time_point since_ = Clock::now();
  std::string reported_;
};

}  // namespace decree::cli
