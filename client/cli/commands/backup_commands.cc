// backup, backup verify
#include <filesystem>
#include <iostream>
#include <utility>

#include "client/bulk/backup.h"
#include "client/bulk/shard_gaps.h"
#include "client/cli/bulk/resumable_job.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "client/src/transport/node_calls.h"
#include "decree/backup.h"

namespace decree::cli {
namespace {

struct BackupArgs {
  BackupOptions options;
  std::string verified;  // of `backup verify`
  bool partial = false;
};

std::string NextStep(const Error& error, const ResumableJob& job) {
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

void WarnOfPartialBackup(Context& context, const BackupManifest& manifest) {
  context.err << "decree: warning: this backup is partial: "
              << bulk::DescribeGaps(manifest.GapsById())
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

int Report(Context& context, const BackupArgs& args, const bulk::BackupReport& run) {
  const BackupOptions& options = args.options;
  const BackupManifest& manifest = run.manifest;
  const std::string& base = run.base;
  const std::uint64_t read = run.bytes_read;
  for (const auto& [shard, why] : run.refusals) {
    context.err << "decree: warning: cannot copy shard " << shard << ": " << Printable(why) << '\n';
  }
  WarnOfDamage(context, run.damaged);
  const Sizes sizes = SizesOf(manifest);
  json::object answer{{"directory", options.directory},
                      {"shards", manifest.shards.size()},
                      {"records", sizes.records},
                      {"bytes", sizes.bytes},
                      {"bytes_read", read},
                      {"base", base},
                      {"begun", manifest.begun_ms},
                      {"whole_transactions", run.whole_transactions},
                      {"one_instant", run.one_instant},
                      {"transactions_paused_ms", run.paused.count()}};
  answer["partial"] = !manifest.gaps.empty();
  bulk::AddGaps(answer, manifest.GapsById());
  if (!manifest.gaps.empty()) {
    WarnOfPartialBackup(context, manifest);
  } else if (!run.whole_transactions) {
    context.err << "decree: warning: this backup is consistent per shard only, and may hold a part "
                   "of a transaction; to pause transactions, it needs the write role\n";
  } else if (run.instant_missed) {
    context.err << "decree: warning: three attempts to cut all shards at one instant failed; this "
                   "backup holds each transaction whole, but its shards are of different moments\n";
  } else if (!run.one_instant) {
    context.err << "note: this backup holds each transaction whole, but no single instant; one "
                   "instant needs "
                << (args.partial ? "a backup without --partial\n"
                                 : "format level 6: upgrade all nodes, then run `decree upgrade "
                                   "finalize`\n");
  }
  Table table{{"backup", options.directory}, {}};
  table.rows = {{"shards", std::to_string(manifest.shards.size())},
                {"records", FormatCount(static_cast<double>(sizes.records))},
                {"size", FormatBytes(static_cast<double>(sizes.bytes))},
                {"read", FormatBytes(static_cast<double>(read))},
                {"shares files with", base.empty() ? "-" : base}};
  return context.Show(answer, table);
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

int MakeBackup(Context& context, CLI::App& command, const BackupArgs& args) {
  const BackupOptions& options = args.options;
  // Each run copies the shards as they are then, so --partial concerns that run alone.
  ResumableJob job(command, options.directory,
                   {.per_run = {"--partial"}, .addable = {"--base", "--full"}});
  const std::string state_path = options.directory + "/JOB";
  if (const auto refused = ResumeBackup(context, options.directory, state_path, job)) {
    return *refused;
  }
  const auto client = context.ConnectOptions();
  if (!client) return context.Fail(client.error());
  auto keys = client::LoadKeys(*client);
  if (!keys) return context.Fail(keys.error());
  client::NodeCalls calls(client->endpoints, std::move(*keys));
  const auto db = Client::Connect(*client);
  if (!db) return context.Fail(db.error());
  const auto map = calls.FetchMap(context.timeout());
  if (!map) return context.Fail(map.error());
  const auto save_options = [&] {
    if (job.options().empty()) return Status();
    return WriteJobState(state_path, {job.options(), (*map)->cluster.value});
  };
  const InterruptGuard guard;
  const auto done = bulk::BackUp({options, args.partial, context.timeout(),
                                  ShowPhases(context.err, context.err_is_terminal), save_options},
                                 calls, *db);
  if (done) RemoveJobState(state_path);
  if (done) return Report(context, args, *done);
  const Error& error = done.error();
  return context.FailWith(ExitOf(error.code()), error.ToString(), NextStep(error, job));
}

int Verify(Context& context, const std::string& directory) {
  const auto backup = Backup::OpenPartial(directory);
  if (!backup) {
    const Error& error = backup.error();
    return context.FailWith(ExitOf(error.code()), error.ToString());
  }
  const InterruptGuard guard;
  json::array damaged;
  const auto shards = static_cast<std::uint32_t>(backup->manifest().shards.size());
  Progress progress(context.err, context.err_is_terminal, "verify", shards);
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    const Status whole = backup->Verify(shard);
    if (Interrupted()) return kExitInterrupted;
    if (!whole) {
      const std::uint32_t id = backup->manifest().shards[shard].range.id;
      progress.EndLine();
      context.FailWith(kExitError, "shard " + std::to_string(id) + ": " + whole.error().ToString());
      damaged.push_back(json::object{{"shard", id}, {"problem", whole.error().ToString()}});
    }
    progress.Update(shard + 1);
  }
  progress.Finish(shards);
  const int exit = damaged.empty() ? kExitOk : kExitError;
  const std::uint64_t records = SizesOf(backup->manifest()).records;
  const ShardGaps gaps = backup->manifest().GapsById();
  if (!gaps.empty()) WarnOfPartialBackup(context, backup->manifest());
  if (context.json_wanted()) {
    json::object answer{{"directory", directory},
                        {"shards", shards},
                        {"records", records},
                        {"damaged", std::move(damaged)},
                        {"partial", !gaps.empty()}};
    bulk::AddGaps(answer, gaps);
    context.out << json::serialize(answer) << '\n';
  } else if (exit == kExitOk) {
    const char* const whole = context.format() == Format::kPlain ? "whole" : "intact";
    context.out << FormatCount(static_cast<double>(records)) << " records in " << shards
                << (shards == 1 ? " shard" : " shards") << ": the backup is "
                << (gaps.empty() ? whole : "partial, and undamaged") << '\n';
  } else {
    context.out << damaged.size() << " of " << shards << " shards are damaged\n";
  }
  return exit;
}

}  // namespace

void AddBackupCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<BackupArgs>();
  auto* backup = app.add_subcommand(
      "backup",
      "Back up a running cluster to a directory, or verify a backup.\n"
      "The backup holds the store as of one instant, with its TTLs. Below format level 6 or with "
      "--partial, its shards may be of different moments, and the command says so.");
  backup->require_subcommand(0, 1);
  // First, because CLI11 2.7 refuses a positional whose name the parent command already has.
  auto* verify = backup->add_subcommand("verify", "Read a whole backup and verify its digests.");
  verify->add_option("DIR", args->verified, "Backup directory.")->required();
  auto* directory =
      backup->add_option("DIR", args->options.directory,
                         "A new directory, or that of an interrupted backup to resume.");
  auto* base = backup
                   ->add_option("--base", args->options.base,
                                "Earlier backup from which unchanged files are hard-linked. The "
                                "default is the latest backup next to DIR.")
                   ->type_name("DIR");
  backup
      ->add_flag("--full", args->options.full,
                 "Copy every file instead of linking to an earlier backup.")
      ->excludes(base);
  backup->add_flag("--partial", args->partial,
                   "If shards have lost their quorum, save what their surviving replicas hold, "
                   "and list the shards that are missing or may be old.");
  backup->callback([&context, args, backup, directory, verify] {
    if (!verify->parsed() && directory->count() == 0) throw CLI::RequiredError("DIR");
    context.run = [args, backup, verifies = verify->parsed()](Context& c) {
      return verifies ? Verify(c, args->verified) : MakeBackup(c, *backup, *args);
    };
  });
}

}  // namespace decree::cli
