#include "client/cli/commands/move_view.h"

#include <algorithm>

namespace decree::cli {
namespace {

constexpr std::size_t kBar = 16;  // characters

}  // namespace

std::vector<std::string> MoveColumns() {
  return {"ID",  "SHARD", "FROM",  "TO",      "STAGE",    "BYTES",  "DONE",
          "ETA", "LAG",   "PAUSE", "CREATED", "FINISHED", "REASON", "ERROR"};
}

std::vector<std::string> MoveRow(const admin::Move& move, Format format) {
  std::string eta = CellText(move.eta_s);
  if (move.eta_s) eta = format == Format::kTable ? FormatSeconds(*move.eta_s) : eta + " s";
  const auto [from, to] = EndsOf(move);
  return {CellText(move.id),
          CellText(move.shard),
          from,
          move.splits() ? "shard " + CellText(move.child) : to,
          CellText(move.stage),
          FormatBytes(move.bytes_total),
          FormatBytes(move.bytes_done),
          eta,
          CellText(move.lag),
          CellText(move.switch_pause_ms) + (move.switch_pause_ms ? " ms" : ""),
          FormatMoment(move.created),
          FormatMoment(move.finished),
          WordedCell(move.reason, move.reason_text, format),
          WordedCell(move.error, move.error_text, format)};
}

bool FitMoveTable(Table& table, std::size_t columns) {
  if (table.rows.empty()) return false;
  table.columns.pop_back();
  for (std::vector<std::string>& row : table.rows) {
    const std::string error = std::move(row.back());
    row.pop_back();
    if (error != "-") row.back() = error;
  }
  return FitTable(table, columns, {"CREATED", "FINISHED", "PAUSE", "LAG"});
}

std::string MoveLine(const admin::Move& move, Format format) {
  const auto [from, to] = EndsOf(move);
  const char* const no_source = format == Format::kTable ? "new replica" : "new copy";
  const std::string way = move.splits() ? "split off shard " + CellText(move.child)
                                        : (move.from ? from : no_source) + " -> " + to;
  std::string line = "move " + CellText(move.id) + ": shard " + CellText(move.shard) + ", " + way +
                     ", " + move.stage;
  if (move.bytes_total > 0) {
    line += ", " + FormatBytes(move.bytes_done) + " of " + FormatBytes(move.bytes_total);
  }
  if (!move.ended()) {
    if (move.bytes_per_s > 0) line += ", " + FormatBytes(move.bytes_per_s) + "/s";
    if (move.eta_s) line += ", " + FormatSeconds(*move.eta_s) + " left";
    if (move.lag > 0) line += ", lag " + CellText(move.lag);
  }
  if (move.switch_pause_ms > 0) line += ", paused " + CellText(move.switch_pause_ms) + " ms";
  if (move.error) line += ", " + WordedCell(move.error, move.error_text, format);
  return Printable(line);
}

std::string MoveLineWithBar(const admin::Move& move, Format format) {
  if (move.ended()) return MoveLine(move, format);
  const auto total = static_cast<double>(move.bytes_total);
  const double part = total > 0 ? std::min(1.0, static_cast<double>(move.bytes_done) / total) : 0;
  const auto full = static_cast<std::size_t>(part * kBar);
  return "[" + std::string(full, '#') + std::string(kBar - full, '.') + "] " +
         MoveLine(move, format);
}

}  // namespace decree::cli
