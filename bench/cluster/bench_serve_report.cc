// What `decree bench put|get|ycsb|txn` measured, as JSON and as a table.
#include "bench/cluster/bench_serve.h"
#include "bench/cluster/results/bench_figures.h"
#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

double PerSecond(const ServedRun& run) {
  return Share(static_cast<double>(run.requests.completed), run.seconds);
}

Histogram AllKinds(const RequestFigures& requests) {
  Histogram all;
  for (const Histogram& kind : requests.latency) all.Merge(kind);
  return all;
}

// "1234.5", or "-" where nothing was measured.
std::string Figure(const json::value& one, const char* name, const char* of, int digits) {
  const json::value& spread = At(one, name);
  return spread.is_null() ? "-" : Digits(spread.at(of), digits);
}

// Each run of transfers follows a run of puts with as many in flight.
void CompareWithPuts(const ServedRun& transfers, const ServedRun& puts, json::object& told) {
  const auto p50 = [](const ServedRun& run) { return Ms(AllKinds(run.requests).Percentile(50)); };
  told["least_served"] = transfers.least_served;
  told["rate_to_puts"] = Share(PerSecond(transfers), PerSecond(puts));
  told["p50_to_puts"] = Share(p50(transfers), p50(puts));
}

Table TransferTable(const json::object& report) {
  Table table{{"WORKLOAD", "IN FLIGHT", "OPS/S", "MIN", "MAX", "P50 MS", "P99 MS", "FAILED",
               "LEAST SERVED", "RATE/PUT", "P50/PUT"},
              {}};
  for (const json::value& one : report.at("results").as_array()) {
    table.rows.push_back(
        {Field(one, "workload"), Field(one, "in_flight"), Figure(one, "ops_per_s", "median", 0),
         Figure(one, "ops_per_s", "least", 0), Figure(one, "ops_per_s", "most", 0),
         Figure(one, "p50_ms", "median", 2), Figure(one, "p99_ms", "median", 2),
         Figure(one, "failed", "most", 0), Figure(one, "least_served", "least", 0),
         Figure(one, "rate_to_puts", "median", 2), Figure(one, "p50_to_puts", "median", 2)});
  }
  return table;
}

}  // namespace

json::object ServeBench::RunJson(const ServedRun& run) const {
  const RequestFigures& requests = run.requests;
  const auto completed = static_cast<double>(requests.completed);
  json::object told{{"seconds", run.seconds},
                    {"ops", requests.completed},
                    {"ops_per_s", PerSecond(run)},
                    {"failed", requests.failed},
                    {"unknown", requests.unknown},
                    {"retries", run.retries},
                    {"redirects", run.redirects},
                    {"all", LatencyJson(AllKinds(requests))},
                    {"load_cpu_us_per_op", Share(run.load_cpu_us, completed)}};
  for (std::size_t kind = 0; kind < kRequestKinds; ++kind) {
    const Histogram& latency = requests.latency[kind];
    if (latency.count() > 0) {
      told[NameOf(static_cast<RequestKind>(kind))] = LatencyJson(latency);
    }
  }
  if (!cluster_) return told;
  told["server_cpu_us_per_op"] = Share(run.server_cpu_us, completed);
  if (requests.put_bytes > 0 && run.disk_bytes > 0) {
    told["disk_bytes_per_byte_put"] =
        Share(static_cast<double>(run.disk_bytes), static_cast<double>(requests.put_bytes));
  }
  return told;
}

json::object ServeBench::CaseJson(std::size_t index) const {
  const ServedCase& one = cases_[index];
  json::array runs;
  for (std::size_t i = 0; i < one.runs.size(); ++i) {
    json::object run = RunJson(one.runs[i]);
    if (one.mix == nullptr) CompareWithPuts(one.runs[i], cases_[index - 1].runs[i], run);
    runs.push_back(std::move(run));
  }
  json::object told{{"workload", one.name()}};
  if (one.in_flight > 0) told["in_flight"] = one.in_flight;
  if (one.in_flight == 0) told["rate"] = args_.rate;
  const auto spread = [&](const char* name, auto get) {
    std::vector<double> figures;
    for (const json::value& run : runs) {
      if (const json::value& figure = get(run); !figure.is_null()) {
        figures.push_back(figure.to_number<double>());
      }
    }
    if (!figures.empty()) told[name] = SpreadJson(std::move(figures));
  };
  for (const char* name :
       {"ops_per_s", "failed", "server_cpu_us_per_op", "load_cpu_us_per_op",
        "disk_bytes_per_byte_put", "least_served", "rate_to_puts", "p50_to_puts"}) {
    spread(name, [name](const json::value& run) -> const json::value& { return At(run, name); });
  }
  for (const char* name : {"p50_ms", "p99_ms", "p999_ms"}) {
    spread(name, [name](const json::value& run) -> const json::value& {
      return At(At(run, "all"), name);
    });
  }
  told["runs"] = std::move(runs);
  return told;
}

json::object ServeBench::Report() const {
  json::array cases;
  for (std::size_t i = 0; i < cases_.size(); ++i) cases.push_back(CaseJson(i));
  json::object report{{"benchmark", args_.name},
                      {"version", DECREE_VERSION},
                      {"machine", MachineJson(sync_us_)},
                      {"cluster", json::object{{"started_for_it", args_.start_cluster},
                                               {"nodes", nodes_},
                                               {"shards", shards_}}},
                      {"daemon", daemon_},
                      {"settings", json::object{{"keys", args_.keys},
                                                {"value_bytes", args_.value_bytes},
                                                {"seconds", args_.seconds},
                                                {"warm_up", args_.warm_up},
                                                {"runs", args_.runs}}},
                      {"results", std::move(cases)}};
  if (bank_) {
    report["bank"] = json::object{
        {"accounts", args_.accounts}, {"total", bank_total_}, {"expected_total", bank_->total()}};
  }
  return report;
}

Table ServedTable(const json::object& report) {
  if (report.contains("bank")) return TransferTable(report);
  Table table{{"WORKLOAD", "IN FLIGHT", "OPS/S", "MIN", "MAX", "P50 MS", "P99 MS", "P99.9 MS",
               "FAILED", "SERVER US/OP", "CLIENT US/OP", "WRITE AMP"},
              {}};
  for (const json::value& one : report.at("results").as_array()) {
    table.rows.push_back({Field(one, "workload"), Field(one, "in_flight"),
                          Figure(one, "ops_per_s", "median", 0),
                          Figure(one, "ops_per_s", "least", 0), Figure(one, "ops_per_s", "most", 0),
                          Figure(one, "p50_ms", "median", 2), Figure(one, "p99_ms", "median", 2),
                          Figure(one, "p999_ms", "median", 2), Figure(one, "failed", "most", 0),
                          Figure(one, "server_cpu_us_per_op", "median", 1),
                          Figure(one, "load_cpu_us_per_op", "median", 1),
                          Figure(one, "disk_bytes_per_byte_put", "median", 1)});
  }
  return table;
}

}  // namespace decree::cli
