// One run of `decree bench rebalance`: a cluster of real processes from its start to its end, under
// load. Fill, find the most it can do, then an open load at a share of that over these phases:
// baseline (nothing moves), moves (one after the other, by an operator), add_node (the balancer
// fills each newcomer), drain, and after. Where every node holds every shard, nodes are added
// before shards move. Every answer is judged; digests are compared after the filling and at the
// end, when also every key is read back.
//
// A control run repeats the phases of a run: as long, at the same rate, nodes started at the same
// moments; but rebalance, repair and drain are off, and nothing moves.
//
// A cluster that runs already is not grown or drained: baseline, moves and after are all its
// phases. It keeps the keys, which begin with bench/, and gets its rebalance setting back.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bench/cluster/load/bench_load.h"
#include "bench/demo/demo_cluster.h"
#include "bench/demo/demo_moves.h"

namespace decree::cli {

struct BenchArgs {
  std::optional<ClientOptions> running;  // none: a cluster is started
  std::string decreed;                   // empty: beside this program
  std::string json;                      // a file for the report; empty: none
  std::string html;                      // the same as a page
  std::uint32_t nodes = 4;
  std::uint32_t grow = 1;  // nodes added, one when the one before is filled
  std::uint32_t shards = 16;
  std::uint64_t keys = 20'000;
  std::size_t value_bytes = 1024;
  std::size_t in_flight = 64;  // while the most is measured
  double share = 0.5;          // of the most, offered while shards move
  double rate = 0;             // instead of a share; 0: measured
  std::uint32_t moves = 20;
  std::uint32_t phase_seconds = 10;
  bool control = true;  // a second run, in which nothing moves
  bool judge = false;   // a missed target is an error
};

inline constexpr std::chrono::seconds kBenchPatience{900};  // of whatever is waited for

// Of one phase in which shards moved.
struct MoveFigures {
  std::uint64_t done = 0;
  std::uint64_t rolled_back = 0;
  double bytes = 0;         // of those that were done
  double bytes_wasted = 0;  // of those that were rolled back
  double seconds = 0;       // from the first intent to the last end
  // Sorted, of the moves that know. 0: no write waited, or none as long as a millisecond.
  std::vector<double> pauses_ms;
  std::vector<double> moves_s;            // sorted: how long each took
  std::map<std::uint32_t, double> sizes;  // by shard: the bytes of its smallest move
};

// Of the nodes that were filled, against the least that would have done: as many replicas as a
// newcomer has in the end, but no more than the mean, rounded down, and those the smallest.
struct Filling {
  std::vector<std::string> spreads;   // replicas of each node, after each newcomer
  double furthest = 0;                // replicas from the mean, of any node after any newcomer
  std::vector<std::uint64_t> fewest;  // moves, by newcomer
  double least_bytes = 0;             // of all newcomers, in bytes as moves tell them
};

std::uint64_t FewestMoves(const Spread& spread, std::uint32_t newcomer);
// Each newcomer gets so many of the shards of these sizes, the smallest: the sum of them.
double LeastBytes(std::vector<double> sizes, const std::vector<std::uint64_t>& counts);

// The replicas of every shard, compared at one slot each.
struct DigestFigures {
  std::uint64_t equal = 0;  // shards
  std::vector<std::string> digests;
};

struct RunFigures {
  std::vector<BenchPhase> phases;
  double began_ms = 0;               // wall clock, when the open load began
  std::vector<BenchSecond> seconds;  // since then
  json::array moved;                 // every move since then, as bench_timeline.h tells it
  json::array disks;                 // of each phase since then, as it ended
  std::vector<double> joins_s;       // when nodes were started, from the beginning of add_node
  double most = 0;                   // operations a second
  double rate = 0;                   // offered
  double sync_us = 0;
  json::value settings;  // of the cluster, while nothing moves
  json::object daemon;   // what else it runs with
  MoveFigures moves, add, drain;
  Filling filling;
  DigestFigures before, after;
  std::uint64_t judged = 0;
  std::uint64_t violations = 0;
  std::uint64_t unresolved = 0;  // writes
  std::vector<std::string> complaints;
  std::vector<std::string> problems;  // empty: it ran to its end, and every answer was right
};

class BenchRun {
 public:
  // `repeated`: the run that this is the control of; null: a run of its own.
  BenchRun(const BenchArgs& args, const RunFigures* repeated,
           std::function<void(const std::string&)> say)
      : args_(args), repeated_(repeated), say_(std::move(say)) {}
  RunFigures Run();

 private:
  Status RunPhases();
  Status StartCluster();
  Status StartNodes(ClientOptions& options);
  Status Prepare();
  void Start();
  Status Enter(const std::string& phase);
  Status NoteDisks();
  Status NoteSettings();
  Status MoveAndGrow();
  Status Repeat();
  Status RepeatPhase(const BenchPhase& phase);
  Status Rest(const std::string& phase);
  Status RestFor(double seconds);
  Status AwaitRest(const std::string& what);
  Status CompareDigests(DigestFigures& figures);
  Status CheckHistory();
  Status Patch(const json::object& settings);

  void GiveBack();

  // bench_run_moves.cc
  Status MoveShards();
  Result<json::object> FindMove(std::uint32_t number);
  Status MoveOne(std::uint32_t number);
  Status EvenOut();
  Status AddNodes();
  Status StartNode();
  Status FillNode();
  Status DrainNode();
  Status NoteMoves(MoveFigures& figures);
  Status NoteLeast();
  Status ExpectNoMoves();

  const BenchArgs& args_;
  const RunFigures* repeated_;
  const std::function<void(const std::string&)> say_;
  std::optional<DemoCluster> cluster_;
  std::shared_ptr<RequestCounts> counts_ = std::make_shared<RequestCounts>();
  std::optional<Client> db_;
  std::unique_ptr<BenchLoad> load_;
  std::chrono::steady_clock::time_point grow_began_;
  std::set<std::string> moves_seen_;  // counted
  std::string rebalance_;             // the setting, as a running cluster had it
  std::string phase_;
  RunFigures figures_;
};

}  // namespace decree::cli
