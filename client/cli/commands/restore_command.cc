// restore: a backup into a new cluster of any size, or one of its prefixes into any cluster.
#include <iostream>

#include "client/backup/copy/shard_gaps.h"
#include "client/backup/restore/location_source.h"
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
  bool dry_run = false;
};

class RestoreCommand {
 public:
  RestoreCommand(Context& context, CLI::App& command, const RestoreArgs& args, BackupTarget source)
      : context_(context),
        args_(args),
        source_(std::move(source)),
        job_(command, args.source,
             {.per_run = {"--accept-loss", "--at", "--scratch", "--prefix", "--hex", "--overwrite",
                          "--dry-run"}}) {
    DECREE_CHECK(job_.options().empty());  // a restore has no state file to remember any in
  }

  int FromDirectory();
  int FromLocation();

 private:
  std::optional<int> RefuseTarget();
  int Write(std::unique_ptr<bulk::RestoreSource> opened);
  int ReportDryRun(const bulk::RestoreReport& run);
  int Report(const bulk::RestoreReport& run);
  std::string NextStep(const Error& error) const;

  Context& context_;
  const RestoreArgs& args_;
  const BackupTarget source_;
  const ResumableJob job_;
  std::uint64_t time_ms_ = 0;  // of the backup
};

int RestoreCommand::FromDirectory() {
  auto backup = bulk::OpenDirectorySource(source_.text);
  if (!backup) {
    return context_.FailWith(ExitOf(backup.error().code()), backup.error().ToString(),
                             HintForDirectory(source_.text));
  }
  if (const ShardGaps& gaps = (*backup)->description().gaps; !gaps.empty()) {
    const std::string what = source_.text + " is a partial backup: " + bulk::DescribeGaps(gaps);
    if (!args_.accept_loss) {
      return context_.FailWith(kExitPrecondition, what,
                               "add --accept-loss to restore what it holds");
    }
    context_.err << "decree: warning: " << Printable(what) << '\n';
  }
  return Write(*std::move(backup));
}

int RestoreCommand::FromLocation() {
  int exit = kExitOk;
  const auto chosen = ChooseBackup(context_, source_, args_.choice, &exit);
  if (!chosen) return exit;
  exit = Write(
      bulk::MakeLocationSource(chosen->repository, chosen->index, {args_.choice.ScratchParent()}));
  if (exit != kExitOk || args_.prefix || args_.dry_run) return exit;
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

int RestoreCommand::Write(std::unique_ptr<bulk::RestoreSource> opened) {
  if (const auto refused = RefuseTarget()) return *refused;
  time_ms_ = opened->description().time_ms;
  context_.err << (args_.dry_run ? "reading" : "restoring") << " the backup of "
               << FormatRfc3339(time_ms_) << std::endl;
  const InterruptGuard guard;  // outlives the scratch directory, so that Ctrl-C removes it
  const std::unique_ptr<bulk::RestoreSource> backup = std::move(opened);
  const auto timeout = context_.patience();
  // The progress bar ends its line when it is destroyed, which must precede an error.
  const auto progress = [this] { return ShowPhases(context_.err, context_.err_is_terminal); };
  const auto done = args_.prefix ? bulk::RestorePrefix({*args_.prefix, args_.overwrite, timeout,
                                                        progress(), args_.dry_run},
                                                       *backup, context_.db())
                                 : bulk::Restore({.resume = args_.resume,
                                                  .timeout = timeout,
                                                  .progress = progress(),
                                                  .dry_run = args_.dry_run},
                                                 *backup, context_.db());
  if (done) return Report(*done);
  if (backup->download_failed()) {
    const std::string scratch = HintForScratch(done.error());
    return FailAtLocation(context_, source_, done.error(),
                          scratch.empty() ? NextStep(done.error()) : scratch);
  }
  return context_.FailWith(ExitOf(done.error().code()), done.error().ToString(),
                           NextStep(done.error()));
}

int RestoreCommand::Report(const bulk::RestoreReport& run) {
  if (args_.prefix && run.records + run.skipped + run.expired == 0) {
    context_.err << "decree: warning: the backup has no key with this prefix\n";
  }
  std::ostream& out = context_.out;
  if (context_.json_wanted()) {
    json::object answer{{"records", run.records}, {"expired", run.expired},
                        {"digest", run.digest},   {"shards", run.shards},
                        {"time", time_ms_},       {"skipped", run.skipped}};
    if (args_.dry_run) {
      answer.insert({{"dry_run", true},
                     {"overwritten", run.overwritten},
                     {"already_restored", run.already_restored}});
    }
    out << json::serialize(answer) << '\n';
    return kExitOk;
  }
  if (args_.dry_run) return ReportDryRun(run);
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

int RestoreCommand::ReportDryRun(const bulk::RestoreReport& run) {
  std::ostream& out = context_.out;
  const std::uint64_t written = run.records - run.already_restored;
  out << "dry run: would write " << FormatCount(static_cast<double>(written))
      << (written == 1 ? " record" : " records") << " from the backup of "
      << FormatRfc3339(time_ms_);
  const auto add = [&out](const char* what, std::uint64_t records) {
    if (records > 0) out << "; " << what << ": " << FormatCount(static_cast<double>(records));
  };
  add("existing keys that it would overwrite", run.overwritten);
  add("existing keys that it would skip", run.skipped);
  add("already restored", run.already_restored);
  add("expired", run.expired);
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
  if (args_.dry_run) return "nothing was changed; fix the cause, then run the command again";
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
                                "Where the shards of a backup from a location are stored, a few at "
                                "a time. The default is $TMPDIR or /var/tmp.");
  AddOptionalText(*restore, "--prefix", args->prefix,
                  "Restore only the keys with this prefix, into a cluster that may be in use. This "
                  "keeps existing keys, deletes nothing, and is not atomic.")
      ->type_name("PREFIX");
  restore->add_flag("--overwrite", args->overwrite, "With --prefix, replace existing keys.");
  restore->add_flag("--hex", args->hex, "Read PREFIX as hex digits.");
  restore->add_flag("--resume", args->resume, "Continue an interrupted restore.");
  restore->add_flag("--dry-run", args->dry_run,
                    "Read the backup, and report what would be written, skipped or overwritten. "
                    "This changes nothing.");
  restore->add_flag("--accept-loss,--partial", args->accept_loss,
                    "Restore a partial backup, which may lack acknowledged writes.");
  restore->callback([&context, restore, args] {
    context.run = [restore, args](Context& c) { return Restore(c, *restore, *args); };
  });
}

}  // namespace decree::cli
