// The `paired` part of a report: ratios between windows that the machine's drift affects alike.
#pragma once

#include <string>
#include <vector>

#include "bench/cluster/rebalance/recording.h"

namespace decree::cli {

// What is known at the boundary between two windows. The last mark only ends a window.
struct WindowMark {
  std::string kind;  // of the window that begins here
  double at_s = 0;
  double node_cpu_s = 0;  // of all nodes, since they started
};

struct PairedWindow {
  std::string kind;
  double from_s = 0;
  double seconds = 0;
  double ops = 0;
  double p99_ms = 0;
  double bytes_moved = 0;
  double node_cpu_s = 0;
};

std::vector<PairedWindow> WindowsOf(const Recording& run, const std::vector<WindowMark>& marks);

// The kinds `calm` and `moves` alternate, with `calm` at both ends and at least two of `moves`.
report::Paired ComparePairedMoves(const std::vector<PairedWindow>& windows);
// The windows of two clusters at the same times, with at least two each of `add_node` and `after`.
report::Paired ComparePairedJoin(const std::vector<PairedWindow>& growing,
                                 const std::vector<PairedWindow>& control);

// The result in one sentence.
std::string PairedHeadline(const report::Paired& paired, const report::RebalanceSettings& settings);

}  // namespace decree::cli
