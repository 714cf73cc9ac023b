#include "bench/cluster/bench_rebalance.h"

#include <iostream>

#include "bench/cluster/results/bench_save.h"
#include "bench/cluster/results/bench_targets.h"
#include "client/cli/interrupt.h"

namespace decree::cli {

int RebalanceBench::Run() {
  const InterruptGuard guard;
  if (const Status found = FindCluster(); !found) return context_.Fail(found.error());
  Measure();
  return Interrupted() ? kExitInterrupted : Tell();
}

void RebalanceBench::Say(const std::string& text) {
  if (!context_.json_wanted()) context_.out << text << std::endl;
}

Status RebalanceBench::FindCluster() {
  if (!args_.running) return {};
  auto options = context_.ConnectOptions();
  if (!options) return options.error();
  auto db = Client::Connect(*options);
  if (!db) return db.error();
  const auto cluster = GetJson(*db, "/v1/admin/cluster");
  if (!cluster) return cluster.error();
  args_.running = std::move(*options);
  args_.grow = 0;
  args_.nodes = static_cast<std::uint32_t>(Number(*cluster, "nodes_up"));
  const auto roots = db->ShardCount();  // the load groups its keys by these
  if (!roots) return roots.error();
  args_.shards = *roots;
  Say("using a running cluster: " + std::to_string(args_.nodes) + " nodes, " +
      std::to_string(args_.shards) + " shards");
  return {};
}

// The control run comes second: it lasts as long as the moves of the first took.
void RebalanceBench::Measure() {
  const auto say = [this](const std::string& text) { Say(text); };
  figures_ = BenchRun(args_, nullptr, say).Run();
  if (!args_.control || !figures_.problems.empty() || Interrupted()) return;
  Say("control run: the same load without moves");
  control_ = BenchRun(args_, &figures_, say).Run();
}

int RebalanceBench::Tell() {
  json::object report = Report();
  const std::vector<Target> targets = RebalanceTargets(report);
  report["targets"] = TargetsJson(targets);
  if (context_.json_wanted()) {
    context_.out << json::serialize(report) << std::endl;
  } else if (!figures_.phases.empty()) {  // else the cluster never came up
    Print(report);
    context_.out << '\n';
    context_.Show(json::value(report), TargetsTable(targets, context_.format()));
  }
  if (const Status saved = SaveReport(report, args_.json, args_.html); !saved) {
    return context_.Fail(saved.error());
  }
  std::vector<std::string> problems = figures_.problems;
  if (control_) {
    for (const auto& problem : control_->problems) problems.push_back("control run: " + problem);
  }
  for (const std::string& problem : problems) context_.err << "PROBLEM: " << problem << '\n';
  const bool missed = args_.judge && !AllMet(targets);
  if (missed) context_.err << "PROBLEM: a target was missed\n";
  return problems.empty() && !missed ? kExitOk : kExitError;
}

}  // namespace decree::cli
