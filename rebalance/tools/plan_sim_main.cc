// decree-plan-sim: what the planner makes of a described cluster (plan_sim.h), without any node.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <cstdio>
#include <fstream>
#include <iostream>
#include <string>

#include "kv/text/whole_text.h"
#include "rebalance/placement/display_text.h"
#include "rebalance/tools/generated_cluster.h"
#include "rebalance/tools/plan_script.h"

namespace decree::rebalance {
namespace {

namespace json = boost::json;

constexpr char kHelp[] = R"(Simulate the rebalancing planner on a cluster description.

The description is JSON, read from FILE or standard input:
  {"replicas": 3, "spread": true,
   "nodes":  [{"zone": "a", "disks": [1000000000000], "count": 3}],
   "shards": [{"bytes": 1000000, "ops_per_s": 10, "count": 64}],
   "events": [{"add_node": {"zone": "b", "disks": [1000000000000]}},
              {"drain": 2}, {"undrain": 2}, {"kill": 3}, {"return": 3}, {"replicas": 5},
              {"add_disk": {"node": 1, "bytes": 1000000000000}},
              {"fail_disk": {"node": 1, "disk": 0}}, {"zone": {"node": 2, "zone": "c"}},
              {"resize": {"shard": 0, "bytes": 5000000, "ops_per_s": 50}}]}
Each disk is given as its capacity in bytes. "count" repeats an entry. Nodes are numbered from 1
and shards from 0, in the order listed. All shards start on node 1; with "spread" they start fully
replicated and evenly distributed. At the start and after each event, the simulator applies the
planned moves until the plan is empty.

With --generate, it instead runs the monitor, the planner and the scheduler on random clusters with
growth, faults and noisy reports. Each must settle, pass an independent check, and then move no data
for a day.

Exit status: 0 on success, 1 if the planner did not converge or an event was refused, 2 for invalid
input.)";

json::object Summary(const std::string& step, const SettleReport& report, const PlanSim& sim) {
  json::array disks;
  for (const PlanSim::DiskCopies& disk : sim.Disks()) {
    disks.push_back({{"node", disk.node.value}, {"copies", disk.copies}, {"bytes", disk.bytes}});
  }
  json::array moves;
  for (const PlannedMove& move : report.moves) {
    moves.push_back({{"shard", ToString(move.start.shard)},
                     {"from", move.from.value},
                     {"to", move.start.to ? json::value(move.start.to.value) : json::value()},
                     {"bytes", move.bytes},
                     {"reason", move.start.reason},
                     {"reason_text", DisplayText(move.start.reason)}});
  }
  json::array rejected;
  for (const RejectedMove& no : report.rejected) {
    rejected.push_back({{"shard", ToString(no.shard)},
                        {"rule", no.rule},
                        {"reason", no.reason},
                        {"reason_text", DisplayText(no.reason)}});
  }
  json::array transfers;
  for (const PlannedTransfer& transfer : report.transfers) {
    transfers.push_back({{"shard", ToString(transfer.shard)},
                         {"from", transfer.from.value},
                         {"to", transfer.to.value},
                         {"reason", transfer.reason},
                         {"reason_text", DisplayText(transfer.reason)}});
  }
  json::array leads;
  for (const auto& [node, led] : sim.Leads()) {
    leads.push_back({{"node", node.value}, {"shards", led.shards}, {"ops_per_s", led.ops_per_s}});
  }
  return {{"step", step},
          {"settled", report.settled},
          {"rounds", report.rounds},
          {"transfers", std::move(transfers)},
          {"bytes_moved", report.bytes_moved},
          {"bytes_least", report.bytes_least},
          {"spread_before", report.spread_before},
          {"spread_after", report.spread_after},
          {"moves", std::move(moves)},
          {"rejected", std::move(rejected)},
          {"disks", std::move(disks)},
          {"leads", std::move(leads)}};
}

void Print(const std::string& step, const SettleReport& report, bool each) {
  if (each) {
    for (const PlannedMove& move : report.moves) {
      std::printf("  move shard %s from %s to %s, %llu bytes: %s\n",
                  ToString(move.start.shard).c_str(), ToString(move.from).c_str(),
                  ToString(move.start.to).c_str(), static_cast<unsigned long long>(move.bytes),
                  DisplayText(move.start.reason).c_str());
    }
    for (const PlannedTransfer& transfer : report.transfers) {
      std::printf("  transfer leader of shard %s from %s to %s: %s\n",
                  ToString(transfer.shard).c_str(), ToString(transfer.from).c_str(),
                  ToString(transfer.to).c_str(), DisplayText(transfer.reason).c_str());
    }
    for (const RejectedMove& no : report.rejected) {
      std::printf("  skip shard %s: %s (%s)\n", ToString(no.shard).c_str(),
                  DisplayText(no.reason).c_str(), no.rule.c_str());
    }
  }
  const double times = report.bytes_least == 0 ? 1
                                               : static_cast<double>(report.bytes_moved) /
                                                     static_cast<double>(report.bytes_least);
  std::printf(
      "%-16s %s  moves %zu  transfers %zu  bytes %llu (%.2f x minimum)  spread %.3f -> %.3f\n",
      step.c_str(), report.settled ? "converged" : "NOT CONVERGED", report.moves.size(),
      report.transfers.size(), static_cast<unsigned long long>(report.bytes_moved), times,
      report.spread_before, report.spread_after);
}

int Bad(const Error& error) {
  std::fprintf(stderr, "error: %s\n", error.detail().c_str());
  return 2;
}

class Program {
 public:
  Program(bool as_json, bool each) : as_json_(as_json), each_(each) {}

