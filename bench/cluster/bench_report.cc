// What `decree bench rebalance` measured, as JSON and as tables.
#include <algorithm>
#include <numeric>
#include <ostream>

#include "bench/cluster/bench_rebalance.h"
#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/bench_timeline.h"
#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

constexpr double kMib = 1 << 20;
constexpr const char* kMoving[] = {"moves", "add_node", "drain", "after"};

json::object PhaseJson(const BenchPhase& phase) {
  Histogram all = phase.reads;
  all.Merge(phase.writes);
  json::array gaps;
  for (const std::int64_t gap : phase.gaps_ns) gaps.push_back(Ms(gap));
  const auto longest = std::max_element(phase.gaps_ns.begin(), phase.gaps_ns.end());
  return {{"phase", phase.name},
          {"seconds", phase.seconds},
          {"ops", phase.completed},
          {"ops_per_s", Share(static_cast<double>(phase.completed), phase.seconds)},
          {"failed", phase.failed},
          {"unknown", phase.unknown},
          {"retries", phase.retries},
          {"redirects", phase.redirects},
          {"longest_gap_ms", Ms(*longest)},
          {"longest_gap_shard", longest - phase.gaps_ns.begin()},
          {"longest_gaps_ms", std::move(gaps)},
          {"all", LatencyJson(all)},
          {"reads", LatencyJson(phase.reads)},
          {"writes", LatencyJson(phase.writes)}};
}

// The first phase is the filling, which is not measured.
json::array PhasesJson(const RunFigures& run) {
  json::array phases;
  for (std::size_t i = 1; i < run.phases.size(); ++i) phases.push_back(PhaseJson(run.phases[i]));
  return phases;
}

json::object MovesJson(const MoveFigures& moves) {
  const auto waited = std::upper_bound(moves.pauses_ms.begin(), moves.pauses_ms.end(), 0.0);
  const std::vector<double> waits(waited, moves.pauses_ms.end());
  return {{"done", moves.done},
          {"rolled_back", moves.rolled_back},
          {"bytes", moves.bytes},
          {"bytes_wasted", moves.bytes_wasted},
          {"seconds", moves.seconds},
          {"bytes_per_s", Share(moves.bytes, moves.seconds)},
          {"move_median_s", Median(moves.moves_s)},
          {"switch_pauses", moves.pauses_ms.size()},
          {"switch_pauses_waited", waits.size()},
          {"switch_pause_median_ms", Median(moves.pauses_ms)},
          {"switch_pause_waited_median_ms", Median(waits)},
          {"switch_pause_max_ms", moves.pauses_ms.empty() ? 0 : moves.pauses_ms.back()}};
}

const json::object* PhaseNamed(const json::array& phases, std::string_view name) {
  for (const json::value& phase : phases) {
    if (phase.at("phase").as_string() == name) return &phase.as_object();
  }
  return nullptr;
}

// A phase against another one. Empty: one of them was not measured.
json::object RatiosJson(const json::object* phase, const json::object* base) {
  if (phase == nullptr || base == nullptr || base->at("ops").to_number<double>() == 0) return {};
  const auto ratio = [&](auto get) { return Share(get(*phase), get(*base)); };
  return {{"throughput",
           ratio([](const json::object& of) { return of.at("ops_per_s").to_number<double>(); })},
          {"p50", ratio([](const json::object& of) {
             return of.at("all").at("p50_ms").to_number<double>();
           })},
          {"p99", ratio([](const json::object& of) {
             return of.at("all").at("p99_ms").to_number<double>();
           })}};
}

json::object FillingJson(const Filling& filling, const MoveFigures& moves) {
  json::array spreads(filling.spreads.begin(), filling.spreads.end());
  const auto fewest =
      std::accumulate(filling.fewest.begin(), filling.fewest.end(), std::uint64_t{0});
  const double bytes = moves.bytes + moves.bytes_wasted;
  json::object told{{"replicas", std::move(spreads)},
                    {"moves", moves.done},
                    {"fewest_moves", fewest},
                    {"bytes", bytes},
                    {"least_bytes", filling.least_bytes}};
  if (!filling.spreads.empty()) told["furthest_from_mean"] = filling.furthest;
  if (filling.least_bytes > 0) told["bytes_of_least"] = bytes / filling.least_bytes;
  return told;
}

