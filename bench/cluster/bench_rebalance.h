// decree bench rebalance: what a cluster of real processes serves while its shards move, against
// the same cluster before (the baseline phase) and against a control run in which the same happens
// but nothing moves. The report, and whether it reaches what the project set out to.
//
// The control run is made unless it is declined (`--no-control`), though it doubles the time: the
// phases that add a node and drain one differ from the baseline by more than their moves (a process
// more on the machine), so without it their ratios say little.
#pragma once

#include <optional>

#include "bench/cluster/bench_run.h"
#include "client/cli/context.h"

namespace decree::cli {

class RebalanceBench {
 public:
  RebalanceBench(Context& context, BenchArgs args) : context_(context), args_(std::move(args)) {}
  int Run();

 private:
  Status FindCluster();
  void Measure();
  void Say(const std::string& text);
  int Tell();

  // bench_report.cc
  json::object Report() const;
  void Print(const json::object& report) const;

  Context& context_;
  BenchArgs args_;
  RunFigures figures_;
  std::optional<RunFigures> control_;
};

}  // namespace decree::cli
