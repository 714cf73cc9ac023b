// What the benchmark works out from the placement of replicas, as the admin API lists it.
#pragma once

#include <vector>

#include "bench/cluster/results/rebalance_report.h"
#include "bench/demo/demo_moves.h"
#include "decree/result.h"

namespace decree::cli {

// The manual move with this number. The shards take turns.
Result<admin::MoveRequest> ChooseMove(const admin::Shards& shards, const admin::Nodes& nodes,
                                      std::uint32_t number);

// As many replicas as the new node has in the end, but no more than the mean, rounded down.
std::uint64_t FewestMoves(const Spread& spread, std::uint32_t newcomer);
// The bytes if each new node gets that many of the smallest shards.
double LeastBytes(std::vector<double> sizes, const std::vector<std::uint64_t>& counts);
// Compares the moves of the phase add_node with that minimum. `spreads` has one entry after each
// join, whose `newcomers` are the last nodes in it.
report::Filling JudgeFilling(const std::vector<Spread>& spreads,
                             const std::vector<report::MoveSpan>& moved,
                             const admin::Shards& listed, std::size_t newcomers);

}  // namespace decree::cli
