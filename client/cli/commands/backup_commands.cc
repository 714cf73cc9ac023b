// backup, backup verify
#include <filesystem>
#include <functional>
#include <iostream>
#include <utility>

#include "client/backup/copy/backup.h"
#include "client/backup/copy/cluster_store.h"
#include "client/backup/copy/shard_gaps.h"
#include "client/backup/location/fetch.h"
#include "client/backup/location/location_backup.h"
#include "client/cli/bulk/backup_target.h"
#include "client/cli/bulk/resumable_job.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "client/src/transport/node_calls.h"
#include "decree/backup.h"
#include "kv/base/shell_word.h"
#include "kv/base/time_text.h"

namespace decree::cli {
namespace {

struct BackupArgs {
  BackupOptions options;
  std::string verified;  // of `backup verify`
  BackupChoice choice;   // likewise
  bool partial = false;
  bool take_over = false;
};

std::string NextStep(const Error& error, const std::string& directory, const ResumableJob& job) {
  if (std::string hint = HintForDirectory(directory); !hint.empty()) return hint;
  std::string resume = "the backup is incomplete; run `" + job.ResumeCommand() + "` to resume it";
  switch (error.code()) {
    case Errc::kPreconditionFailed:
      return "choose a directory that does not exist yet";
    case Errc::kInvalidArgument:
    case Errc::kLocked:
    case Errc::kNotFound:
    case Errc::kWrongCluster:
      return {};
    case Errc::kUnavailable:
      return resume + ", with --partial if a quorum is lost";
    default:
      return resume;
  }
}

struct Sizes {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
};

Sizes SizesOf(const BackupManifest& manifest) {
  Sizes sizes;
  for (const BackupShard& shard : manifest.shards) {
    sizes.records += shard.lasting.records + shard.expiring.records;
    for (const BackupFile& file : shard.files) sizes.bytes += file.bytes;
  }
  return sizes;
}

void WarnOfPartialBackup(Context& context, const ShardGaps& gaps) {
  context.err << "decree: warning: this backup is partial: " << bulk::DescribeGaps(gaps)
              << "; it may hold a part of a transaction\n";
}

void WarnOfDamage(Context& context, const bulk::DamagedShards& damaged) {
  for (const auto& [node, shards] : damaged) {
    context.err << "decree: warning: node " << node.value << " has damaged files of shard"
                << (shards.size() > 1 ? "s" : "");
    const char* separator = " ";
    for (const ShardId shard : shards) context.err << std::exchange(separator, ", ") << shard.value;
    context.err << "; the backup holds none of them. Run `decree check`\n";
  }
}

// Warns of what the copy lacks, and adds the fields that every backup has.
void ReportCopy(Context& context, const bulk::CopyReport& run, const ShardGaps& gaps,
                json::object& answer) {
  for (const auto& [shard, why] : run.refusals) {
    context.err << "decree: warning: cannot copy shard " << shard << ": " << Printable(why) << '\n';
  }
  WarnOfDamage(context, run.damaged);
  answer["whole_transactions"] = run.one_instant;
  answer["one_instant"] = run.one_instant;
  answer["transactions_paused_ms"] = run.paused.count();
  answer["partial"] = !gaps.empty();
  bulk::AddGaps(answer, gaps);
  if (!gaps.empty()) {
    WarnOfPartialBackup(context, gaps);
  } else if (!run.one_instant) {
    context.err << "decree: warning: this backup holds every shard, but no single instant, and may "
                   "hold a part of a transaction\n";
  }
}

int Report(Context& context, const BackupArgs& args, const bulk::BackupReport& run) {
  const BackupOptions& options = args.options;
  const BackupManifest& manifest = run.manifest;
  const std::string& base = run.base;
  const std::uint64_t read = run.bytes_read;
  const Sizes sizes = SizesOf(manifest);
  json::object answer{{"directory", options.directory},
                      {"shards", manifest.shards.size()},
                      {"records", sizes.records},
                      {"bytes", sizes.bytes},
                      {"bytes_read", read},
                      {"base", base},
                      {"begun", manifest.begun_ms}};
  ReportCopy(context, run, manifest.GapsById(), answer);
  answer["time"] = manifest.begun_ms;  // the only time that a directory records
  answer["bytes_uploaded"] = read;
  Table table{{"backup", options.directory}, {}};
  table.rows = {{"shards", std::to_string(manifest.shards.size())},
                {"records", FormatCount(static_cast<double>(sizes.records))},
                {"size", FormatBytes(static_cast<double>(sizes.bytes))},
                {"read", FormatBytes(static_cast<double>(read))},
                {"shares files with", base.empty() ? "-" : base}};
  return context.Show(answer, table);
}

int Report(Context& context, const std::string& location, const bulk::LocationBackupReport& run) {
  if (!run.base_status) {
    context.err << "decree: warning: the previous backup is damaged, so its damaged files were "
                   "stored again: "
                << Printable(run.base_status.error().detail()) << '\n';
  }
  json::array lost;
  for (const bulk::BackupId& id : run.lost) {
    context.err << "decree: warning: the backup of " << FormatRfc3339(id.time_ms) << " is lost\n";
    lost.emplace_back(id.time_ms);
  }
  const bulk::BackupIndex& index = run.index;
  const std::string base = run.base ? FormatRfc3339(run.base->time_ms) : "";
  json::object answer{{"directory", location},        {"shards", index.shards.size()},
                      {"bytes", index.Bytes()},       {"bytes_read", run.bytes_read},
                      {"base", base},                 {"begun", index.begun_ms}};
  ReportCopy(context, run, {}, answer);
  answer["time"] = index.id.time_ms;
  answer["bytes_uploaded"] = run.bytes_uploaded;
  answer["cluster"] = ToHex64(index.id.cluster);
  answer["store"] = ToHex64(index.id.store);
  answer["generation"] = index.id.generation;
  answer["lost"] = std::move(lost);
  Table table{{"backup", location}, {}};
  table.rows = {{"time", FormatRfc3339(index.id.time_ms)},
                {"shards", std::to_string(index.shards.size())},
                {"size", FormatBytes(static_cast<double>(index.Bytes()))},
                {"uploaded", FormatBytes(static_cast<double>(run.bytes_uploaded))},
                {"shares files with", base.empty() ? "-" : base}};
  return context.Show(answer, table);
}

// Runs `job` once the cluster has answered, so that a wrong address creates nothing.
int WithCluster(Context& context,
                const std::function<int(client::NodeCalls&, Client&, ClusterId)>& job) {
  const auto client = context.ConnectOptions();
  if (!client) return context.Fail(client.error());
  auto keys = client::LoadKeys(*client);
  if (!keys) return context.Fail(keys.error());
  client::NodeCalls calls(client->endpoints, std::move(*keys));
  auto db = Client::Connect(*client);
  if (!db) return context.Fail(db.error());
  const auto map = calls.FetchMap(context.timeout());
  if (!map) return context.Fail(map.error());
  const InterruptGuard guard;
  return job(calls, *db, (*map)->cluster);
}

// A partial backup saves the records also while the placement group has no quorum.
Result<StoreMetadata> ReadMetadata(Context& context, const Client& db, bool partial) {
  const auto store = bulk::ReadClusterStore(db, partial ? context.timeout() : context.patience());
  if (!store && !partial) return store.error();
  if (!store) {
    context.err << "decree: warning: this backup lacks the settings and tokens: "
                << Printable(store.error().ToString()) << '\n';
    return StoreMetadata();
  }
  if (!store->has_tokens) {
    context.err << "decree: warning: this backup lacks the tokens, which need the role admin\n";
  }
  return store->metadata;
}

// Sets the saved options. Returns an exit code if the backup cannot be resumed.
std::optional<int> ResumeBackup(Context& context, const std::string& directory,
                                const std::string& state_path, ResumableJob& job) {
  std::error_code none;
  if (!std::filesystem::exists(directory + "/UNFINISHED", none)) return std::nullopt;
  const auto saved = ReadJobState(state_path);
  if (!saved) return job.RefuseState(context, saved.error(), state_path);
  return *saved ? job.Resume(context, **saved, state_path) : std::nullopt;
}

int MakeDirectoryBackup(Context& context, CLI::App& command, const BackupArgs& args) {
  const BackupOptions& options = args.options;
  if (args.take_over) {
    return context.FailWith(kExitUsage, "--take-over needs the URL of a location",
                            HintForDirectory(options.directory));
  }
  if (!CheckLocalDirectory(context, "--base", options.base, TargetUse::kRead)) return kExitUsage;
  if (const std::string& name = options.directory;
      name == "init" || name == "off" || name == "list" || name == "fetch" || name == "prune") {
    context.err << "decree: warning: this writes a backup to the directory ./" << name
                << "; you may have meant `decree backups " << name << " URL`\n";
  }
  // Each run copies the shards as they are then, so --partial concerns that run alone.
  ResumableJob job(command, options.directory,
                   {.per_run = {"--partial", "--take-over"}, .addable = {"--base", "--full"}});
  const std::string state_path = options.directory + "/JOB";
  if (const auto refused = ResumeBackup(context, options.directory, state_path, job)) {
    return *refused;
  }
  return WithCluster(context, [&](client::NodeCalls& calls, Client& db, ClusterId cluster) {
    const auto save_options = [&] {
      if (job.options().empty()) return Status();
      return WriteJobState(state_path, {job.options(), cluster.value});
    };
    const Result<StoreMetadata> store = ReadMetadata(context, db, args.partial);
    if (!store) {
      return context.FailWith(ExitOf(store.error().code()), store.error().ToString(),
                              "if a quorum is lost, add --partial");
    }
    BackupOptions with_store = options;
    with_store.store = *store;
    const auto done = bulk::BackUp({with_store, args.partial, context.timeout(),
                                    ShowPhases(context.err, context.err_is_terminal), save_options},
                                   calls, db);
    if (done) RemoveJobState(state_path);
    if (done) return Report(context, args, *done);
    const Error& error = done.error();
    return context.FailWith(ExitOf(error.code()), error.ToString(),
                            NextStep(error, options.directory, job));
  });
}

int MakeLocationBackup(Context& context, const BackupTarget& target, const BackupArgs& args) {
  if (args.partial) {
    return context.FailWith(kExitUsage, "a location takes no partial backup",
                            "use --partial with a directory");
  }
  if (!args.options.base.empty()) {
    return context.FailWith(kExitUsage,
                            "--base needs a directory; a backup to a location builds on the "
                            "newest one there");
  }
  if (HoldsSingleBackup(*target.location)) {
    return context.FailWith(kExitPrecondition,
                            target.location->name() + " holds a single backup, and is no location",
                            "choose another directory");
  }
  return WithCluster(context, [&](client::NodeCalls& calls, Client& db, ClusterId /*cluster*/) {
    const auto repository = bulk::Repository::Open(*target.location, objects::Access::kCreate);
    if (!repository) return FailAtLocation(context, target, repository.error());
    const Result<StoreMetadata> store = ReadMetadata(context, db, /*partial=*/false);
    if (!store) return context.Fail(store.error());
    const auto done =
        bulk::BackUpToLocation(*repository,
                               {.full = args.options.full,
                                .take_over = args.take_over,
                                .timeout = context.timeout(),
                                .progress = ShowPhases(context.err, context.err_is_terminal),
                                .store = *store},
                               calls, db);
    if (done) return Report(context, repository->name(), *done);
    // The cause may lie with the cluster or with the location.
    return FailAtLocation(context, target, done.error(),
                          "run the backup again; earlier backups are unchanged");
  });
}

int MakeBackup(Context& context, CLI::App& command, const BackupArgs& args) {
  const auto target = ParseTarget(context, args.options.directory, TargetUse::kWrite);
  if (!target) return kExitUsage;
  return target->location ? MakeLocationBackup(context, *target, args)
                          : MakeDirectoryBackup(context, command, args);
}

struct Verification {
  std::string name;
  std::uint64_t time_ms = 0;
  std::size_t shards = 0;
  std::uint64_t records = 0;
  ShardGaps gaps = {};
  json::array damaged = {};

