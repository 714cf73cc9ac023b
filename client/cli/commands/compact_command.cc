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

std::string CountOfReplicas(double count) {
  return FormatCount(count) + (count == 1 ? " replica" : " replicas");
}

std::string CompactionSizes(const json::value& compaction) {
  return FormatBytes(Number(compaction, "bytes_before")) + " before, " +
         FormatBytes(Number(compaction, "bytes_after")) + " after";
}

int PrintCompaction(Context& context, const json::value& compaction) {
  const json::array& problems = List(compaction, "problems");
  for (const json::value& problem : problems) {
    const auto replicas = static_cast<double>(List(problem, "shards").size());
    context.err << "error: " << CountOfReplicas(replicas) << " on node " << Field(problem, "node")
                << ' ' << Field(problem, "state") << ": " << Printable(Field(problem, "detail"))
                << '\n';
  }
  if (context.json_wanted()) {
    context.out << JsonText(compaction) << '\n';
  } else {
    const double reclaimed = Number(compaction, "bytes_before") - Number(compaction, "bytes_after");
    context.out << "compacted " << FormatCount(Number(compaction, "replicas_done")) << " of "
                << CountOfReplicas(Number(compaction, "replicas_total")) << ": "
                << CompactionSizes(compaction) << ", " << FormatBytes(std::max(reclaimed, 0.0))
                << " reclaimed\n";
  }
  return problems.empty() ? kExitOk : kExitError;
}

// Polls until `compaction` has finished. False: the cluster no longer knows it.
Result<bool> AwaitCompaction(Context& context, json::value& compaction) {
  const std::string target = "/v1/admin/compact/" + Field(compaction, "id");
  constexpr std::uint64_t kSteps = 1000;  // the number of replicas grows if another request joins
  Progress progress(context.err, context.err_is_terminal, "compact", kSteps);
  while (Field(compaction, "state") == "running") {
    const double ended = Number(compaction, "replicas_done") +
                         Number(compaction, "replicas_skipped") +
                         Number(compaction, "replicas_failed");
    const double total = std::max(Number(compaction, "replicas_total"), 1.0);
    progress.Update(static_cast<std::uint64_t>(ended / total * kSteps),
                    FormatCount(ended) + " of " + CountOfReplicas(total));
    std::this_thread::sleep_for(kCompactPollInterval);
    if (Interrupted()) return GivenUp();
    const auto reply = context.db().Admin("GET", target, {}, context.patience());
    if (!reply) return reply.error();
    if (reply->status == kHttpNotFound) return false;
    boost::system::error_code malformed;
    compaction = json::parse(reply->body, malformed);
    if (malformed || reply->status >= 400) {
      return Error(Errc::kUnavailable,
                   "cannot read the progress of the compaction: " +
                       (malformed ? Excerpt(reply->body) : Field(compaction, "detail")));
    }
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
    if (!reply) return context.Fail(reply.error());
    boost::system::error_code malformed;
    json::value compaction = json::parse(reply->body, malformed);
    if (malformed) {
      return context.FailWith(kExitError,
                              "the response is not valid JSON: " + Excerpt(reply->body));
    }
    if (reply->status >= 400) {
      return context.FailWith(ExitOfStatus(reply->status),
                              Field(compaction, "code") + ": " + Field(compaction, "detail"));
    }
    const Result<bool> finished = AwaitCompaction(context, compaction);
    if (Interrupted()) {
      return context.FailWith(kExitInterrupted, "interrupted; the compaction continues",
                              "run the command again to follow its progress");
    }
    if (!finished) return context.Fail(finished.error());
    if (!*finished) continue;
    const json::array snapshots = SnapshotsWithOldData(context, shard);
    AddSnapshots(compaction, snapshots);
    const int exit = PrintCompaction(context, compaction);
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
