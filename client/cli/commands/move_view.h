// How a move looks, wherever one is shown.
#pragma once

#include <string>
#include <vector>

#include "client/cli/output.h"

namespace decree::cli {

std::vector<std::string> MoveColumns();
std::vector<std::string> MoveRow(const json::value& move, Format format);
// FitTable for a table of MoveColumns. The error of a move takes the place of its reason.
bool FitMoveTable(Table& table, std::size_t columns);
bool MoveEnded(const json::value& move);  // done or rolled_back
// Where a move or a planned one begins ("from") or ends ("to"): a node, "3:1" with its disk if it
// stays on the node, "-" for none.
std::string EndOf(const json::value& move, const std::string& end);
// "move 7: shard 3, 1 -> 4, catch_up, 1.2 MiB of 3.4 MiB, 9 MiB/s, 1 s left, lag 12"
std::string MoveLine(const json::value& move, Format format = Format::kTable);
// The same behind a bar, until it has ended: "[####............] move 7: ..."
std::string MoveLineWithBar(const json::value& move, Format format = Format::kTable);

}  // namespace decree::cli
