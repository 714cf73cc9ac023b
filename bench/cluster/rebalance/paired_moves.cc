#include "bench/cluster/rebalance/paired_moves.h"

#include <algorithm>

#include "bench/cluster/rebalance/paired_cluster.h"
#include "bench/cluster/rebalance/placement.h"

namespace decree::cli {
namespace {

constexpr int kMinMoveWindows = 3;
constexpr double kMovePollS = 0.025;
// Windows of one length could keep step with the nodes' periodic work.
constexpr double kWindowJitter = 0.25;

class AlternatingRun {
 public:
  AlternatingRun(const RebalanceArgs& args, PairedCluster& subject)
      : args_(args), subject_(subject), cluster_(subject.cluster()) {}

  void Run() {
    subject_.Prepare();
    nodes_ = subject_.recorder().PollNodes();
    subject_.StartLoad();
    cluster_.Say("warm_up: " + std::to_string(args_.warm_up_s) + " s");
    SleepSeconds(args_.warm_up_s);
    cluster_.Say("alternating windows with " + std::to_string(args_.moves) +
                 " moves at once and with none: " + std::to_string(args_.paired_s) + " s");
    const double end_s = subject_.recorder().Now() + args_.paired_s;
    Window("calm", args_.phase_seconds, 0);
    Random random(1);
    for (int i = 0; i < kMinMoveWindows || subject_.recorder().Now() < end_s; ++i) {
      Window("moves", args_.phase_seconds * (1 + kWindowJitter * DrawShare(random)), args_.moves);
      // The p99 of a window depends on its length.
      Window("calm", subject_.WindowAge(), 0);
    }
    subject_.StopLoad();
    subject_.Verify();
  }

 private:
  // Keeps `moves` running for that long, and then waits for their end. Calm windows poll too, so
  // that polling does not count as a cost of moves.
  void Window(const std::string& kind, double seconds, std::size_t moves) {
    subject_.BeginWindow(kind);
    for (; subject_.WindowAge() < seconds; SleepSeconds(kMovePollS)) {
      for (auto busy = MovingShards(); busy.size() < moves;) busy.push_back(StartMove(busy));
    }
    BenchCluster::Await("the end of the moves", [&] { return MovingShards().empty(); }, kMovePollS);
  }

  // No more moves than run at once can have ended since the last call.
  std::vector<ShardId> MovingShards() { return subject_.recorder().FollowMoves(args_.moves); }

  // Returns its shard. The options allow no more moves than shards, so one is free.
  ShardId StartMove(const std::vector<ShardId>& busy) {
    const admin::Shards shards = cluster_.Shards();
    while (true) {
      const admin::MoveRequest move = OrThrow(ChooseMove(shards, nodes_, next_move_++));
      if (std::ranges::contains(busy, move.shard)) continue;
      cluster_.Call("POST", "moves", ToJson(move));
      return move.shard;
    }
  }

  const RebalanceArgs& args_;
  PairedCluster& subject_;
  BenchCluster& cluster_;
  admin::Nodes nodes_;
  std::uint32_t next_move_ = 0;
};

}  // namespace

BenchResult<report::Rebalance> RunPairedMoves(Context& context, const RebalanceArgs& args,
                                              const CpuGroups* cpu) {
  PairedCluster subject(context, args, cpu);
  Recording& run = subject.run();
  run.Attempt([&] { AlternatingRun(args, subject).Run(); });
  subject.Close();
  if (subject.measured()) run.report.paired = ComparePairedMoves(subject.Windows());
  if (subject.measured() && args.moves > 0 &&
      std::ranges::none_of(run.moved, &report::MoveSpan::done))
    run.problems.emplace_back("every move was rolled back");
  return {RebalanceReport(run), run.problems};
}

}  // namespace decree::cli
