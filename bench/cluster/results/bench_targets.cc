#include "bench/cluster/results/bench_targets.h"

#include <algorithm>
#include <initializer_list>
#include <optional>

#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

enum class Bound { kAtLeast, kAtMost };

// A number deep in a report; none: it is not there, because that was not measured.
std::optional<double> Find(const json::object& report,
                           std::initializer_list<std::string_view> path) {
  const json::object* in = &report;
  const json::value* found = nullptr;
  for (const std::string_view name : path) {
    if (in == nullptr) return std::nullopt;
    found = in->if_contains(name);
    if (found == nullptr) return std::nullopt;
    in = found->if_object();
  }
  if (found == nullptr || !found->is_number()) return std::nullopt;
  return found->to_number<double>();
}

Target Compare(std::string name, std::string label, std::optional<double> reached, Bound bound,
               double limit) {
  Target target{std::move(name), (bound == Bound::kAtLeast ? ">= " : "<= ") + Digits(limit), {}};
  target.label = std::move(label);
  if (!reached) return target;
  target.reached = *reached;
  target.met = bound == Bound::kAtLeast ? *reached >= limit : *reached <= limit;
  return target;
}

double FailedRequests(const json::object& report) {
  double failed = 0;
  for (const json::value& phase : report.at("phases").as_array()) failed += Number(phase, "failed");
  return failed;
}

// Where nodes join first, the phase before moves had fewer nodes: only the control run compares.
std::string_view BaseOfMoves(const json::object& report) {
  for (const json::value& phase : report.at("phases").as_array()) {
    const std::string name = Field(phase, "phase");
    if (name == "moves") break;
    if (name == "add_node") return "ratios_to_control";
  }
  return "ratios_to_baseline";
}

}  // namespace

std::vector<Target> RebalanceTargets(const json::object& report) {
  const std::string_view base = BaseOfMoves(report);
  const std::string of = base == "ratios_to_control" ? ", of the control run" : ", of before";
  const std::string versus = base == "ratios_to_control" ? " / control run" : " / baseline";
  const auto waited = Find(report, {"moves", "switch_pauses_waited"});
  const auto done = Find(report, {"moves", "done"});
  auto pause = Find(report, {"moves", "switch_pause_median_ms"});
  if (waited && *waited > 0) pause = Find(report, {"moves", "switch_pause_waited_median_ms"});
  if (!done || *done == 0) pause.reset();
  std::vector<Target> targets{
      Compare("throughput while shards move" + of, "throughput during moves" + versus,
              Find(report, {base, "moves", "throughput"}), Bound::kAtLeast, 0.97),
      Compare("p99 while shards move" + of, "p99 during moves" + versus,
              Find(report, {base, "moves", "p99"}), Bound::kAtMost, 1.3),
      Compare("failed requests, unknown outcomes too",
              "failed requests, including unknown outcomes", FailedRequests(report), Bound::kAtMost,
              0),
      Compare("median pause of a switch, ms", "median cutover pause, ms", pause, Bound::kAtMost,
              20)};
  if (Find(report, {"settings", "grow"}) != 0.0) {  // else no node was to be filled
    targets.push_back(Compare("replicas from the mean after filling",
                              "max deviation from mean replicas per node",
                              Find(report, {"filling", "furthest_from_mean"}), Bound::kAtMost, 1));
    targets.push_back(Compare("bytes moved to fill, of the least",
                              "bytes moved to new nodes / minimum",
                              Find(report, {"filling", "bytes_of_least"}), Bound::kAtMost, 1.1));
  }
  targets.push_back(Compare("operations that break the order", "linearizability violations",
                            Find(report, {"history", "violations"}), Bound::kAtMost, 0));
  targets.push_back(Compare("shards with unequal replicas", "shards whose replicas differ",
                            Find(report, {"digests", "unequal"}), Bound::kAtMost, 0));
  return targets;
}

std::vector<Target> MoveTargets(const json::object& report) {
  return {Compare("speed up to catch_up, of cp and sync", "speed until catch_up / cp and sync",
                  Find(report, {"up_to_catch_up", "of_copy"}), Bound::kAtLeast, 0.6),
          Compare("speed with verify, of cp and sync", "speed including verify / cp and sync",
                  Find(report, {"verified", "of_copy"}), Bound::kAtLeast, 0.3)};
}

json::array TargetsJson(const std::vector<Target>& targets) {
  json::array all;
  for (const Target& target : targets) {
    all.push_back({{"target", target.name},
                   {"target_text", target.label},
                   {"wanted", target.wanted},
                   {"reached", target.reached},
                   {"met", target.met}});
  }
  return all;
}

Table TargetsTable(const std::vector<Target>& targets, Format format) {
  Table table{{"METRIC", "TARGET", "MEASURED", "MET"}, {}};
  for (const Target& target : targets) {
    table.rows.push_back({format == Format::kTable ? target.label : target.name, target.wanted,
                          target.reached.is_null() ? "-" : Digits(target.reached),
                          target.met ? "yes" : "no"});
  }
  return table;
}

bool AllMet(const std::vector<Target>& targets) {
  return std::all_of(targets.begin(), targets.end(), [](const Target& one) { return one.met; });
}

}  // namespace decree::cli
