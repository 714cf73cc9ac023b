// restore: a backup into a new cluster of any size, or one of its prefixes into any cluster.
#include <iostream>

#include "client/backup/copy/shard_gaps.h"
#include "client/backup/location/fetch.h"
#include "client/backup/restore/prefix_restore.h"
#include "client/backup/restore/restore.h"
#include "client/cli/bulk/backup_target.h"
#include "client/cli/bulk/resumable_job.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "kv/base/check.h"
#include "kv/base/shell_word.h"
#include "kv/base/time_text.h"

namespace decree::cli {
namespace {

struct RestoreArgs {
  std::string source;
  BackupChoice choice;
  std::optional<std::string> prefix;
  bool hex = false;
  bool overwrite = false;
  bool resume = false;
  bool accept_loss = false;
};

class RestoreCommand {
 public:
  RestoreCommand(Context& context, CLI::App& command, const RestoreArgs& args, BackupTarget source)
      : context_(context),
        args_(args),
        source_(std::move(source)),
        job_(command, args.source,
             {.per_run = {"--accept-loss", "--at", "--scratch", "--prefix", "--hex",
                          "--overwrite"}}) {
    DECREE_CHECK(job_.options().empty());  // a restore has no state file to remember any in
  }

  int FromDirectory();
  int FromLocation();

 private:
  std::optional<int> RefuseTarget();
  int Write(const Backup& backup);
  int Report(const bulk::RestoreReport& run);
  std::string NextStep(const Error& error) const;

