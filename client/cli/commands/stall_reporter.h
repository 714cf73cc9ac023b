// Explains why a command that waits for the placement manager makes no progress.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "client/cli/output.h"
#include "decree/client.h"

namespace decree::cli {

class StallReporter {
 public:
  // With a `node` ID, it reports only what keeps replicas and leaders on that node.
  explicit StallReporter(const Client& db, std::string node = {})
      : db_(db), node_(std::move(node)) {}

  // Call after each poll, with a figure that changes as the work advances. Returns the lines to
  // print, if it has not changed for ten seconds and the reasons are new.
  std::string Observe(double progress);

 private:
  using Clock = std::chrono::steady_clock;

  json::value Ask(const char* method, const std::string& target) const;  // null after a failure
  std::string Explain();  // empty if data is being copied

  const Client& db_;
  const std::string node_;
  double progress_ = 0;
  double copied_bytes_ = 0;
  Clock::time_point since_ = Clock::now();
  std::string reported_;
};

}  // namespace decree::cli
