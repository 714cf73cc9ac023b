// restore: a backup into a new cluster of any size, or one of its prefixes into any cluster.
#include <iostream>

#include "client/backup/copy/shard_gaps.h"
#include "client/backup/restore/location_source.h"
#include "client/backup/restore/prefix_restore.h"
#include "client/backup/restore/restore_attempt.h"
#include "client/cli/bulk/backup_target.h"
#include "client/cli/bulk/resumable_job.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "client/src/remote_backend.h"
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
  bool abandon = false;
};

// The cluster, as a whole restore reaches it.
struct Restorer {
  bulk::RestoreFact seen;
  Client db;
};

Result<Restorer> ConnectRestorer(Context& context) {
  const Result<bulk::ClusterStore> store = bulk::ReadClusterStore(context.db(), context.patience());
  if (!store) return store.error();
  if (store->metadata.id == 0) {
    return Error(Errc::kImpossible, "the cluster runs release 0.7.0; upgrade it before a restore");
  }
  if (!store->has_tokens) return Error(Errc::kUnauthorized, "a whole restore needs the role admin");
  const Result<ClientOptions> options = context.ConnectOptions();
  if (!options) return options.error();
  const auto backend = client::ConnectRemote(*options, client::Purpose::kRestore);
  if (!backend) return backend.error();
  return Restorer{store->restore, Client(*backend, context.patience())};
}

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
  Status Connect();
  std::optional<int> RefuseTarget();
  int Write(std::unique_ptr<bulk::RestoreSource> opened);
  int ReportDryRun(const bulk::RestoreReport& run);
  int Report(const bulk::RestoreReport& run);
  std::string NextStep(const Error& error) const;

  Context& context_;
  const RestoreArgs& args_;
  const BackupTarget source_;
  const ResumableJob job_;
  std::uint64_t time_ms_ = 0;         // of the backup
  std::optional<Restorer> restorer_;  // of a whole restore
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
  auto chosen = ChooseBackup(context_, source_, args_.choice, &exit);
  if (!chosen) return exit;
  if (const Status connected = Connect(); !connected) return context_.Fail(connected.error());
  // A newer backup may have been made since the restore was interrupted.
  if (args_.resume && restorer_ && restorer_->seen.phase == RestorePhase::kRestoring &&
      !args_.choice.at_ms) {
    auto begun = bulk::ReadIndexOfSource(chosen->repository, restorer_->seen.backup);
    if (begun) chosen->index = *std::move(begun);
  }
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

Status RestoreCommand::Connect() {
  if (args_.prefix || restorer_) return {};
  Result<Restorer> connected = ConnectRestorer(context_);
  if (!connected) return connected.error();
  restorer_.emplace(*std::move(connected));
  return {};
}

// Returns an exit code if the cluster cannot take the restore.
std::optional<int> RestoreCommand::RefuseTarget() {
  if (const Status connected = Connect(); !connected) return context_.Fail(connected.error());
  if (!restorer_) {
    const auto shards = context_.db().ShardCount();
    return shards ? std::nullopt : std::optional(context_.Fail(shards.error()));
  }
  if (restorer_->seen.phase == RestorePhase::kRestoring && !args_.resume) {
    return context_.FailWith(kExitPrecondition,
                             "cannot restore: another restore is running, or was interrupted",
                             "continue an interrupted one with --resume, or end it with `decree "
                             "restore --abandon`");
  }
  const Status target =
      bulk::CheckRestoreTarget({args_.resume, context_.patience()}, restorer_->db);
  if (target) return std::nullopt;
  if (target.error() != Errc::kPreconditionFailed) return context_.Fail(target.error());
  return context_.FailWith(kExitPrecondition, target.error().detail(),
                           "restore into a new cluster; to get back some keys, use --prefix");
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
                                 : bulk::AttemptRestore({.resume = args_.resume,
                                                         .timeout = timeout,
                                                         .progress = progress(),
                                                         .dry_run = args_.dry_run},
                                                        {restorer_->seen}, *backup, restorer_->db);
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

int Abandon(Context& context) {
  const Result<Restorer> restorer = ConnectRestorer(context);
  if (!restorer) return context.Fail(restorer.error());
  const Status ended = bulk::AbandonRestore(restorer->seen, restorer->db, context.patience());
  if (!ended) return context.Fail(ended.error());
  const Result<std::uint64_t> keys = context.db().Count({.read = {context.patience()}});
  if (!keys) return context.Fail(keys.error());
  const std::string holds = restorer->seen.phase == RestorePhase::kPending
                                ? "it is empty"
                                : "it holds " + FormatCount(static_cast<double>(*keys)) +
                                      " keys, which may be only a part of the backup";
  return context.ShowDone(json::object{{"keys", *keys}},
                          "the restore is abandoned, and the store serves clients; " + holds);
}

int Restore(Context& context, CLI::App& command, RestoreArgs args) {
  if (args.abandon) return Abandon(context);
  if (command.count("DIR|URL") == 0) {
    return context.FailWith(kExitUsage, "DIR|URL is required", "see `decree restore --help`");
  }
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
  restore->add_option("DIR|URL", args->source, "Backup directory or location.");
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
  auto* abandon = restore->add_flag(
      "--abandon", args->abandon,
      "End an unfinished restore. The store then serves the keys that it has got so far.");
  for (CLI::Option* other : restore->get_options()) {
    if (other != abandon && other != restore->get_help_ptr()) abandon->excludes(other);
  }
  restore->callback([&context, restore, args] {
    context.run = [restore, args](Context& c) { return Restore(c, *restore, *args); };
  });
}

}  // namespace decree::cli