json::object DigestsJson(const RunFigures& run, std::uint32_t shards) {
  const auto one = [](const DigestFigures& figures) {
    return json::object{{"equal", figures.equal},
                        {"digests", json::array(figures.digests.begin(), figures.digests.end())}};
  };
  const auto unequal = [shards](const DigestFigures& figures) {  // splits add shards
    return std::max<std::size_t>(shards, figures.digests.size()) - figures.equal;
  };
  return {{"shards", std::max<std::size_t>(shards, run.after.digests.size())},
          {"unequal", std::max(unequal(run.before), unequal(run.after))},
          {"before", one(run.before)},
          {"after", one(run.after)}};
}

// What both runs tell alike.
json::object RunJson(const RunFigures& run, std::uint32_t shards) {
  return {{"most_ops_per_s", run.most},
          {"offered_ops_per_s", run.rate},
          {"nodes_joined_s", json::array(run.joins_s.begin(), run.joins_s.end())},
          {"cluster_settings", run.settings},
          {"phases", PhasesJson(run)},
          {"began_ms", run.began_ms},
          {"each_second", SecondsJson(run.seconds)},
          {"moved", run.moved},
          {"disks", run.disks},
          {"history", json::object{{"operations", run.judged},
                                   {"violations", run.violations},
                                   {"writes_of_unknown_fate", run.unresolved},
                                   {"linearizable", run.violations == 0}}},
          {"digests", DigestsJson(run, shards)},
          {"complaints", json::array(run.complaints.begin(), run.complaints.end())},
          {"problems", json::array(run.problems.begin(), run.problems.end())}};
}

void AddRatios(json::object& report, const std::string& name, const json::array& bases,
               const char* base) {
  json::object ratios;
  for (const char* phase : kMoving) {
    const json::object* other = PhaseNamed(bases, base != nullptr ? base : phase);
    ratios[phase] = RatiosJson(PhaseNamed(report.at("phases").as_array(), phase), other);
  }
  report[name] = std::move(ratios);
}

// "0.99", or "-" where there is nothing to compare with.
std::string Ratio(const json::object& report, const char* base, const std::string& phase,
                  const char* figure) {
  const json::value* ratios = report.if_contains(base);
  const json::value ratio = ratios == nullptr ? json::value() : At(At(*ratios, phase), figure);
  return ratio.is_null() ? "-" : Digits(ratio);
}

Table PhaseTable(const json::object& report) {
  Table table{
      {"PHASE", "SECONDS", "OPS/S", "FAILED", "RETRIES", "REDIRECTS", "P50 MS", "P99 MS",
       "P99.9 MS", "GAP MS", "SHARD", "OPS/BEFORE", "P99/BEFORE", "OPS/CONTROL", "P99/CONTROL"},
      {}};
  for (const json::value& phase : report.at("phases").as_array()) {
    const json::value& all = phase.at("all");
    const std::string name = Field(phase, "phase");
    table.rows.push_back({name, Digits(phase.at("seconds"), 1), Digits(phase.at("ops_per_s"), 0),
                          Field(phase, "failed"), Field(phase, "retries"),
                          Field(phase, "redirects"), Digits(all.at("p50_ms")),
                          Digits(all.at("p99_ms")), Digits(all.at("p999_ms")),
                          Digits(phase.at("longest_gap_ms"), 0), Field(phase, "longest_gap_shard"),
                          Ratio(report, "ratios_to_baseline", name, "throughput"),
                          Ratio(report, "ratios_to_baseline", name, "p99"),
                          Ratio(report, "ratios_to_control", name, "throughput"),
                          Ratio(report, "ratios_to_control", name, "p99")});
  }
  return table;
}

