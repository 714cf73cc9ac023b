// check: are all replicas of a shard equal?
#include <iostream>

#include "client/cli/commands/checker.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"

namespace decree::cli {
namespace {

void PrintVerdict(std::ostream& out, std::size_t shards, std::uint32_t bad,
                  std::uint32_t unchecked) {
  const std::string of = " of " + std::to_string(shards) + (shards == 1 ? " shard" : " shards");
  if (bad == 0 && unchecked == 0) {
    out << shards << (shards == 1 ? " shard" : " shards") << ": all replicas are equal\n";
  }
  if (bad > 0) out << bad << of << " not equal\n";
  if (unchecked > 0) out << unchecked << of << " could not be checked\n";
}

int CheckAll(Context& context, const std::vector<std::string>& shards) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  Progress progress(context.err, context.err_is_terminal, "check", shards.size());
  json::array answers;
  std::uint32_t bad = 0;
  std::uint32_t unchecked = 0;
  int exit = kExitOk;  // of the first shard that could not be checked
  for (const std::string& shard : shards) {
    if (Interrupted()) return kExitInterrupted;
    const auto check = CheckShard(context.db(), shard, context.patience());
    if (!check) return context.Fail(check.error());
    answers.push_back(check->answer);
    if (check->different) {
      ++bad;
    } else if (!check->equal && unchecked++ == 0) {
      exit = check->status >= 400 ? ExitOfStatus(check->status) : kExitUnreachable;
    }
    if (!check->problem.empty()) {
      context.err << "error: " << (shard == "placement" ? "the placement group" : "shard " + shard)
                  << ": " << check->problem << '\n';
    }
    progress.Update(answers.size());
  }
  progress.Finish(shards.size());
  if (context.json_wanted()) {
    const json::object answer{{"shards", answers}, {"different", bad}, {"unchecked", unchecked}};
    context.out << JsonText(answer) << '\n';
  } else if (context.format() == Format::kTable && shards.back() == "placement" &&
             bad + unchecked == 0) {
    const std::size_t data_shards = shards.size() - 1;
    if (data_shards > 0) {
      context.out << data_shards << (data_shards == 1 ? " shard and " : " shards and ");
    }
    context.out << "the placement group: all replicas are equal\n";
  } else {
    PrintVerdict(context.out, shards.size(), bad, unchecked);
  }
  return bad == 0 ? exit : static_cast<int>(kExitError);
}

int Check(Context& context, const std::string& shard) {
  if (!shard.empty()) return CheckAll(context, {shard});
  const auto count = context.db().ShardCount();
  if (!count) return context.Fail(count.error());
  std::vector<std::string> shards;
  for (std::uint32_t i = 0; i < *count; ++i) shards.push_back(std::to_string(i));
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
