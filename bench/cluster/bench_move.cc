#include "bench/cluster/bench_move.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "bench/cluster/load/dataset.h"
#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/bench_targets.h"

namespace decree::cli {
namespace {

using Clock = std::chrono::steady_clock;
namespace fs = std::filesystem;

constexpr std::chrono::milliseconds kMoveTimeout{30'000};
constexpr std::uint64_t kHighestRate = std::uint64_t{1} << 40;  // bytes a second

double Seconds(Clock::duration duration) { return std::chrono::duration<double>(duration).count(); }

// The tables of the rows, wherever they are below this folder; others may go meanwhile.
std::vector<fs::path> TablesBelow(const std::string& folder) {
  std::vector<fs::path> tables;
  std::error_code bad;
  fs::recursive_directory_iterator entry(folder, bad);
  for (; !bad && entry != fs::recursive_directory_iterator(); entry.increment(bad)) {
    const fs::path extension = entry->path().extension();
    if (extension == ".sst" || extension == ".blob") tables.push_back(entry->path());
  }
  return tables;
}

bool SyncToDisk(const fs::path& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  const bool synced = fsync(file) == 0;
  close(file);
  return synced;
}

// Seconds from the intent of a move to each later stage, from the placement log.
report::TimedMove StageTimes(BenchCluster& cluster, const admin::Move& move) {
  const std::string id = CellText(move.id);
  if (!move.done()) {
    throw BenchFailure({Errc::kConflict, "move " + id + " was rolled back: " +
                                             WordedCell(move.error, move.error_text)});
  }
  const auto log = cluster.Call<admin::Decrees>("GET", "decrees?from=" + id);
  const auto at = [&](const std::string& kind) {
    for (const admin::Decree& decree : log.decrees) {
      const bool ours = decree.move == move.id && decree.outcome == "ok";
      if (ours && decree.kind == kind) return static_cast<double>(decree.time) / 1000;
    }
    throw BenchFailure({Errc::kIo, "no " + kind + " decree in the placement log for move " + id});
  };
  const double intent = at("move_intent");
  return {.bytes = move.bytes_total,
          .switch_pause_ms = move.switch_pause_ms,
          .catch_up_s = at("move_catch_up") - intent,
          .verify_s = at("move_verify") - intent,
          .seal_s = at("move_seal") - intent,
          .done_s = at("move_done") - intent};
}

// cp and sync of the files where the move has left them, hot as it left them. Each copy is synced
// by itself: a sync of everything would also wait for what the nodes write.
Status CopyFiles(const std::string& data, report::TimedMove& times) {
  const fs::path copies = data + ".copies";
  double bytes = 0;
  std::error_code bad;
  fs::create_directory(copies, bad);
  ::sync();  // what others have still to write is not the copy's
  const auto began = Clock::now();
  std::size_t number = 0;
  for (const fs::path& table : TablesBelow(data)) {
    const fs::path copy = copies / std::to_string(++number);
    fs::copy_file(table, copy, bad);
    if (bad == std::errc::no_such_file_or_directory) continue;  // compacted away meanwhile
    if (bad) return Error(Errc::kIo, "cannot copy " + table.string() + ": " + bad.message());
    if (!SyncToDisk(copy)) return Error(Errc::kIo, "cannot sync " + copy.string());
    bytes += static_cast<double>(fs::file_size(copy, bad));
  }
  if (!SyncToDisk(copies)) return Error(Errc::kIo, "cannot sync " + copies.string());
  times.copy_s = Seconds(Clock::now() - began);
  times.copy_bytes = bytes;
  fs::remove_all(copies, bad);
  return {};
}

using TimedMoves = std::vector<report::TimedMove>;
using MoveFigure = double report::TimedMove::*;

// Of one figure of all moves, divided by another if that is given.
double MedianOf(const TimedMoves& moves, MoveFigure figure, MoveFigure per = nullptr) {
  std::vector<double> figures;
  for (const report::TimedMove& one : moves)
    figures.push_back(Share(one.*figure, per != nullptr ? one.*per : 1));
  return RangeOf(figures).median;
}

// Of the files' bytes a second up to a moment of the move, alone and against the copy.
report::MoveSpeed SpeedUpTo(const TimedMoves& moves, MoveFigure moment) {
  return {.seconds = MedianOf(moves, moment),
          .mib_per_s = MedianOf(moves, &report::TimedMove::copy_bytes, moment) / (1 << 20),
          .of_copy = MedianOf(moves, &report::TimedMove::copy_s, moment)};
}

}  // namespace

// Two nodes and one shard of one copy, so that a move carries it from process to process.
BenchResult<report::Move> RunBench(Context& context, const MoveBenchArgs& args) {
  BenchCluster cluster(context, args, kMoveTimeout);
  cluster.Set({{"replicas", 1}, {"rebalance", "off"}, {"move_rate_bytes_per_s", kHighestRate}});
  OrThrow(cluster.local()->AddNode());
  const std::uint64_t keys = std::max<std::uint64_t>(1, (args.mib << 20) / args.value_bytes);
  cluster.Say("fill: " + std::to_string(keys) + " keys of " + FormatBytes(args.value_bytes));
  OrThrow(Dataset({keys, args.value_bytes, Dataset::Numbered(kBenchPrefix)}).Fill(cluster.db()));
  TimedMoves moves;
  for (std::uint32_t i = 0; i < args.moves; ++i) {
    const DemoNode& from = cluster.local()->nodes()[i % 2];
    const DemoNode& to = cluster.local()->nodes()[1 - i % 2];
    const admin::Move move = cluster.Move({ShardId{0}, from.id, to.id});
    report::TimedMove& times = moves.emplace_back(StageTimes(cluster, move));
    OrThrow(CopyFiles(to.data, times));
    cluster.Say("move " + CellText(move.id) + ": " + FormatBytes(static_cast<double>(times.bytes)) +
                " in " + FormatSeconds(times.done_s) + ", cp and sync " +
                FormatSeconds(times.copy_s));
  }
  cluster.Stop();
  report::Move run{cluster.Header("move")};
  run.settings = {.mib = args.mib, .value_bytes = args.value_bytes, .moves = args.moves};
  run.moves = moves;
  run.copy_mib_per_s = SpeedUpTo(moves, &report::TimedMove::copy_s).mib_per_s;
  run.up_to_catch_up = SpeedUpTo(moves, &report::TimedMove::catch_up_s);
  run.up_to_verify = SpeedUpTo(moves, &report::TimedMove::verify_s);
  run.verified = SpeedUpTo(moves, &report::TimedMove::seal_s);
  run.done = SpeedUpTo(moves, &report::TimedMove::done_s);
  run.targets = MoveTargets(run);
  return {run};
}

}  // namespace decree::cli
