// The phases of a benchmark's run in which shards move, and what their moves were.
#include <algorithm>
#include <numeric>

#include "bench/cluster/bench_run.h"
#include "bench/cluster/results/bench_timeline.h"
#include "client/cli/commands/move_view.h"

namespace decree::cli {
namespace {

using Clock = std::chrono::steady_clock;

// Of a shard, a node that holds it and one that does not, in turn.
std::optional<json::object> SomeMove(const json::value& shard, const json::value& nodes,
                                     std::uint32_t turn) {
  std::vector<double> held;
  for (const json::value& replica : List(shard, "replicas")) {
    held.push_back(Number(replica, "node"));
  }
  for (const json::value& node : List(nodes, "nodes")) {
    const double id = Number(node, "id");
    const bool holds = std::find(held.begin(), held.end(), id) != held.end();
    if (holds || held.empty() || Field(node, "state") != "up") continue;
    return json::object{{"shard", static_cast<std::uint64_t>(Number(shard, "id"))},
                        {"from", static_cast<std::uint64_t>(held[turn % held.size()])},
                        {"to", static_cast<std::uint64_t>(id)}};
  }
  return std::nullopt;
}

// Where every node holds it: to another disk of one of them.
std::optional<json::object> MoveWithinANode(const json::value& shard, const json::value& nodes) {
  for (const json::value& node : List(nodes, "nodes")) {
    for (const json::value& replica : List(shard, "replicas")) {
      if (At(replica, "node") != At(node, "id") || Field(node, "state") != "up") continue;
      for (const json::value& disk : List(node, "disks")) {
        if (At(disk, "id") == At(replica, "disk") || Field(disk, "state") != "ok") continue;
        return json::object{{"shard", At(shard, "id")},
                            {"from", At(node, "id")},
                            {"to", At(node, "id")},
                            {"from_disk", At(replica, "disk")},
                            {"to_disk", At(disk, "id")}};
      }
    }
  }
  return std::nullopt;
}

void NoteDone(const json::value& move, MoveFigures& figures) {
  const double bytes = Number(move, "bytes_total");
  ++figures.done;
  figures.bytes += bytes;
  const auto shard = static_cast<std::uint32_t>(Number(move, "shard"));
  const auto [size, fresh] = figures.sizes.emplace(shard, bytes);
  if (!fresh) size->second = std::min(size->second, bytes);
  const json::value& pause = At(move, "switch_pause_ms");
  if (pause.is_number()) figures.pauses_ms.push_back(pause.to_number<double>());
  figures.moves_s.push_back((Number(move, "finished") - Number(move, "created")) / 1000);
}

}  // namespace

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

Status BenchRun::MoveShards() {
  if (auto ok = Enter("moves"); !ok) return ok;
  say_("moves: " + std::to_string(args_.moves) + " shards, one at a time");
  for (std::uint32_t i = 0; i < args_.moves; ++i) {
    if (auto ok = MoveOne(i); !ok) return ok;
  }
  return NoteMoves(figures_.moves);
}

Result<json::object> BenchRun::FindMove(std::uint32_t number) {
  const auto shard = GetJson(*db_, "/v1/admin/shards/" + std::to_string(number % args_.shards));
  if (!shard) return shard.error();
  const auto nodes = GetJson(*db_, "/v1/admin/nodes");
  if (!nodes) return nodes.error();
  if (auto move = SomeMove(*shard, *nodes, number)) return std::move(*move);
  if (auto move = MoveWithinANode(*shard, *nodes)) return std::move(*move);
  const std::string remedy = args_.running ? "add a node or a disk" : "use --grow 1 or more";
  return Error(Errc::kImpossible,
               "cannot move a replica because every node holds every shard: " + remedy);
}

Status BenchRun::MoveOne(std::uint32_t number) {
  const auto move = FindMove(number);
  if (!move) return move.error();
  const auto reply = db_->Admin("POST", "/v1/admin/moves", json::serialize(*move));
  if (!reply) return reply.error();
  if (reply->status != 202) return Error(Errc::kConflict, "cannot start a move: " + reply->body);
  const std::string id = Field(json::parse(reply->body), "id");
  return AwaitCluster(*db_, "/v1/admin/moves/" + id, "the end of move " + id, kBenchPatience,
                      [](const json::value& told) { return MoveEnded(told); });
}

// What shards moved by hand have left uneven is not for the newcomer to pay.
Status BenchRun::EvenOut() {
  if (auto ok = Patch({{"rebalance", "on"}, {"threshold_percent", 1}}); !ok) return ok;
  if (auto ok = AwaitRest("replicas to be balanced"); !ok) return ok;
  MoveFigures evened;
  return NoteMoves(evened);
}

Status BenchRun::AddNodes() {
  if (auto ok = EvenOut(); !ok) return ok;
  if (auto ok = Enter("add_node"); !ok) return ok;
  grow_began_ = Clock::now();
  for (std::uint32_t i = 0; i < args_.grow; ++i) {
    say_("add_node: adding a node and waiting for the balancer");
    if (auto ok = StartNode(); !ok) return ok;
    if (auto ok = FillNode(); !ok) return ok;
  }
  if (auto ok = Patch({{"rebalance", "off"}}); !ok) return ok;
  if (auto ok = NoteMoves(figures_.add); !ok) return ok;
  return NoteLeast();
}

Status BenchRun::StartNode() {
  figures_.joins_s.push_back(std::chrono::duration<double>(Clock::now() - grow_began_).count());
  return cluster_->AddNode();
}

Status BenchRun::FillNode() {
  const double newcomer = cluster_->nodes().back().id;
  const auto held = [newcomer](const json::value& nodes) {
    for (const json::value& node : List(nodes, "nodes")) {
      if (Number(node, "id") == newcomer && Number(node, "replicas") > 0) return true;
    }
    return false;
  };
  if (auto ok =
          AwaitCluster(*db_, "/v1/admin/nodes", "a replica on the new node", kBenchPatience, held);
      !ok) {
    return ok;
  }
  if (auto ok = AwaitRest("replicas to be balanced"); !ok) return ok;
  const auto nodes = GetJson(*db_, "/v1/admin/nodes");
  if (!nodes) return nodes.error();
  const Spread spread = SpreadOf(*nodes);
  Filling& filling = figures_.filling;
  filling.spreads.push_back(spread.ToString());
  filling.furthest = std::max(filling.furthest, spread.furthest);
  filling.fewest.push_back(FewestMoves(spread, cluster_->nodes().back().id));
  return {};
}

Status BenchRun::DrainNode() {
  if (auto ok = Enter("drain"); !ok) return ok;
  const std::string id = std::to_string(cluster_->nodes()[1].id);
  say_("drain: node " + id);
  const auto reply = db_->Admin("POST", "/v1/admin/nodes/" + id + ":drain", "");
  if (!reply) return reply.error();
  if (reply->status != 202) {
    return Error(Errc::kConflict, "cannot drain node " + id + ": " + reply->body);
  }
  const auto drained = [&id](const json::value& nodes) {
    for (const json::value& node : List(nodes, "nodes")) {
      if (Field(node, "id") == id) return Field(node, "state") == "drained";
    }
    return false;
  };
  if (auto ok =
          AwaitCluster(*db_, "/v1/admin/nodes", "the drain to finish", kBenchPatience, drained);
      !ok) {
    return ok;
  }
  return NoteMoves(figures_.drain);
}

// The moves that ended and were not counted before.
Status BenchRun::NoteMoves(MoveFigures& figures) {
  const auto moves = GetJson(*db_, "/v1/admin/moves");
  if (!moves) return moves.error();
  double first = 0;
  double last = 0;
  for (const json::value& move : List(*moves, "moves")) {
    if (!MoveEnded(move) || !moves_seen_.insert(Field(move, "id")).second) continue;
    if (figures_.began_ms > 0) figures_.moved.push_back(MoveSpanJson(move, figures_.began_ms));
    if (Field(move, "stage") != "done") {
      ++figures.rolled_back;
      figures.bytes_wasted += Number(move, "bytes_done");
      continue;
    }
    const double created = Number(move, "created");
    first = first == 0 ? created : std::min(first, created);
    last = std::max(last, Number(move, "finished"));
    NoteDone(move, figures);
  }
  figures.seconds = (last - first) / 1000;
  std::sort(figures.pauses_ms.begin(), figures.pauses_ms.end());
  std::sort(figures.moves_s.begin(), figures.moves_s.end());
  return {};
}

// A move tells the bytes of its files, a shard those of its rows, which are fewer. So a shard that
// was not moved counts as many as its files would have, going by those that were.
Status BenchRun::NoteLeast() {
  const auto shards = GetJson(*db_, "/v1/admin/shards");
  if (!shards) return shards.error();
  const std::map<std::uint32_t, double>& moved = figures_.add.sizes;
  double files = 0;
  double rows = 0;
  for (const json::value& shard : List(*shards, "shards")) {
    const auto size = moved.find(static_cast<std::uint32_t>(Number(shard, "id")));
    if (size == moved.end()) continue;
    files += size->second;
    rows += Number(shard, "bytes");
  }
  std::vector<double> sizes;
  for (const json::value& shard : List(*shards, "shards")) {
    const auto size = moved.find(static_cast<std::uint32_t>(Number(shard, "id")));
    const double told = rows > 0 ? Number(shard, "bytes") * files / rows : 0;
    sizes.push_back(size == moved.end() ? told : size->second);
  }
  figures_.filling.least_bytes = LeastBytes(std::move(sizes), figures_.filling.fewest);
  return {};
}

Status BenchRun::ExpectNoMoves() {
  MoveFigures moved;
  if (auto ok = NoteMoves(moved); !ok) return ok;
  if (moved.done + moved.rolled_back == 0) return {};
  return Error(Errc::kConflict, "shards moved in the control run");
}

}  // namespace decree::cli
