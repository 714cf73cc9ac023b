// How a move looks, wherever one is shown.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/cli/output.h"
#include "kv/json/admin_moves.h"

namespace decree::cli {

std::vector<std::string> MoveColumns();
std::vector<std::string> MoveRow(const admin::Move& move, Format format);
// FitTable for a table of MoveColumns. The error of a move takes the place of its reason.
bool FitMoveTable(Table& table, std::size_t columns);
// Where an admin::Move or admin::PlannedMove begins and ends: a node, "3:1" with its disk if it
// stays on the node, "-" for none.
template <class Move>
std::pair<std::string, std::string> EndsOf(const Move& move) {
  const auto end = [&move](const auto& node, const auto& disk) {
    return CellText(node) + (node && move.from == move.to ? ":" + CellText(disk) : "");
  };
  return {end(move.from, move.from_disk), end(move.to, move.to_disk)};
}
// "move 7: shard 3, 1 -> 4, catch_up, 1.2 MiB of 3.4 MiB, 9 MiB/s, 1 s left, lag 12"
std::string MoveLine(const admin::Move& move, Format format = Format::kTable);
// The same behind a bar, until it has ended: "[####............] move 7: ..."
std::string MoveLineWithBar(const admin::Move& move, Format format = Format::kTable);

}  // namespace decree::cli