Table MoveTable(const json::object& report) {
  Table table{{"MOVES", "DONE", "ROLLED BACK", "MIB", "SECONDS", "MEDIAN S", "CUTOVERS", "WAITED",
               "PAUSE MS", "WAITED MS", "MAX MS"},
              {}};
  for (const char* name : {"moves", "add_node", "drain"}) {
    const json::value& one = report.at(name);
    table.rows.push_back({name, Field(one, "done"), Field(one, "rolled_back"),
                          Digits(one.at("bytes").to_number<double>() / kMib, 1),
                          Digits(one.at("seconds"), 1), Digits(one.at("move_median_s")),
                          Field(one, "switch_pauses"), Field(one, "switch_pauses_waited"),
                          Digits(one.at("switch_pause_median_ms"), 0),
                          Digits(one.at("switch_pause_waited_median_ms"), 0),
                          Digits(one.at("switch_pause_max_ms"), 0)});
  }
  return table;
}

}  // namespace

json::object RebalanceBench::Report() const {
  json::object report{{"benchmark", "rebalance"},
                      {"version", DECREE_VERSION},
                      {"machine", MachineJson(figures_.sync_us)},
                      {"settings", json::object{{"nodes", args_.nodes},
                                                {"running", args_.running.has_value()},
                                                {"grow", args_.grow},
                                                {"shards", args_.shards},
                                                {"keys", args_.keys},
                                                {"value_bytes", args_.value_bytes},
                                                {"in_flight", args_.in_flight},
                                                {"share", args_.share},
                                                {"rate", args_.rate},
                                                {"moves", args_.moves},
                                                {"phase_seconds", args_.phase_seconds},
                                                {"control", args_.control}}},
                      {"daemon", figures_.daemon},
                      {"moves", MovesJson(figures_.moves)},
                      {"add_node", MovesJson(figures_.add)},
                      {"drain", MovesJson(figures_.drain)},
                      {"filling", FillingJson(figures_.filling, figures_.add)}};
  for (auto& [name, value] : RunJson(figures_, args_.shards)) report[name] = std::move(value);
  AddRatios(report, "ratios_to_baseline", report.at("phases").as_array(), "baseline");
  if (!control_) return report;
  json::object control = RunJson(*control_, args_.shards);
  AddRatios(report, "ratios_to_control", control.at("phases").as_array(), nullptr);
  AddRatios(control, "ratios_to_baseline", control.at("phases").as_array(), "baseline");
  report["control_run"] = std::move(control);
  return report;
}

void RebalanceBench::Print(const json::object& report) const {
  context_.Show(json::value(report), PhaseTable(report));
  if (control_) {
    context_.out << "\ncontrol run (no moves):\n";
    context_.Show(json::value(report), PhaseTable(report.at("control_run").as_object()));
  }
  context_.out << '\n';
  context_.Show(json::value(report), MoveTable(report));
  context_.out << "WAITED: cutovers that paused writes for 1 ms or more. PAUSE MS: median pause.\n"
                  "WAITED MS: median pause of the WAITED cutovers. MAX MS: longest pause.\n\n";
  for (const std::string& spread : figures_.filling.spreads) {
    context_.out << "replicas per node after adding a node: " << spread << '\n';
  }
  const json::value& filling = report.at("filling");
  context_.out << figures_.add.done << " moves (" << FormatBytes(Number(filling, "bytes"))
               << ") filled the new nodes; minimum: " << Field(filling, "fewest_moves")
               << " moves (" << FormatBytes(Number(filling, "least_bytes"))
               << ")\nhistory: " << figures_.judged << " operations, "
               << (figures_.violations == 0 ? "linearizable" : "NOT LINEARIZABLE") << "; "
               << figures_.unresolved << " writes with unknown outcome\ndigests: "
               << std::max<std::size_t>(args_.shards, figures_.after.digests.size())
               << " shards; replicas equal in " << figures_.before.equal << " before and "
               << figures_.after.equal << " after" << std::endl;
}

}  // namespace decree::cli
