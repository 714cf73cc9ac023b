#include "bench/cluster/results/tables.h"

#include <functional>
#include <ostream>
#include <utility>

#include "client/cli/bench_machine.h"

namespace decree::cli {
namespace {

// Scripts read the plain format by position, so it keeps its columns and their order.
constexpr bool kPlainOnly = true;

struct ReportCell {
  const char* title;
  std::string text;
  bool plain_only = false;
};
using ReportRow = std::vector<ReportCell>;

template <class Row>
Table TableOf(const std::vector<Row>& rows, Format format, const auto& cells_of) {
  const auto shown = [&](const Row& row) {
    ReportRow cells = cells_of(row);
    if (format != Format::kPlain) std::erase_if(cells, std::mem_fn(&ReportCell::plain_only));
    return cells;
  };
  Table table;
  for (const ReportCell& cell : shown(Row{})) table.columns.emplace_back(cell.title);
  for (const Row& row : rows) {
    std::vector<std::string>& texts = table.rows.emplace_back();
    for (ReportCell& cell : shown(row)) texts.push_back(std::move(cell.text));
  }
  return table;
}

template <class Row>
void PrintRows(Context& context, const std::vector<Row>& rows, const auto& cells_of) {
  PrintTable(context.out, context.format(), TableOf(rows, context.format(), cells_of));
}

template <class T>
using NamedRow = std::pair<std::string, T>;

std::string RangeCell(const std::optional<report::Range>& range, int digits,
                      double report::Range::* part = &report::Range::median) {
  return range ? Digits((*range).*part, digits) : "-";
}

ReportRow ServeRow(const report::Serve& run, const report::ServeCase& one) {
  ReportRow row{{"WORKLOAD", one.workload},
                {"IN FLIGHT", CellText(one.in_flight)},
                {"OPS/S", Digits(one.ops_per_s.median, 0)},
                {"MIN", Digits(one.ops_per_s.least, 0)},
                {"MAX", Digits(one.ops_per_s.most, 0)}};
  const ReportCell p50{"P50 MS", RangeCell(one.p50_ms, 2)};
  const ReportCell p99{"P99 MS", RangeCell(one.p99_ms, 2)};
  const ReportCell failed{"FAILED", RangeCell(one.failed, 0, &report::Range::most)};
  if (run.settings.cache_bytes) {
    row.insert(row.end(), {{"P50 US", RangeCell(one.p50_us, 2)},
                           {"P99 US", RangeCell(one.p99_us, 2)},
                           {"HITS %", RangeCell(one.hit_percent, 1)},
                           {"X UNCACHED", RangeCell(one.rate_to_uncached, 0)}});
  } else if (run.bank) {
    row.insert(row.end(), {p50,
                           p99,
                           failed,
                           {"LEAST SERVED", RangeCell(one.least_served, 0, &report::Range::least)},
                           {"RATE/PUT", RangeCell(one.rate_to_puts, 2)},
                           {"P50/PUT", RangeCell(one.p50_to_puts, 2)}});
  } else {
    row.insert(row.end(), {p50,
                           p99,
                           {"P99.9 MS", RangeCell(one.p999_ms, 2)},
                           failed,
                           {"SERVER US/OP", RangeCell(one.server_cpu_us_per_op, 1)},
                           {"CLIENT US/OP", RangeCell(one.load_cpu_us_per_op, 1)},
                           {"WRITE AMP", RangeCell(one.disk_bytes_per_byte_put, 1)}});
  }
  return row;
}

ReportRow PhaseRow(const report::Phase& phase) {
  const report::Ratios to_baseline = phase.ratios_to_baseline.value_or(report::Ratios());
  const report::Ratios to_control = phase.ratios_to_control.value_or(report::Ratios());
  return {{"PHASE", phase.phase},
          {"SECONDS", Digits(phase.seconds, 1)},
          {"OPS/S", Digits(phase.ops_per_s, 0)},
          {"FAILED", CellText(phase.failed)},
          {"RETRIES", CellText(phase.retries), kPlainOnly},
          {"REDIRECTS", CellText(phase.redirects), kPlainOnly},
          {"P50 MS", Digits(phase.all.p50_ms)},
          {"P99 MS", Digits(phase.all.p99_ms)},
          {"P99.9 MS", Digits(phase.all.p999_ms)},
          {"GAP MS", Digits(phase.longest_gap_ms, 0), kPlainOnly},
          {"SHARD", CellText(phase.longest_gap_shard), kPlainOnly},
          {"OPS/BEFORE", Digits(to_baseline.throughput), kPlainOnly},
          {"P99/BEFORE", Digits(to_baseline.p99), kPlainOnly},
          {"OPS/CONTROL", Digits(to_control.throughput), kPlainOnly},
          {"P99/CONTROL", Digits(to_control.p99), kPlainOnly}};
}

ReportRow MoveTotalsRow(const NamedRow<report::MoveTotals>& row) {
  const report::MoveTotals& moves = row.second;
  return {{"PHASE", row.first},
          {"MOVES", CellText(moves.done)},
          {"ROLLED BACK", CellText(moves.rolled_back)},
          {"MIB", Digits(moves.mib, 1)},
          {"SECONDS", Digits(moves.seconds, 1)},
          {"", Digits(moves.move_median_s), kPlainOnly},
          {"", CellText(moves.switch_pauses), kPlainOnly},
          {"", CellText(moves.switch_pauses_waited), kPlainOnly},
          {"", Digits(moves.switch_pause_median_ms, 0), kPlainOnly},
          {"MEDIAN PAUSE MS", Digits(moves.switch_pause_waited_median_ms, 0)},
          {"MAX PAUSE MS", Digits(moves.switch_pause_max_ms, 0)}};
}

void PrintTargets(Context& context, const std::vector<report::Target>& targets) {
  const bool plain = context.format() == Format::kPlain;
  context.out << '\n';
  PrintRows(context, targets, [plain](const report::Target& one) -> ReportRow {
    const auto digits = [](auto figure) { return Digits(figure); };
    const std::string reached = one.reached ? std::visit(digits, *one.reached) : "-";
    const char* const met = one.met == true ? "yes" : one.met == false ? "no" : "-";
    return {{"METRIC", plain ? one.target : one.target_text},
            {"TARGET", plain ? one.wanted : one.wanted_text},
            {"MEASURED", plain ? reached : one.reached_text},
            {"MET", plain ? met : one.met_text}};
  });
}

void PrintChecks(std::ostream& out, const report::RebalanceRun& run) {
  const report::Filling& filling = run.filling;
  for (const std::string& spread : filling.replicas)
    out << "replicas per node after adding a node: " << spread << '\n';
  if (!filling.replicas.empty()) {
    out << filling.moves << " moves (" << FormatBytes(filling.bytes)
        << ") filled the new nodes; minimum: " << filling.fewest_moves << " moves ("
        << FormatBytes(filling.least_bytes) << ")\n";
  }
  if (run.history) {
    out << "history: " << run.history->operations << " operations, "
        << (run.history->linearizable ? "linearizable" : "NOT LINEARIZABLE") << "; "
        << run.history->writes_of_unknown_fate << " writes with unknown outcome\n";
  }
  if (run.digests) {
    out << "digests: " << run.digests->shards << " shards; replicas equal in "
        << run.digests->before.equal << " before and " << run.digests->after.equal << " after\n";
  }
}

void PrintPhases(Context& context, const report::Rebalance& run) {
  const auto print = [&](const report::RebalanceRun& one) {
    PrintRows(context, context.format() == Format::kPlain ? one.phases : one.intervals, PhaseRow);
  };
  print(run);
  if (run.control_run) {
    context.out << "\ncontrol run (no moves):\n";
    print(*run.control_run);
  }
  context.out << '\n';
  std::vector<NamedRow<report::MoveTotals>> moves{
      {"moves", run.moves}, {"add_node", run.add_node}, {"drain", run.drain}};
  if (run.split) moves.emplace_back("split", *run.split);
  PrintRows(context, moves, MoveTotalsRow);
  context.out << "A shard pauses its writes at the end of a move.\nThe median leaves out the moves "
                 "in which no write waited.\n\n";
}

void PrintPaired(Context& context, const report::Paired& paired) {
  std::vector<NamedRow<report::RatioEstimate>> ratios;
  if (paired.capacity) ratios.emplace_back("capacity", *paired.capacity);
  ratios.insert(ratios.end(), {{"throughput", paired.throughput}, {"p99", paired.p99}});
  context.out << '\n';
  PrintRows(context, ratios, [](const NamedRow<report::RatioEstimate>& row) -> ReportRow {
    return {{"FIGURE", row.first},
            {"RATIO", Digits(row.second.ratio, 3)},
            {"95% LOW", Digits(row.second.low, 3)},
            {"95% HIGH", Digits(row.second.high, 3)}};
  });
  context.out << (paired.capacity
                      ? "Relative to the control cluster: capacity after the join, the others "
                        "during it.\n"
                      : "Windows with moves, relative to the calm windows beside them.\n")
              << "\nmoved: " << FormatBytes(paired.bytes_per_s) << "/s\n";
  if (const auto& cpu = paired.cpu_ns_per_byte) {
    context.out << "extra CPU time of the nodes: " << Digits(cpu->mean, 1) << " ns per byte moved ("
                << Digits(cpu->low, 1) << " to " << Digits(cpu->high, 1) << ")\n";
  }
}

// Sentences, so that a script does not take them for rows of a table.
void PrintCosts(std::ostream& out, const report::RebalanceRun& run) {
  out << "\nRelative to the calm intervals beside each phase:\n";
  for (const report::Phase& phase : run.intervals) {
    if (phase.cost_text) out << "  " << *phase.cost_text << '\n';
  }
  out << run.headline << '\n' << run.summary << '\n';
}

}  // namespace

Table PhaseTable(const std::vector<report::Phase>& phases, Format format) {
  return TableOf(phases, format, PhaseRow);
}

void PrintReport(Context& context, const report::Serve& run) {
  const Table table =
      TableOf(run.results, context.format(), std::bind_front(ServeRow, std::cref(run)));
  // Plain output has no heading, and scripts rely on that.
  if (context.format() == Format::kPlain)
    PrintTable(context.err, Format::kPlain, {{}, {table.columns}});
  PrintTable(context.out, context.format(), table);
}

void PrintReport(Context& context, const report::Move& run) {
  const std::vector<NamedRow<report::MoveSpeed>> stages{{"up_to_catch_up", run.up_to_catch_up},
                                                        {"up_to_verify", run.up_to_verify},
                                                        {"verified", run.verified},
                                                        {"done", run.done}};
  PrintRows(context, stages, [](const NamedRow<report::MoveSpeed>& row) -> ReportRow {
    return {{"STAGE", row.first},
            {"SECONDS", Digits(row.second.seconds)},
            {"MIB/S", Digits(row.second.mib_per_s, 0)},
            {"X CP + SYNC", Digits(row.second.of_copy)}};
  });
  context.out << "medians of " << run.moves.size() << " moves; cp + sync "
              << Digits(run.copy_mib_per_s, 0) << " MiB/s\n";
  PrintTargets(context, run.targets);
}

void PrintReport(Context& context, const report::Rebalance& run) {
  if (run.phases.empty()) return;  // the load never began
  if (!run.settings.paired) PrintPhases(context, run);
  if (run.paired) PrintPaired(context, *run.paired);
  PrintChecks(context.out, run);
  PrintTargets(context, run.targets);
  if (run.capacity) {
    context.out << '\n';
    for (const std::string& line : run.capacity->text) context.out << line << '\n';
  }
  if (!run.settings.paired) PrintCosts(context.out, run);
  if (run.paired) context.out << '\n' << run.summary << '\n' << run.headline << '\n';
}

}  // namespace decree::cli
