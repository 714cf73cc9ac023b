#include "bench/cluster/rebalance/placement.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "bench/cluster/results/bench_figures.h"

namespace decree::cli {

Result<json::object> ChooseMove(const json::value& shards, const json::value& nodes,
                                std::uint32_t number) {
  const json::value& shard = List(shards, "shards").at(number % List(shards, "shards").size());
  const json::array& replicas = List(shard, "replicas");
  Result<json::object> within_a_node = Error(Errc::kImpossible,
                                             "cannot move a replica because every node holds every "
                                             "shard: add a node or a disk, or use --observe");
  for (const json::value& node : List(nodes, "nodes")) {
    if (At(node, "state") != "up") continue;
    const json::value& id = At(node, "id");
    const auto held =
        std::ranges::find(replicas, id, [](const auto& one) { return At(one, "node"); });
    if (held == replicas.end())
      return json::object{{"shard", At(shard, "id")},
                          {"from", At(replicas.at(number % replicas.size()), "node")},
                          {"to", id}};
    for (const json::value& disk : List(node, "disks")) {
      if (within_a_node || At(disk, "id") == At(*held, "disk") || At(disk, "state") != "ok")
        continue;
      within_a_node = json::object{{"shard", At(shard, "id")},
                                   {"from", id},
                                   {"to", id},
                                   {"from_disk", At(*held, "disk")},
                                   {"to_disk", At(disk, "id")}};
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

json::object FillingJson(const std::vector<Spread>& spreads, const json::array& moved,
                         const json::value& shards, std::size_t newcomers) {
  json::object filling{{"replicas", json::array()}};
  std::vector<std::uint64_t> fewest;
  for (const Spread& spread : spreads) {
    filling["replicas"].as_array().emplace_back(spread.ToString());
    filling.insert_or_assign("furthest_from_mean",
                             std::max(spread.furthest, Number(filling, "furthest_from_mean")));
    const std::size_t nodes = spread.replicas.size();
    for (std::size_t i = nodes - std::min(newcomers, nodes); i < nodes; ++i)
      fewest.push_back(FewestMoves(spread, spread.replicas[i].first));
  }
  std::map<std::string, double> smallest_move;  // by shard
  std::uint64_t moves = 0;
  double bytes = 0;
  for (const json::value& move : moved) {
    if (At(move, "phase") != "add_node" || At(move, "kind") == "split") continue;
    const double size = Number(move, "bytes_done");
    bytes += size;
    if (At(move, "done") == false) continue;
    ++moves;
    double& smallest = smallest_move.emplace(Field(move, "shard"), size).first->second;
    smallest = std::min(smallest, size);
  }
  // A move counts the bytes of files, and a shard those of rows. The shards that have moved give
  // the factor for the others.
  std::vector<double> sizes, unmoved;
  double rows = 0;
  for (const json::value& shard : List(shards, "shards")) {
    const auto found = smallest_move.find(Field(shard, "id"));
    if (found == smallest_move.end()) {
      unmoved.push_back(Number(shard, "bytes"));
    } else {
      sizes.push_back(found->second);
      rows += Number(shard, "bytes");
    }
  }
  const double factor = Share(std::reduce(sizes.begin(), sizes.end()), rows);
  for (const double size : unmoved) sizes.push_back(size * factor);
  const double least = LeastBytes(sizes, fewest);
  filling.insert({{"moves", moves},
                  {"fewest_moves", std::reduce(fewest.begin(), fewest.end())},
                  {"bytes", bytes},
                  {"least_bytes", least}});
  if (least > 0) filling["bytes_of_least"] = bytes / least;
  return filling;
}

}  // namespace decree::cli
