// check: are all replicas of a shard equal, and does each have as many keys as it counts?
#include <iostream>
#include <map>
#include <set>
#include <utility>

#include "client/bulk/known_ranges.h"
#include "client/cli/command_tree.h"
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
  std::size_t mismatched = 0;
};

// The placement group is not one of the cluster's shards, so it is counted apart. Plain output
// always begins with a number of shards, which scripts may read.
void PrintVerdict(Context& context, CheckCounts shards, CheckCounts placement) {
  const bool table = context.format() == Format::kTable;
  if (!table && shards.total == 0) shards = std::exchange(placement, {});
  const std::string all = std::to_string(shards.total) + (shards.total == 1 ? " shard" : " shards");
  std::ostream& out = context.out;
  if (shards.different > 0) out << shards.different << " of " << all << " not equal\n";
  if (shards.mismatched > 0) out << shards.mismatched << " of " << all << " failed the key count\n";
  if (shards.unchecked > 0) out << shards.unchecked << " of " << all << " could not be checked\n";
  if (placement.different > 0) out << "the placement group is not equal\n";
  if (placement.unchecked > 0) out << "the placement group could not be checked\n";
  if (shards.different + shards.unchecked + shards.mismatched > 0) return;
  if (placement.different + placement.unchecked > 0) return;
  if (shards.total > 0) out << all;
  if (table && placement.total > 0)
    out << (shards.total > 0 ? " and " : "") << "the placement group";
  out << ": all replicas are equal\n";
}

// "shard 3", "shards 3, 5 and the placement group" or "64 shards"
std::string CheckedShardNames(std::vector<std::string> shards) {
  constexpr std::size_t kMostListed = 8;
  const bool placement = std::erase(shards, "placement") > 0;
  if (shards.empty()) return "the placement group";
  const std::string named =
      shards.size() > kMostListed
          ? std::to_string(shards.size()) + " shards"
          : (shards.size() == 1 ? "shard " : "shards ") + Joined(shards, ", ");
  return placement ? named + " and the placement group" : named;
}

// One dead node is the problem of many shards, so each cause gets one line.
class CheckProblems {
 public:
  void Add(const ShardCheck& check) {
    for (const std::string& why : check.missing) {
      shards_["not all replicas were compared: " + why].push_back(check.shard);
    }
    if (check.missing.empty() && !check.problem.empty()) {
      shards_[check.problem].push_back(check.shard);
    }
    if (!check.mismatch.empty()) {
      mismatches_.emplace_back(check.shard, check.mismatch);
      advice_[check.advice].push_back(check.shard);
    }
    if (check.uncounted) uncounted_.push_back(check.shard);
  }
  void Print(Context& context) const {
    for (const auto& [problem, shards] : shards_) {
      context.FailWith(kExitError, CheckedShardNames(shards) + ": " + problem);
    }
    for (const auto& [shard, mismatch] : mismatches_) {
      context.FailWith(kExitError, CheckedShardNames({shard}) + ": " + mismatch);
    }
    for (const auto& [advice, shards] : advice_) {
      context.FailWith(kExitError, CheckedShardNames(shards) + ": " + advice);
    }
    if (uncounted_.empty()) return;
    context.Note(CheckedShardNames(uncounted_) +
                 ": not every replica counted its keys. That needs readable files, and the "
                 "end of the recount after a split.");
  }
  std::size_t uncounted() const { return uncounted_.size(); }

 private:
  std::map<std::string, std::vector<std::string>> shards_;  // by problem
  std::vector<std::pair<std::string, std::string>> mismatches_;
  std::map<std::string, std::vector<std::string>> advice_;  // the shards, by advice
  std::vector<std::string> uncounted_;
};

