#include "bench/cluster/results/tables.h"

#include <ostream>

#include "bench/cluster/results/bench_figures.h"
#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

// Scripts read the plain format by position, so it keeps its columns and their order.
constexpr bool kPlainOnly = true;

struct ReportColumn {
  const char* title;
  const char* pointer;  // into a row
  int digits = 0;
  bool plain_only = false;
};

Table TableOf(const json::array& rows, Format format, std::vector<ReportColumn> columns) {
  if (format != Format::kPlain) std::erase_if(columns, std::mem_fn(&ReportColumn::plain_only));
  Table table;
  for (const ReportColumn& column : columns) table.columns.emplace_back(column.title);
  for (const json::value& row : rows) {
    std::vector<std::string>& cells = table.rows.emplace_back();
    for (const ReportColumn& column : columns) {
      json::value cell = Lookup(row, column.pointer);
      if (cell.is_bool()) cell = cell.as_bool() ? "yes" : "no";
      if (cell.is_number()) cell = Digits(cell, column.digits);
      cells.emplace_back(cell.is_null() ? "-" : cell.as_string().c_str());
    }
  }
  return table;
}

// The members of a report that exist, as rows with a `name`.
json::array MembersOf(const json::value& report, const std::vector<const char*>& names) {
  json::array rows;
  for (const char* name : names) {
    if (At(report, name).is_object()) rows.emplace_back(report.at(name)).as_object()["name"] = name;
  }
  return rows;
}

void PrintServed(Context& context, const json::value& report) {
  std::vector<ReportColumn> columns{{"WORKLOAD", "/workload"},
                                    {"IN FLIGHT", "/in_flight"},
                                    {"OPS/S", "/ops_per_s/median"},
                                    {"MIN", "/ops_per_s/least"},
                                    {"MAX", "/ops_per_s/most"}};
  if (At(report, "benchmark") == "get --cache") {
    columns.insert(columns.end(), {{"P50 US", "/p50_us/median", 2},
                                   {"P99 US", "/p99_us/median", 2},
                                   {"HITS %", "/hit_percent/median", 1},
                                   {"X UNCACHED", "/rate_to_uncached/median"}});
  } else if (At(report, "bank").is_null()) {
    columns.insert(columns.end(), {{"P50 MS", "/p50_ms/median", 2},
                                   {"P99 MS", "/p99_ms/median", 2},
                                   {"P99.9 MS", "/p999_ms/median", 2},
                                   {"FAILED", "/failed/most"},
                                   {"SERVER US/OP", "/server_cpu_us_per_op/median", 1},
                                   {"CLIENT US/OP", "/load_cpu_us_per_op/median", 1},
                                   {"WRITE AMP", "/disk_bytes_per_byte_put/median", 1}});
  } else {
    columns.insert(columns.end(), {{"P50 MS", "/p50_ms/median", 2},
                                   {"P99 MS", "/p99_ms/median", 2},
                                   {"FAILED", "/failed/most"},
                                   {"LEAST SERVED", "/least_served/least"},
                                   {"RATE/PUT", "/rate_to_puts/median", 2},
                                   {"P50/PUT", "/p50_to_puts/median", 2}});
  }
  const Table table = TableOf(List(report, "results"), context.format(), columns);
  // Plain output has no heading, and scripts rely on that.
  if (context.format() == Format::kPlain)
    PrintTable(context.err, Format::kPlain, {{}, {table.columns}});
  context.Show(report, table);
}

void PrintMoveSpeeds(Context& context, const json::value& report) {
  const json::array stages =
      MembersOf(report, {"up_to_catch_up", "up_to_verify", "verified", "done"});
  context.Show(report, TableOf(stages, context.format(),
                               {{"STAGE", "/name"},
                                {"SECONDS", "/seconds", 2},
                                {"MIB/S", "/mib_per_s"},
                                {"X CP + SYNC", "/of_copy", 2}}));
  context.out << "medians of " << List(report, "moves").size() << " moves; cp + sync "
              << Digits(report.at("copy_mib_per_s"), 0) << " MiB/s\n";
}

Table PhaseTable(const json::array& phases, Format format) {
  return TableOf(phases, format,
                 {{"PHASE", "/phase"},
                  {"SECONDS", "/seconds", 1},
                  {"OPS/S", "/ops_per_s"},
                  {"FAILED", "/failed"},
                  {"RETRIES", "/retries", 0, kPlainOnly},
                  {"REDIRECTS", "/redirects", 0, kPlainOnly},
                  {"P50 MS", "/all/p50_ms", 2},
                  {"P99 MS", "/all/p99_ms", 2},
                  {"P99.9 MS", "/all/p999_ms", 2},
                  {"GAP MS", "/longest_gap_ms", 0, kPlainOnly},
                  {"SHARD", "/longest_gap_shard", 0, kPlainOnly},
                  {"OPS/BEFORE", "/ratios_to_baseline/throughput", 2, kPlainOnly},
                  {"P99/BEFORE", "/ratios_to_baseline/p99", 2, kPlainOnly},
                  {"OPS/CONTROL", "/ratios_to_control/throughput", 2, kPlainOnly},
                  {"P99/CONTROL", "/ratios_to_control/p99", 2, kPlainOnly}});
}

