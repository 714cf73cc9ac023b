// restore: a backup into a new cluster of any size.
#include <iostream>

#include "client/bulk/restore.h"
#include "client/bulk/shard_gaps.h"
#include "client/cli/bulk/resumable_job.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "kv/base/check.h"

namespace decree::cli {
namespace {

struct RestoreArgs {
  std::string directory;
  bool resume = false;
  bool accept_loss = false;
};

int Report(Context& context, const bulk::RestoreReport& run) {
  const json::object answer{{"records", run.records},
                            {"expired", run.expired},
                            {"digest", run.digest},
                            {"shards", run.shards}};
  if (context.json_wanted()) {
    context.out << json::serialize(answer) << '\n';
    return kExitOk;
  }
  const char* const state =
      context.format() == Format::kPlain ? ", read back and equal" : ", restored and verified";
  context.out << FormatCount(static_cast<double>(run.records)) << " records in " << run.shards
              << (run.shards == 1 ? " shard" : " shards") << state;
  if (run.expired > 0) context.out << "; " << run.expired << " had expired";
  context.out << '\n';
  return kExitOk;
}

std::string NextStep(const Error& error, const std::string& directory, const ResumableJob& job) {
  if (error == Errc::kCorruption) {
    return "run `decree backup verify " + ShellWord(directory) + "` to list the damaged shards";
  }
  if (error == Errc::kConflict || error == Errc::kPreconditionFailed) {
    return "restore into a new cluster that no other client writes to";
  }
  return "fix the cause, then run `" + job.ResumeCommand() + "`";
}

int Restore(Context& context, CLI::App& command, const RestoreArgs& args) {
  // Without --accept-loss, a run of a partial backup is refused, so the option cannot get lost.
  const ResumableJob job(command, args.directory, {.per_run = {"--accept-loss"}});
  DECREE_CHECK(job.options().empty());  // a restore has no state file to remember any in
  const auto backup = Backup::OpenPartial(args.directory);
  if (!backup) return context.FailWith(ExitOf(backup.error().code()), backup.error().ToString());
  if (const ShardGaps gaps = backup->manifest().GapsById(); !gaps.empty()) {
    const std::string what = args.directory + " is a partial backup: " + bulk::DescribeGaps(gaps);
    if (!args.accept_loss) {
      return context.FailWith(kExitPrecondition, what,
                              "add --accept-loss to restore what it holds");
    }
    context.err << "decree: warning: " << Printable(what) << '\n';
  }
  const Status target = bulk::CheckRestoreTarget({args.resume, context.patience()}, context.db());
  if (!target && target.error() == Errc::kPreconditionFailed) {
    return context.FailWith(
        kExitPrecondition, target.error().detail(),
        "restore into a new cluster, or add --resume to continue an interrupted restore");
  }
  if (!target) return context.Fail(target.error());
  const InterruptGuard guard;
  const auto done = bulk::Restore(
      {args.resume, context.patience(), ShowPhases(context.err, context.err_is_terminal)}, *backup,
      context.db());
  if (done) return Report(context, *done);
  return context.FailWith(ExitOf(done.error().code()), done.error().ToString(),
                          NextStep(done.error(), args.directory, job));
}

}  // namespace

void AddRestoreCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<RestoreArgs>();
  auto* restore =
      app.add_subcommand("restore",
                         "Restore a backup into an empty cluster of any size.\n"
                         "Values and remaining TTLs are restored. Keys get new, higher versions.");
  restore->add_option("DIR", args->directory, "Backup directory.")->required();
  restore->add_flag("--resume", args->resume, "Continue an interrupted restore.");
  restore->add_flag("--accept-loss,--partial", args->accept_loss,
                    "Restore a partial backup, which may lack acknowledged writes.");
  restore->callback([&context, restore, args] {
    context.run = [restore, args](Context& c) { return Restore(c, *restore, *args); };
  });
}

}  // namespace decree::cli
