// backup, backup verify
#include <iostream>
#include <thread>

#include "client/cli/bulk/backup_run.h"
#include "client/cli/bulk/shard_gaps.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "decree/backup.h"

namespace decree::cli {
namespace {

constexpr int kLooksForSplit = 100;
constexpr std::chrono::milliseconds kSplitLookPause{100};

struct BackupArgs {
  BackupOptions options;
  std::string verified;  // of `backup verify`
  bool partial = false;
};

std::string NextStep(const Error& error) {
  switch (error.code()) {
    case Errc::kPreconditionFailed:
      return "choose a directory that does not exist yet";
    case Errc::kInvalidArgument:
    case Errc::kLocked:
    case Errc::kNotFound:
    case Errc::kWrongCluster:
      return {};
    case Errc::kUnavailable:
      return "the backup is incomplete; run the same command again to resume it, with --partial "
             "if a quorum is lost";
    default:
      return "the backup is incomplete; run the same command again to resume it";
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
  context.err << "decree: warning: this backup is partial: " << DescribeGaps(manifest.GapsById())
              << "; it may hold a part of a transaction\n";
}

int Report(Context& context, const BackupOptions& options, const BackupManifest& manifest,
           const std::string& base, const BackupRun& run) {
  const std::uint64_t read = run.bytes_read();
  const Sizes sizes = SizesOf(manifest);
  json::object answer{{"directory", options.directory},
                      {"shards", manifest.shards.size()},
                      {"records", sizes.records},
                      {"bytes", sizes.bytes},
                      {"bytes_read", read},
                      {"base", base},
                      {"begun", manifest.begun_ms},
                      {"whole_transactions", run.whole_transactions()},
                      {"transactions_paused_ms", run.paused().count()}};
  answer["partial"] = !manifest.gaps.empty();
  AddGaps(answer, manifest.GapsById());
  if (!manifest.gaps.empty()) {
    WarnOfPartialBackup(context, manifest);
  } else if (!run.whole_transactions()) {
    context.err << "decree: warning: this backup is consistent per shard only, and may hold a part "
                   "of a transaction; to pause transactions, it needs the write role\n";
  }
  Table table{{"backup", options.directory}, {}};
  table.rows = {{"shards", std::to_string(manifest.shards.size())},
                {"records", FormatCount(static_cast<double>(sizes.records))},
                {"size", FormatBytes(static_cast<double>(sizes.bytes))},
                {"read", FormatBytes(static_cast<double>(read))},
                {"shares files with", base.empty() ? "-" : base}};
  return context.Show(answer, table);
}

// None: a shard has split meanwhile. The next run keeps the files that this one has read (X20).
std::optional<int> CopyCluster(Context& context, client::NodeCalls& calls, ClientBackend& backend,
                               BackupOptions options, bool partial) {
  const auto published = calls.FetchMap(context.timeout());
  if (!published) return context.Fail(published.error());
  const Result<ShardMap> map = partial ? FetchReachableMap(calls) : **published;
  if (!map) return context.Fail(map.error());
  const ShardRanges ranges = map->ranges();
  options.cluster = map->cluster.value;
  options.shards = ranges.roots() + ranges.splits();
  for (const ShardAtDepth shard : ranges.All()) {
    options.ranges.push_back({shard.id.value, shard.depth});
  }
  const auto fail = [&context](const Error& error) {
    return context.FailWith(ExitOf(error.code()), error.ToString(), NextStep(error));
  };
  const auto writer = BackupWriter::Begin(options);
  if (!writer) return fail(writer.error());
  const InterruptGuard guard;
  BackupRun run(context, calls, backend, **writer, ranges);
  if (const Status copied = run.Run(partial ? &*map : nullptr); !copied) {
    if (partial && copied.error() == Errc::kConflict) return std::nullopt;
    // A shard knows of its split a moment before the map does.
    const int looks = copied.error() == Errc::kConflict ? kLooksForSplit : 1;
    for (int look = 0; look < looks && !Interrupted(); ++look) {
      if (look > 0) std::this_thread::sleep_for(kSplitLookPause);
      if (run.HasSplit()) return std::nullopt;
    }
    return fail(copied.error());
  }
  const auto manifest = (*writer)->FinishPartial(run.gaps());
  if (!manifest) return fail(manifest.error());
  return Report(context, options, *manifest, (*writer)->base(), run);
}

int MakeBackup(Context& context, const BackupOptions& options, bool partial) {
  const auto client = context.ConnectOptions();
  if (!client) return context.Fail(client.error());
  auto keys = client::LoadKeys(*client);
  if (!keys) return context.Fail(keys.error());
  client::NodeCalls calls(client->endpoints, std::move(*keys));
  const auto backend = client::ConnectRemote(*client);
  if (!backend) return context.Fail(backend.error());
  std::optional<int> exit;
  while (!exit) exit = CopyCluster(context, calls, **backend, options, partial);
  (*backend)->Close();
  return *exit;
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
    if (Interrupted()) return kExitInterrupted;
    const Status whole = backup->Verify(shard);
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
    AddGaps(answer, gaps);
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
      "The backup holds each transaction whole or not at all. It includes TTLs.");
  backup->require_subcommand(0, 1);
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
  auto* verify = backup->add_subcommand("verify", "Read a whole backup and verify its digests.");
  verify->add_option("DIR", args->verified, "Backup directory.")->required();
  backup->callback([&context, args, directory, verify] {
    if (!verify->parsed() && directory->count() == 0) throw CLI::RequiredError("DIR");
    context.run = [args, verifies = verify->parsed()](Context& c) {
      return verifies ? Verify(c, args->verified) : MakeBackup(c, args->options, args->partial);
    };
  });
}

}  // namespace decree::cli
