#include "client/cli/commands/move_view.h"

#include <algorithm>

namespace decree::cli {
namespace {

constexpr std::size_t kBar = 16;  // characters

bool IsSplit(const json::value& move) { return Field(move, "kind") == "split"; }

}  // namespace

std::vector<std::string> MoveColumns() {
  return {"ID",  "SHARD", "FROM",  "TO",      "STAGE",    "BYTES",  "DONE",
          "ETA", "LAG",   "PAUSE", "CREATED", "FINISHED", "REASON", "ERROR"};
}

std::vector<std::string> MoveRow(const json::value& move, Format format) {
  const std::string pause = Field(move, "switch_pause_ms");
  std::string eta = Field(move, "eta_s");
  if (eta != "-")
    eta = format == Format::kTable ? FormatSeconds(Number(move, "eta_s")) : eta + " s";
  return {Field(move, "id"),
          Field(move, "shard"),
          EndOf(move, "from"),
          IsSplit(move) ? "shard " + Field(move, "child") : EndOf(move, "to"),
          Field(move, "stage"),
          FormatBytes(Number(move, "bytes_total")),
          FormatBytes(Number(move, "bytes_done")),
          eta,
          Field(move, "lag"),
          pause == "-" ? pause : pause + " ms",
          FormatMoment(At(move, "created")),
          FormatMoment(At(move, "finished")),
          DisplayField(move, "reason", format),
          DisplayField(move, "error", format)};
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

std::string EndOf(const json::value& move, const std::string& end) {
  const std::string node = Field(move, end);
  const bool none = node == "-" || node == "0";
  if (none) return "-";
  const bool stays = Field(move, "from") == Field(move, "to");
  return stays ? node + ":" + Field(move, end + "_disk") : node;
}

bool MoveEnded(const json::value& move) {
  const std::string stage = Field(move, "stage");
  return stage == "done" || stage == "rolled_back";
}

std::string MoveLine(const json::value& move, Format format) {
  const std::string from = EndOf(move, "from");
  const char* const no_source = format == Format::kTable ? "new replica" : "new copy";
  const std::string way = IsSplit(move)
                              ? "split off shard " + Field(move, "child")
                              : (from == "-" ? no_source : from) + " -> " + EndOf(move, "to");
  std::string line = "move " + Field(move, "id") + ": shard " + Field(move, "shard") + ", " + way +
                     ", " + Field(move, "stage");
  if (Number(move, "bytes_total") > 0) {
    line += ", " + FormatBytes(Number(move, "bytes_done")) + " of " +
            FormatBytes(Number(move, "bytes_total"));
  }
  if (!MoveEnded(move) && Number(move, "bytes_per_s") > 0) {
    line += ", " + FormatBytes(Number(move, "bytes_per_s")) + "/s";
  }
  if (!MoveEnded(move) && Field(move, "eta_s") != "-") {
    line += ", " + FormatSeconds(Number(move, "eta_s")) + " left";
  }
  if (!MoveEnded(move) && Number(move, "lag") > 0) line += ", lag " + Field(move, "lag");
  if (Number(move, "switch_pause_ms") > 0) {
    line += ", paused " + Field(move, "switch_pause_ms") + " ms";
  }
  if (Field(move, "error") != "-") line += ", " + DisplayField(move, "error", format);
  return Printable(line);
}

std::string MoveLineWithBar(const json::value& move, Format format) {
  if (MoveEnded(move)) return MoveLine(move, format);
  const double total = Number(move, "bytes_total");
  const double part = total > 0 ? std::min(1.0, Number(move, "bytes_done") / total) : 0;
  const auto full = static_cast<std::size_t>(part * kBar);
  return "[" + std::string(full, '#') + std::string(kBar - full, '.') + "] " +
         MoveLine(move, format);
}

}  // namespace decree::cli
