// check: are all replicas of a shard equal?
#include <iostream>
#include <utility>

#include "client/cli/bulk/known_ranges.h"
#include "client/cli/commands/checker.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"

namespace decree::cli {
namespace {

struct CheckCounts {
  std::size_t total = 0;
  std::size_t different = 0;
  std::size_t unchecked = 0;
};

// The placement group is not one of the cluster's shards, so it is counted apart. Plain output
// always begins with a number of shards, which scripts may read.
void PrintVerdict(Context& context, CheckCounts shards, CheckCounts placement) {
  const bool table = context.format() == Format::kTable;
  if (!table && shards.total == 0) shards = std::exchange(placement, {});
  const std::string all = std::to_string(shards.total) + (shards.total == 1 ? " shard" : " shards");
  std::ostream& out = context.out;
  if (shards.different > 0) out << shards.different << " of " << all << " not equal\n";
  if (shards.unchecked > 0) out << shards.unchecked << " of " << all << " could not be checked\n";
  if (placement.different > 0) out << "the placement group is not equal\n";
  if (placement.unchecked > 0) out << "the placement group could not be checked\n";
  if (shards.different + shards.unchecked + placement.different + placement.unchecked > 0) return;
  if (shards.total > 0) out << all;
  if (table && placement.total > 0)
    out << (shards.total > 0 ? " and " : "") << "the placement group";
  out << ": all replicas are equal\n";
}

int CheckAll(Context& context, const std::vector<std::string>& shards) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  Progress progress(context.err, context.err_is_terminal, "check", shards.size());
  json::array answers;
  std::uint32_t bad = 0;
  std::uint32_t unchecked = 0;
  CheckCounts of_shards;
  CheckCounts of_placement;
  int exit = kExitOk;  // of the first shard that could not be checked
  for (const std::string& shard : shards) {
    if (Interrupted()) return kExitInterrupted;
    const auto check = CheckShard(context.db(), shard, context.patience());
    if (!check) return context.Fail(check.error());
    answers.push_back(check->answer);
    CheckCounts& counts = shard == "placement" ? of_placement : of_shards;
    ++counts.total;
    if (!check->equal) ++(check->different ? counts.different : counts.unchecked);
    if (check->different) {
      ++bad;
    } else if (!check->equal && unchecked++ == 0) {
      exit = check->status >= 400 ? ExitOfStatus(check->status) : kExitUnreachable;
    }
    if (!check->problem.empty()) {
      context.err << "error: " << (shard == "placement" ? "the placement group" : "shard " + shard)
                  << ": " << Printable(check->problem) << '\n';
    }
    progress.Update(answers.size());
  }
  progress.Finish(shards.size());
  if (context.json_wanted()) {
    const json::object answer{{"shards", answers}, {"different", bad}, {"unchecked", unchecked}};
    context.out << JsonText(answer) << '\n';
  } else {
    PrintVerdict(context, of_shards, of_placement);
  }
  return bad == 0 ? exit : static_cast<int>(kExitError);
}

int Check(Context& context, const std::string& shard) {
  if (!shard.empty()) return CheckAll(context, {shard});
  const auto count = context.db().ShardCount();
  if (!count) return context.Fail(count.error());
  std::vector<std::string> shards;
  for (const ShardAtDepth each : KnownRanges(context.db(), *count).All()) {
    shards.push_back(ToString(each.id));
  }
  shards.emplace_back("placement");
  return CheckAll(context, shards);
}

}  // namespace

void AddCheckCommand(CLI::App& app, Context& context) {
  auto shard = std::make_shared<std::string>();
  auto* check = app.add_subcommand(
      "check",
      "Verify that the replicas of each shard hold the same data.\n"
      "Compares their digests at the same slot. Exits with status 1 if they differ.");
  check->add_option("--shard", *shard, "Check only this shard: a number, or \"placement\".")
      ->type_name("SHARD")
      ->check(ShardNames());
  check->callback(
      [&context, shard] { context.run = [shard](Context& c) { return Check(c, *shard); }; });
}

}  // namespace decree::cli