  void AddDamage(Context& context, std::uint32_t shard, const Error& error) {
    context.FailWith(kExitError, "shard " + std::to_string(shard) + ": " + error.ToString());
    damaged.push_back(json::object{{"shard", shard}, {"problem", error.ToString()}});
  }
};

// `backup` is what the text calls it.
int Report(Context& context, const Verification& run, const std::string& backup) {
  if (!run.gaps.empty()) WarnOfPartialBackup(context, run.gaps);
  if (context.json_wanted()) {
    json::object answer{{"directory", run.name},
                        {"shards", run.shards},
                        {"records", run.records},
                        {"damaged", run.damaged},
                        {"partial", !run.gaps.empty()}};
    bulk::AddGaps(answer, run.gaps);
    answer["time"] = run.time_ms;
    context.out << json::serialize(answer) << '\n';
  } else if (run.damaged.empty()) {
    const char* const whole = context.format() == Format::kPlain ? "whole" : "intact";
    context.out << FormatCount(static_cast<double>(run.records)) << " records in " << run.shards
                << (run.shards == 1 ? " shard: " : " shards: ") << backup << " is "
                << (run.gaps.empty() ? whole : "partial, and undamaged") << '\n';
  } else {
    context.out << run.damaged.size() << " of " << run.shards << " shards are damaged\n";
  }
  return run.damaged.empty() ? kExitOk : kExitError;
}

int VerifyDirectoryBackup(Context& context, const std::string& directory) {
  const auto backup = Backup::OpenPartial(directory);
  if (!backup) {
    const Error& error = backup.error();
    return context.FailWith(ExitOf(error.code()), error.ToString(), HintForDirectory(directory));
  }
  const InterruptGuard guard;
  const BackupManifest& manifest = backup->manifest();
  Verification run{directory, manifest.begun_ms, manifest.shards.size(), SizesOf(manifest).records,
                   manifest.GapsById()};
  Progress progress(context.err, context.err_is_terminal, "verify", run.shards);
  for (std::uint32_t shard = 0; shard < run.shards; ++shard) {
    const Status whole = backup->Verify(shard);
    if (Interrupted()) return kExitInterrupted;
    if (!whole) {
      progress.EndLine();
      run.AddDamage(context, manifest.shards[shard].range.id, whole.error());
    }
    progress.Update(shard + 1);
  }
  progress.Finish(run.shards);
  return Report(context, run, "the backup");
}

int VerifyLocationBackup(Context& context, const BackupTarget& target, const BackupChoice& choice) {
  int exit = kExitOk;
  const auto chosen = ChooseBackup(context, target, choice, &exit);
  if (!chosen) return exit;
  const bulk::BackupIndex& index = chosen->index;
  const std::string backup = "the backup of " + FormatRfc3339(index.id.time_ms);
  context.err << "verifying " << backup << std::endl;
  const InterruptGuard guard;
  const auto report = bulk::VerifyAtLocation(chosen->repository, index, choice.ScratchParent(),
                                             ShowPhases(context.err, context.err_is_terminal));
  if (!report) {
    return FailAtLocation(context, target, report.error(), HintForScratch(report.error()));
  }
  Verification run{chosen->repository.name(), index.id.time_ms, index.shards.size(),
                   report->records};
  for (const auto& [shard, error] : report->damaged) run.AddDamage(context, shard, error);
  if (!run.damaged.empty()) {
    context.err << "  next: later backups may share the damaged files; run `decree backup --full "
                << ShellPath(target.text) << "`\n";
  }
  return Report(context, run, backup);
}

int VerifyBackup(Context& context, const BackupArgs& args) {
  const auto target = ParseTarget(context, args.verified, TargetUse::kRead);
  if (!target || !args.choice.Check(context, *target)) return kExitUsage;
  return target->location ? VerifyLocationBackup(context, *target, args.choice)
                          : VerifyDirectoryBackup(context, args.verified);
}

}  // namespace

void AddBackupCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<BackupArgs>();
  auto* backup = app.add_subcommand(
      "backup",
      "Back up a running cluster to a directory or a location, or verify a backup.\n"
      "The backup holds the store as of one instant, with its TTLs. With --partial, its "
      "shards may be of different moments, and the command says so.\n"
      "A location is s3://BUCKET/PATH or file:///PATH. It holds many backups, and each uploads "
      "only what is new. For a schedule, use decreed --backup-to.");
  backup->require_subcommand(0, 1);
  // First, because CLI11 2.7 refuses a positional whose name the parent command already has.
  auto* verify = backup->add_subcommand("verify", "Read a whole backup and verify its digests.");
  verify->add_option("DIR|URL", args->verified, "Backup directory or location.")->required();
  args->choice.AddAtOption(*verify);
  args->choice.AddScratchOption(*verify,
                                "Where shards from a location are stored while they are read. The "
                                "default is $TMPDIR or /var/tmp.");
  auto* directory = backup->add_option(
      "DIR|URL", args->options.directory,
      "A new directory, that of an interrupted backup to resume, or a location.");
  auto* base = backup
                   ->add_option("--base", args->options.base,
                                "Earlier backup from which unchanged files are hard-linked. The "
                                "default is the latest backup next to DIR.")
                   ->type_name("DIR");
  backup
      ->add_flag("--full", args->options.full,
                 "Copy every file instead of sharing files with an earlier backup.")
      ->excludes(base);
  backup->add_flag("--partial", args->partial,
                   "If shards have lost their quorum, save what their surviving replicas hold, "
                   "and list the shards that are missing or may be old.");
  backup->add_flag("--take-over", args->take_over,
                   "Claim a location that another cluster owns. Its backups then fail.");
  backup->callback([&context, args, backup, directory, verify] {
    if (!verify->parsed() && directory->count() == 0) throw CLI::RequiredError("DIR|URL");
    context.run = [args, backup, verifies = verify->parsed()](Context& c) {
      return verifies ? VerifyBackup(c, *args) : MakeBackup(c, *backup, *args);
    };
  });
}

}  // namespace decree::cli