  int Run(const PlanScript& script) {
    Result<PlanSim> sim = Begin(script);
    if (!sim) return Bad(sim.error());
    Settle("start", *sim);
    for (const PlanEvent& event : script.events) {
      if (const Status happened = event.happen(*sim); happened) {
        Settle(event.name, *sim);
      } else {
        std::fprintf(stderr, "%s: %s\n", event.name.c_str(),
                     DisplayText(happened.error().ToString()).c_str());
        good_ = false;
      }
    }
    if (as_json_) std::cout << json::serialize(steps_) << "\n";
    return good_ ? 0 : 1;
  }

 private:
  void Settle(const std::string& step, PlanSim& sim) {
    const SettleReport report = sim.Settle();
    good_ = good_ && report.settled;
    if (as_json_) {
      steps_.push_back(Summary(step, report, sim));
    } else {
      Print(step, report, each_);
    }
  }
  const bool as_json_;
  const bool each_;
  bool good_ = true;
  json::array steps_;
};

Result<std::string> ReadAll(const std::string& path) {
  constexpr std::size_t kMaxScriptBytes = std::size_t{256} << 20;
  const bool piped = path.empty() || path == "-";
  std::ifstream file;
  if (!piped) file.open(path, std::ios::binary);
  if (!file) return Error(Errc::kNotFound, "cannot read " + path);
  text::StreamSource source(piped ? std::cin : file);
  Result<std::string> script = text::ReadBytes(source, kMaxScriptBytes);
  if (script) return script;
  const std::string name = piped ? "standard input" : path;
  return Error(script.error().code(), name + ": " + script.error().detail());
}

int Generate(std::uint64_t first, std::uint64_t count, Duration interval, bool each) {
  std::size_t failed = 0, moves = 0, splits = 0, transfers = 0, searched = 0, optimal = 0;
  double bytes = 0;
  for (std::uint64_t seed = first; seed - first < count; ++seed) {
    const TrialResult trial = RunGeneratedCluster(seed, interval);
    for (const DecreeRecord& decree : trial.decrees) {
      if (!each || (decree.move && decree.kind != "move_intent")) continue;
      std::cout << "  " << decree.time_ms / 1000 << " s " << decree.kind
                << (decree.shard ? " shard " + ToString(*decree.shard) : "") << ": "
                << DisplayText(decree.reason) << "\n";
    }
    if (trial.fault) std::cout << "seed " << seed << ": " << *trial.fault << std::endl;
    failed += trial.fault.has_value();
    moves += trial.counts.moves - trial.counts.splits;
    splits += trial.counts.splits;
    bytes += trial.counts.bytes;
    transfers += trial.transfers_at_rest;
    searched += trial.optimal.has_value();
    optimal += trial.optimal.value_or(false);
  }
  std::cout << count << " clusters, " << failed << " failed; " << moves << " moves, " << splits
            << " splits, " << transfers << " leader transfers at rest; " << optimal << " of "
            << searched << " tiny ones have as few high disks as an exhaustive search; "
            << static_cast<std::uint64_t>(bytes / 0x1p30) << " GiB moved\n";
  return failed == 0 ? 0 : 1;
}

int Main(int argc, char** argv) {
  CLI::App app(kHelp, "decree-plan-sim");
  std::string file;
  bool as_json = false;
  bool each = false;
  app.add_option("FILE", file, "Cluster description. Reads standard input if omitted or -.");
  app.add_flag("--json", as_json, "Print all statistics, moves and disks as JSON.");
  app.add_flag("--moves", each, "Print each planned and rejected move with its reason.");
  std::uint32_t clusters = 0, seed = 1, interval_s = 300;
  CLI::Option* generate = app.add_option("--generate", clusters, "Number of random clusters.");
  generate->check(CLI::Range(1, 100'000'000))->excludes("FILE")->excludes("--json");
  app.add_option("--seed", seed, "Seed of the first cluster. Default: 1.")->needs(generate);
  app.add_option("--interval", interval_s, "Seconds between plans during the day. Default: 300.")
      ->check(CLI::Range(1, 3600))
      ->needs(generate);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  if (clusters > 0) return Generate(seed, clusters, std::chrono::seconds(interval_s), each);
  const Result<std::string> text = ReadAll(file);
  if (!text) return Bad(text.error());
  const Result<PlanScript> script = ReadPlanScript(*text);
  if (!script) return Bad(script.error());
  return Program(as_json, each).Run(*script);
}

}  // namespace
}  // namespace decree::rebalance

int main(int argc, char** argv) { return decree::rebalance::Main(argc, argv); }
