#include "bench/cluster/rebalance/placement.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "bench/cluster/results/bench_figures.h"

namespace decree::cli {

Result<admin::MoveRequest> ChooseMove(const admin::Shards& shards, const admin::Nodes& nodes,
                                      std::uint32_t number) {
  const admin::Shard& shard = shards.shards.at(number % shards.shards.size());
  const std::vector<admin::Replica>& replicas = shard.replicas;
  Result<admin::MoveRequest> within_a_node =
      Error(Errc::kImpossible,
            "cannot move a replica because every node holds every shard: add a node or a disk, or "
            "use --observe");
  for (const admin::Node& node : nodes.nodes) {
    if (node.state != "up") continue;
    const auto held = std::ranges::find(replicas, node.id, &admin::Replica::node);
    if (held == replicas.end())
      return admin::MoveRequest{shard.id, replicas.at(number % replicas.size()).node, node.id};
    for (const admin::Disk& disk : node.disks) {
      if (within_a_node || disk.id == held->disk || disk.state != "ok") continue;
      within_a_node = admin::MoveRequest{shard.id, node.id, node.id, held->disk, disk.id};
    }
  }
  return within_a_node;
}

std::uint64_t FewestMoves(const Spread& spread, std::uint32_t newcomer) {
  auto fewest = static_cast<std::uint64_t>(spread.mean);
  for (const auto& [node, count] : spread.replicas) {
    if (node == newcomer) fewest = std::min<std::uint64_t>(fewest, count);
  }
  return fewest;
}

double LeastBytes(std::vector<double> sizes, const std::vector<std::uint64_t>& counts) {
  std::sort(sizes.begin(), sizes.end());
  double bytes = 0;
  for (const std::uint64_t count : counts) {
    const auto end = sizes.begin() + static_cast<std::ptrdiff_t>(std::min(count, sizes.size()));
    bytes = std::accumulate(sizes.begin(), end, bytes);
  }
  return bytes;
}

report::Filling JudgeFilling(const std::vector<Spread>& spreads,
                             const std::vector<report::MoveSpan>& moved,
                             const admin::Shards& listed, std::size_t newcomers) {
  report::Filling filling;
  std::vector<std::uint64_t> fewest;
  for (const Spread& spread : spreads) {
    filling.replicas.push_back(spread.ToString());
    filling.furthest_from_mean = std::max(spread.furthest, filling.furthest_from_mean.value_or(0));
    const std::size_t nodes = spread.replicas.size();
    for (std::size_t i = nodes - std::min(newcomers, nodes); i < nodes; ++i)
      fewest.push_back(FewestMoves(spread, spread.replicas[i].first));
  }
  std::map<ShardId, double> smallest_move;
  for (const report::MoveSpan& move : moved) {
    if (move.phase != "add_node" || move.kind == "split") continue;
    const auto size = static_cast<double>(move.bytes_done);
    filling.bytes += size;
    if (!move.done) continue;
    ++filling.moves;
    double& smallest = smallest_move.emplace(move.shard, size).first->second;
    smallest = std::min(smallest, size);
  }
  // A move counts the bytes of files, and a shard those of rows. The shards that have moved give
  // the factor for the others.
  std::vector<double> sizes, unmoved;
  double rows = 0;
  for (const admin::Shard& shard : listed.shards) {
    const auto found = smallest_move.find(shard.id);
    if (found == smallest_move.end()) {
      unmoved.push_back(static_cast<double>(shard.bytes));
    } else {
      sizes.push_back(found->second);
      rows += static_cast<double>(shard.bytes);
    }
  }
  const double factor = Share(std::reduce(sizes.begin(), sizes.end()), rows);
  for (const double size : unmoved) sizes.push_back(size * factor);
  filling.fewest_moves = std::reduce(fewest.begin(), fewest.end());
  filling.least_bytes = LeastBytes(sizes, fewest);
  if (filling.least_bytes > 0) filling.bytes_of_least = filling.bytes / filling.least_bytes;
  return filling;
}

}  // namespace decree::cli
