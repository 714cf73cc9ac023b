// compact: reclaims the disk space of deleted data on every replica.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <thread>

#include "client/cli/commands/snapshot_list.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"

namespace decree::cli {
namespace {

constexpr auto kCompactPollInterval = std::chrono::milliseconds(100);
// A new placement leader does not know the compaction, so it is requested again.
constexpr int kMaxCompactRestarts = 3;
constexpr std::uint32_t kHttpNotFound = 404;

using Compaction = Parsed<admin::Compaction>;

std::string CountOfReplicas(std::uint64_t count) {
  return FormatCount(static_cast<double>(count)) + (count == 1 ? " replica" : " replicas");
}

int PrintCompaction(Context& context, const Compaction& compaction) {
  for (const admin::CompactionProblem& problem : compaction.problems) {
    context.err << "error: " << CountOfReplicas(problem.shards.size()) << " on node "
                << problem.node << ' ' << problem.state << ": " << Printable(problem.detail)
                << '\n';
  }
  if (context.json_wanted()) {
    context.out << JsonText(compaction.json) << '\n';
  } else {
    const auto before = static_cast<double>(compaction.bytes_before);
    const auto after = static_cast<double>(compaction.bytes_after);
    context.out << "compacted " << FormatCount(static_cast<double>(compaction.replicas_done))
                << " of " << CountOfReplicas(compaction.replicas_total) << ": "
                << FormatBytes(before) << " before, " << FormatBytes(after) << " after, "
                << FormatBytes(std::max(before - after, 0.0)) << " reclaimed\n";
  }
  return compaction.problems.empty() ? kExitOk : kExitError;
}

// Polls until `compaction` has finished. False: the cluster no longer knows it.
Result<bool> AwaitCompaction(Context& context, Compaction& compaction) {
  const std::string target = "/v1/admin/compact/" + CellText(compaction.id);
  constexpr std::uint64_t kSteps = 1000;  // the number of replicas grows if another request joins
  Progress progress(context.err, context.err_is_terminal, "compact", kSteps);
  while (compaction.state == "running") {
    const std::uint64_t ended =
        compaction.replicas_done + compaction.replicas_skipped + compaction.replicas_failed;
    const std::uint64_t total = std::max<std::uint64_t>(compaction.replicas_total, 1);
    progress.Update(ended * kSteps / total,
                    FormatCount(static_cast<double>(ended)) + " of " + CountOfReplicas(total));
    std::this_thread::sleep_for(kCompactPollInterval);
    if (Interrupted()) return GivenUp();
    const auto reply = context.db().Admin("GET", target, {}, context.patience());
    if (!reply) return reply.error();
    if (reply->status == kHttpNotFound) return false;
    auto next = bulk::ParseAnswer<admin::Compaction>(reply);
    if (!next) {
      return Error(Errc::kUnavailable,
                   "cannot read the progress of the compaction: " + next.error().detail());
    }
    compaction = *std::move(next);
  }
  if (context.err_is_terminal) progress.Finish(kSteps);
  return true;
}

int RunCompact(Context& context, const std::string& shard) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  json::object request;
  if (!shard.empty()) request["shard"] = shard;
  for (int restarts = 0; restarts <= kMaxCompactRestarts; ++restarts) {
    if (restarts > 0) context.err << "the placement leader changed; compacting again\n";
    const auto reply = context.db().Admin("POST", "/v1/admin/compact", json::serialize(request),
                                          context.patience());
    int exit = kExitOk;
    std::optional<Compaction> compaction = context.AdminAnswer<admin::Compaction>(reply, &exit);
    if (!compaction) return exit;
    const Result<bool> finished = AwaitCompaction(context, *compaction);
    if (Interrupted()) {
      return context.FailWith(kExitInterrupted, "interrupted; the compaction continues",
                              "run the command again to follow its progress");
    }
    if (!finished) return context.Fail(finished.error());
    if (!*finished) continue;
    const SnapshotList snapshots = SnapshotsWithOldData(context, shard);
    AddSnapshots(compaction->json, snapshots);
    exit = PrintCompaction(context, *compaction);
    WarnOfSnapshots(context, snapshots,
                    "the space of deleted and overwritten data is still needed by");
    return exit;
  }
  return context.FailWith(kExitError, "the placement leader changed during every attempt",
                          "check `decree status`, then run the command again");
}

}  // namespace

void AddCompactCommand(CLI::App& app, Context& context) {
  auto shard = std::make_shared<std::string>();
  auto* compact = app.add_subcommand(
      "compact",
      "Reclaim the disk space of deleted, expired and overwritten data.\n"
      "Compacts every replica while it serves requests, and waits for the result. Exits with "
      "status 1 if a replica was skipped or failed.");
  compact->add_option("--shard", *shard, "Compact only this shard: a number, or \"placement\".")
      ->type_name("SHARD")
      ->check(ShardNames());
  compact->callback(
      [&context, shard] { context.run = [shard](Context& c) { return RunCompact(c, *shard); }; });
}

}  // namespace decree::cli