void PrintChecks(std::ostream& out, const json::value& report) {
  const auto count = [&](const char* pointer) { return Digits(Lookup(report, pointer), 0); };
  const json::value& filling = report.at("filling");
  for (const json::value& spread : List(filling, "replicas"))
    out << "replicas per node after adding a node: " << spread.as_string().c_str() << '\n';
  if (!List(filling, "replicas").empty()) {
    out << count("/filling/moves") << " moves (" << FormatBytes(Number(filling, "bytes"))
        << ") filled the new nodes; minimum: " << count("/filling/fewest_moves") << " moves ("
        << FormatBytes(Number(filling, "least_bytes")) << ")\n";
  }
  out << "history: " << count("/history/operations") << " operations, "
      << (Lookup(report, "/history/linearizable") == true ? "linearizable" : "NOT LINEARIZABLE")
      << "; " << count("/history/writes_of_unknown_fate") << " writes with unknown outcome\n";
  if (At(report, "digests").is_null()) return;
  out << "digests: " << count("/digests/shards") << " shards; replicas equal in "
      << count("/digests/before/equal") << " before and " << count("/digests/after/equal")
      << " after\n";
}

void PrintRebalance(Context& context, const json::value& report) {
  const Format format = context.format();
  const char* const list = format == Format::kPlain ? "phases" : "intervals";
  context.Show(report, PhaseTable(List(report, list), format));
  if (const json::value& control = At(report, "control_run"); !control.is_null()) {
    context.out << "\ncontrol run (no moves):\n";
    context.Show(report, PhaseTable(List(control, list), format));
  }
  context.out << '\n';
  const json::array moves = MembersOf(report, {"moves", "add_node", "drain", "split"});
  context.Show(report, TableOf(moves, format,
                               {{"PHASE", "/name"},
                                {"MOVES", "/done"},
                                {"ROLLED BACK", "/rolled_back"},
                                {"MIB", "/mib", 1},
                                {"SECONDS", "/seconds", 1},
                                {"", "/move_median_s", 2, kPlainOnly},
                                {"", "/switch_pauses", 0, kPlainOnly},
                                {"", "/switch_pauses_waited", 0, kPlainOnly},
                                {"", "/switch_pause_median_ms", 0, kPlainOnly},
                                {"MEDIAN PAUSE MS", "/switch_pause_waited_median_ms"},
                                {"MAX PAUSE MS", "/switch_pause_max_ms"}}));
  context.out << "A shard pauses its writes at the end of a move.\nThe median leaves out the moves "
                 "in which no write waited.\n\n";
  PrintChecks(context.out, report);
}

void PrintPaired(Context& context, const json::value& report) {
  const json::value& paired = At(report, "paired");
  const json::array ratios = MembersOf(paired, {"capacity", "throughput", "p99"});
  if (!ratios.empty()) {
    context.out << '\n';
    context.Show(report, TableOf(ratios, context.format(),
                                 {{"FIGURE", "/name"},
                                  {"RATIO", "/ratio", 3},
                                  {"95% LOW", "/low", 3},
                                  {"95% HIGH", "/high", 3}}));
    context.out << (At(paired, "capacity").is_null()
                        ? "Windows with moves, relative to the calm windows beside them.\n"
                        : "Relative to the control cluster: capacity after the join, the others "
                          "during it.\n")
                << "\nmoved: " << FormatBytes(Number(paired, "bytes_per_s")) << "/s\n";
  }
  if (const json::value& cpu = At(paired, "cpu_ns_per_byte"); !cpu.is_null()) {
    context.out << "extra CPU time of the nodes: " << Digits(At(cpu, "mean"), 1)
                << " ns per byte moved (" << Digits(At(cpu, "low"), 1) << " to "
                << Digits(At(cpu, "high"), 1) << ")\n";
  }
  PrintChecks(context.out, report);
}

// Sentences, so that a script does not take them for rows of a table.
void PrintCosts(std::ostream& out, const json::value& report) {
  out << "\nRelative to the calm intervals beside each phase:\n";
  for (const json::value& phase : List(report, "intervals")) {
    if (!At(phase, "cost_text").is_null()) out << "  " << Field(phase, "cost_text") << '\n';
  }
  out << Field(report, "headline") << '\n' << Field(report, "summary") << '\n';
}

void PrintCapacity(std::ostream& out, const json::value& report) {
  const json::array& lines = List(At(report, "capacity"), "text");
  if (!lines.empty()) out << '\n';
  for (const json::value& line : lines) out << line.as_string().c_str() << '\n';
}

}  // namespace

Table IntervalTable(const json::array& intervals) { return PhaseTable(intervals, Format::kTable); }

void PrintReport(Context& context, const json::value& report) {
  const bool rebalance = At(report, "benchmark") == "rebalance";
  if (context.json_wanted()) return void(context.Show(report, {}));
  if (At(report, "targets").is_null()) return PrintServed(context, report);
  if (rebalance && List(report, "phases").empty()) return;  // the load never began
  const bool paired = Lookup(report, "/settings/paired") == true;
  (paired ? PrintPaired : rebalance ? PrintRebalance : PrintMoveSpeeds)(context, report);
  const Format format = context.format();
  context.out << '\n';
  const bool plain = format == Format::kPlain;
  context.Show(report, TableOf(List(report, "targets"), format,
                               {{"METRIC", plain ? "/target" : "/target_text"},
                                {"TARGET", plain ? "/wanted" : "/wanted_text"},
                                {"MEASURED", plain ? "/reached" : "/reached_text", 2},
                                {"MET", plain ? "/met" : "/met_text"}}));
  PrintCapacity(context.out, report);
  if (rebalance && !paired) PrintCosts(context.out, report);
  if (!At(report, "paired").is_null())
    context.out << '\n' << Field(report, "summary") << '\n' << Field(report, "headline") << '\n';
}

}  // namespace decree::cli