// A parent that splits before its turn is compared without the rows of its child.
std::vector<std::string> UnlistedShards(Context& context, Progress& progress,
                                        const std::vector<std::string>& listed) {
  const auto answer =
      bulk::CallAdmin<admin::Shards>(context.db(), "GET", "shards", nullptr, context.patience());
  if (!answer) {
    progress.EndLine();
    context.err << "warning: could not look for shards that split during the check\n";
    return {};
  }
  const std::set<std::string> known(listed.begin(), listed.end());
  std::vector<std::string> unlisted;
  for (const admin::Shard& shard : answer->shards) {
    if (!known.contains(CellText(shard.id))) unlisted.push_back(CellText(shard.id));
  }
  return unlisted;
}

int CheckAll(Context& context, std::vector<std::string> shards) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  Progress progress(context.err, context.err_is_terminal, "check", shards.size());
  json::array answers;
  std::uint32_t bad = 0;
  std::uint32_t unchecked = 0;
  CheckCounts of_shards;
  CheckCounts of_placement;
  CheckProblems problems;
  int exit = kExitOk;  // of the first shard that could not be checked
  for (std::size_t i = 0; i < shards.size(); ++i) {
    // The placement group follows all shards. An incomplete check need not wait for their list.
    if (i > 0 && shards[i] == "placement" && unchecked == 0 && !Interrupted()) {
      const std::vector<std::string> children = UnlistedShards(context, progress, shards);
      shards.insert(shards.end() - 1, children.begin(), children.end());
    }
    const std::string& shard = shards[i];
    const auto check = Interrupted() ? Result<ShardCheck>(GivenUp())
                                     : CheckShard(context.db(), shard, context.patience());
    if (!check) {
      progress.EndLine();
      problems.Print(context);
      return Interrupted() ? kExitInterrupted : context.Fail(check.error());
    }
    answers.push_back(check->answer.json);
    CheckCounts& counts = shard == "placement" ? of_placement : of_shards;
    ++counts.total;
    if (!check->equal) ++(check->different ? counts.different : counts.unchecked);
    if (!check->mismatch.empty()) ++counts.mismatched;
    if (check->different) {
      ++bad;
    } else if (!check->equal && unchecked++ == 0) {
      exit = check->status >= 400 ? ExitOfStatus(check->status) : kExitUnreachable;
    }
    problems.Add(*check);
    progress.Update(answers.size());
  }
  progress.Finish(shards.size());
  problems.Print(context);
  if (context.json_wanted()) {
    const json::object answer{{"shards", answers},
                              {"different", bad},
                              {"unchecked", unchecked},
                              {"mismatched", of_shards.mismatched},
                              {"uncounted", problems.uncounted()}};
    context.out << JsonText(answer) << '\n';
  } else {
    PrintVerdict(context, of_shards, of_placement);
  }
  return bad == 0 && of_shards.mismatched == 0 ? exit : static_cast<int>(kExitError);
}

int Check(Context& context, const std::string& shard) {
  if (!shard.empty()) return CheckAll(context, {shard});
  const auto count = context.db().ShardCount();
  if (!count) return context.Fail(count.error());
  std::vector<std::string> shards;
  for (const ShardAtDepth each : bulk::KnownRanges(context.db(), *count).All()) {
    shards.push_back(ToString(each.id));
  }
  shards.emplace_back("placement");
  return CheckAll(context, std::move(shards));
}

}  // namespace

void AddCheckCommand(CLI::App& app, Context& context) {
  auto shard = std::make_shared<std::string>();
  auto* check = app.add_subcommand(
      "check",
      "Verify that the replicas of each shard hold the same data.\n"
      "Compares their digests at the same slot. Exits with status 1 if they differ,\n"
      "or if a replica's rows disagree with its own key count.");
  check->add_option("--shard", *shard, "Check only this shard: a number, or \"placement\".")
      ->type_name("SHARD")
      ->check(ShardNames());
  check->callback(
      [&context, shard] { context.run = [shard](Context& c) { return Check(c, *shard); }; });
}

}  // namespace decree::cli