  Context& context_;
  const RestoreArgs& args_;
  const BackupTarget source_;
  const ResumableJob job_;
  std::uint64_t time_ms_ = 0;  // of the backup
};

int RestoreCommand::FromDirectory() {
  const auto backup = Backup::OpenPartial(source_.text);
  if (!backup) {
    return context_.FailWith(ExitOf(backup.error().code()), backup.error().ToString(),
                             HintForDirectory(source_.text));
  }
  if (const ShardGaps gaps = backup->manifest().GapsById(); !gaps.empty()) {
    const std::string what = source_.text + " is a partial backup: " + bulk::DescribeGaps(gaps);
    if (!args_.accept_loss) {
      return context_.FailWith(kExitPrecondition, what,
                               "add --accept-loss to restore what it holds");
    }
    context_.err << "decree: warning: " << Printable(what) << '\n';
  }
  if (const auto refused = RefuseTarget()) return *refused;
  time_ms_ = backup->manifest().begun_ms;
  context_.err << "restoring the backup of " << FormatRfc3339(time_ms_) << std::endl;
  const InterruptGuard guard;
  return Write(*backup);
}

int RestoreCommand::FromLocation() {
  int exit = kExitOk;
  const auto chosen = ChooseBackup(context_, source_, args_.choice, &exit);
  if (!chosen) return exit;
  if (const auto refused = RefuseTarget()) return *refused;
  time_ms_ = chosen->index.id.time_ms;
  context_.err << "restoring the backup of " << FormatRfc3339(time_ms_) << std::endl;
  const InterruptGuard guard;  // outlives the scratch directory, so that Ctrl-C removes it
  const auto fetched =
      bulk::FetchToScratch(chosen->repository, chosen->index, args_.choice.ScratchParent(),
                           ShowPhases(context_.err, context_.err_is_terminal));
  if (!fetched) {
    const std::string scratch = HintForScratch(fetched.error());
    return FailAtLocation(context_, source_, fetched.error(),
                          scratch.empty() ? NextStep(fetched.error()) : scratch);
  }
  exit = Write(fetched->backup);
  if (exit != kExitOk || args_.prefix) return exit;
  const Result<std::uint64_t> cluster = FetchClusterId(context_);
  if (cluster && *cluster == chosen->index.id.cluster) return exit;
  context_.out.flush();
  context_.err << "note: the backup was made by another cluster. To back this one up to the same "
                  "location, run `decree backup --take-over "
               << ShellPath(source_.text) << "` once\n";
  return exit;
}

// Returns an exit code if the cluster cannot take the restore.
std::optional<int> RestoreCommand::RefuseTarget() {
  if (args_.prefix) {
    const auto shards = context_.db().ShardCount();
    return shards ? std::nullopt : std::optional(context_.Fail(shards.error()));
  }
  const Status target =
      bulk::CheckRestoreTarget({args_.resume, context_.patience()}, context_.db());
  if (target) return std::nullopt;
  if (target.error() != Errc::kPreconditionFailed) return context_.Fail(target.error());
  return context_.FailWith(kExitPrecondition, target.error().detail(),
                           "restore into a new cluster, or add --resume to continue an interrupted "
                           "restore; to get back some keys, use --prefix");
}

int RestoreCommand::Write(const Backup& backup) {
  const auto timeout = context_.patience();
  const auto progress = [this] { return ShowPhases(context_.err, context_.err_is_terminal); };
  const auto done = args_.prefix
                        ? bulk::RestorePrefix({*args_.prefix, args_.overwrite, timeout, progress()},
                                              backup, context_.db())
                        : bulk::Restore({args_.resume, timeout, progress()}, backup, context_.db());
  if (done) return Report(*done);
  return context_.FailWith(ExitOf(done.error().code()), done.error().ToString(),
                           NextStep(done.error()));
}

int RestoreCommand::Report(const bulk::RestoreReport& run) {
  if (args_.prefix && run.records + run.skipped + run.expired == 0) {
    context_.err << "decree: warning: the backup has no key with this prefix\n";
  }
  std::ostream& out = context_.out;
  if (context_.json_wanted()) {
    const json::object answer{{"records", run.records}, {"expired", run.expired},
                              {"digest", run.digest},   {"shards", run.shards},
                              {"time", time_ms_},       {"skipped", run.skipped}};
    out << json::serialize(answer) << '\n';
    return kExitOk;
  }
  out << FormatCount(static_cast<double>(run.records));
  if (args_.prefix) {
    out << (run.records == 1 ? " record restored" : " records restored");
  } else {
    out << " records in " << run.shards << (run.shards == 1 ? " shard" : " shards")
        << (context_.format() == Format::kPlain ? ", read back and equal"
                                                : ", restored and verified");
  }
  if (args_.prefix || source_.location) out << " from the backup of " << FormatRfc3339(time_ms_);
  if (run.skipped > 0) {
    out << "; " << FormatCount(static_cast<double>(run.skipped)) << " already existed";
  }
  if (run.expired > 0) out << "; " << run.expired << " had expired";
  out << '\n';
  return kExitOk;
}

std::string RestoreCommand::NextStep(const Error& error) const {
  // A later run must not choose a newer backup.
  JobOptions pinned;
  if (source_.location) pinned["--at"] = FormatRfc3339(time_ms_);
  if (error == Errc::kCorruption) {
    if (source_.location) return "choose an earlier backup with --at; see `decree backups list`";
    return "run `decree backup verify " + ShellPath(source_.text) + "` to list the damaged shards";
  }
  if (!args_.prefix && (error == Errc::kConflict || error == Errc::kPreconditionFailed)) {
    return "restore into a new cluster that no other client writes to";
  }
  return "fix the cause, then run `" + job_.ResumeCommandWith(pinned) + "`";
}

int Restore(Context& context, CLI::App& command, RestoreArgs args) {
  if ((args.overwrite || args.hex) && !args.prefix) {
    return context.FailWith(kExitUsage,
                            std::string(args.hex ? "--hex" : "--overwrite") + " needs --prefix");
  }
  if (const std::string given = args.prefix.value_or("");
      args.hex && !FromHex(given, &*args.prefix)) {
    return context.FailWith(kExitUsage,
                            "--hex requires pairs of hex digits, found '" + Excerpt(given) + "'");
  }
  const auto source = ParseTarget(context, args.source, TargetUse::kRead);
  if (!source || !args.choice.Check(context, *source)) return kExitUsage;
  RestoreCommand restore(context, command, args, *source);
  return source->location ? restore.FromLocation() : restore.FromDirectory();
}

}  // namespace

void AddRestoreCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<RestoreArgs>();
  auto* restore =
      app.add_subcommand("restore",
                         "Restore a backup into an empty cluster of any size, or one prefix into "
                         "any cluster.\n"
                         "Values and remaining TTLs are restored. Keys get new, higher versions.");
  restore->add_option("DIR|URL", args->source, "Backup directory or location.")->required();
  args->choice.AddAtOption(*restore);
  args->choice.AddScratchOption(*restore,
                                "Where a backup from a location is stored during the restore. It "
                                "needs the backup's size. The default is $TMPDIR or /var/tmp.");
  AddOptionalText(*restore, "--prefix", args->prefix,
                  "Restore only the keys with this prefix, into a cluster that may be in use. This "
                  "keeps existing keys, deletes nothing, and is not atomic.")
      ->type_name("PREFIX");
  restore->add_flag("--overwrite", args->overwrite, "With --prefix, replace existing keys.");
  restore->add_flag("--hex", args->hex, "Read PREFIX as hex digits.");
  restore->add_flag("--resume", args->resume, "Continue an interrupted restore.");
  restore->add_flag("--accept-loss,--partial", args->accept_loss,
                    "Restore a partial backup, which may lack acknowledged writes.");
  restore->callback([&context, restore, args] {
    context.run = [restore, args](Context& c) { return Restore(c, *restore, *args); };
  });
}

}  // namespace decree::cli
