// backups init|list|fetch|prune: the backups at a location. None of them needs a cluster.
#include <algorithm>
#include <iostream>
#include <memory>
#include <vector>

#include "client/backup/location/fetch.h"
#include "client/backup/location/owner.h"
#include "client/backup/location/prune.h"
#include "client/bulk/backup_threads.h"
#include "client/cli/bulk/backup_target.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "kv/base/shell_word.h"
#include "kv/base/time_text.h"

namespace decree::cli {
namespace {

struct LocationArgs {
  std::string url;
  std::string directory;  // of `fetch`
  BackupChoice choice;    // of `fetch`
  std::string keep;       // of `prune`
  std::string keep_all = "1d";
};

struct BackupRow {
  bulk::BackupId id;
  std::optional<std::uint64_t> bytes;  // unset: the index cannot be read
  bool one_instant = false;
  Status state;
};

// Whether the error concerns one backup, and not the whole location.
bool IsErrorOfOneBackup(const Error& error) {
  return error == Errc::kCorruption || error == Errc::kUnauthorized || error == Errc::kImpossible ||
         error == Errc::kNotFound;
}

// The oldest first. Packs are listed before the indexes are read, because pruning deletes an index
// before its packs.
Result<std::vector<BackupRow>> ReadBackupRows(const bulk::Repository& repository,
                                              const std::vector<bulk::ListedBackup>& backups) {
  const Result<bulk::PackListing> packs = repository.ListPacks();
  if (!packs) return packs.error();
  std::vector<BackupRow> rows(backups.size());
  const auto read = [&](std::uint32_t number) -> Status {
    const Result<bulk::BackupIndex> index = repository.ReadIndex(backups[number]);
    if (!index && !IsErrorOfOneBackup(index.error())) return index.error();
    rows[number] = index ? BackupRow{index->id, index->Bytes(), index->one_instant,
                                     bulk::CheckPacks(*index, *packs)}
                         : BackupRow{backups[number].id, {}, false, index.error()};
    return {};
  };
  const auto count = static_cast<std::uint32_t>(backups.size());
  const Status all = bulk::ForEachShard(count, repository.options().threads, read);
  if (!all) return all.error();
  const auto failed_with = [](Errc code) {
    return [code](const BackupRow& row) { return !row.state && row.state.error() == code; };
  };
  std::erase_if(rows, failed_with(Errc::kNotFound));  // pruned meanwhile
  if (!rows.empty() && std::ranges::all_of(rows, failed_with(Errc::kUnauthorized))) {
    return rows.front().state.error();
  }
  std::ranges::reverse(rows);
  return rows;
}

void ShowBackupRows(Context& context, const std::string& location,
                    const std::vector<BackupRow>& rows) {
  Table table{
      {"TIME", "STORE", "GENERATION", "CLUSTER", "SIZE", "ONE INSTANT", "STATE"}, {}, "no backups"};
  json::array backups;
  for (const BackupRow& row : rows) {
    const char* const state = row.state                                ? "ok"
                              : row.state.error() == Errc::kCorruption ? "damaged"
                                                                       : "unreadable";
    json::object backup{{"time", row.id.time_ms},
                        {"cluster", ToHex64(row.id.cluster)},
                        {"bytes", nullptr},
                        {"one_instant", nullptr},
                        {"state", state},
                        {"error", nullptr},
                        {"store", ToHex64(row.id.store)},
                        {"generation", row.id.generation}};
    std::vector<std::string> cells{FormatRfc3339(row.id.time_ms),
                                   ToHex64(row.id.store),
                                   std::to_string(row.id.generation),
                                   ToHex64(row.id.cluster),
                                   "-",
                                   "-",
                                   state};
    if (row.bytes) {
      backup["bytes"] = *row.bytes;
      backup["one_instant"] = row.one_instant;
      cells[4] = FormatBytes(static_cast<double>(*row.bytes));
      cells[5] = row.one_instant ? "yes" : "no";
    }
    if (!row.state) backup["error"] = row.state.error().ToString();
    backups.push_back(std::move(backup));
    table.rows.push_back(std::move(cells));
  }
  context.Show(json::object{{"location", location}, {"backups", std::move(backups)}}, table);
  context.out.flush();
}

int InitLocation(Context& context, const BackupTarget& target, const LocationArgs& /*args*/) {
  if (HoldsSingleBackup(*target.location)) {
    return context.FailWith(kExitPrecondition,
                            target.location->name() + " holds a single backup, and is no location",
                            "choose another directory");
  }
  const auto repository = bulk::Repository::Open(*target.location, objects::Access::kCreate);
  if (!repository) return FailAtLocation(context, target, repository.error());
  const Result<bool> existed = bulk::IsCreated(*repository);
  if (!existed) return FailAtLocation(context, target, existed.error());
  const Status created = bulk::CreateLocation(*repository);
  if (!created) return FailAtLocation(context, target, created.error());
  return context.Show(
      json::object{{"location", repository->name()}, {"created", !*existed}},
      {{"location", repository->name()}, {{"state", *existed ? "exists already" : "created"}}});
}

int ListBackups(Context& context, const BackupTarget& target, const LocationArgs& /*args*/) {
  const auto repository = bulk::Repository::Open(*target.location, objects::Access::kRead);
  if (!repository) return FailAtLocation(context, target, repository.error());
  const Result<bulk::BackupListing> listing = repository->ListBackups();
  if (!listing) return FailAtLocation(context, target, listing.error());
  const auto rows = ReadBackupRows(*repository, listing->backups);
  if (!rows) return FailAtLocation(context, target, rows.error());
  ShowBackupRows(context, repository->name(), *rows);
  if (const std::string hint = HintForLocation(target); rows->empty() && !hint.empty()) {
    context.err << "decree: warning: " << Printable(hint) << '\n';
  }
  for (const std::string& name : listing->foreign) {
    context.err << "decree: warning: " << Printable(name)
                << " is not a backup; pruning deletes no packs while it is there\n";
  }
  int exit = kExitOk;
  for (const BackupRow& row : *rows) {
    if (row.state) continue;
    exit = context.FailWith(kExitError, "the backup of " + FormatRfc3339(row.id.time_ms) + ": " +
                                            row.state.error().detail());
  }
  return exit;
}

std::string NextStepOfFetch(const Error& error, const LocationArgs& args, const std::string& time) {
  if (error == Errc::kPreconditionFailed) return "choose a directory that does not exist yet";
  if (error == Errc::kLocked) return {};
  if (error == Errc::kCorruption) return "choose an earlier backup with --at";
  return "the directory is incomplete; run `decree backups fetch --at " + time + " " +
         ShellWord(args.url) + " " + ShellPath(args.directory) + "` to resume";
}

int FetchBackup(Context& context, const BackupTarget& target, const LocationArgs& args) {
  if (!CheckLocalDirectory(context, "DIR", args.directory, TargetUse::kWrite)) return kExitUsage;
  int exit = kExitOk;
  const auto chosen = ChooseBackup(context, target, args.choice, &exit);
  if (!chosen) return exit;
  const bulk::BackupIndex& index = chosen->index;
  const std::string time = FormatRfc3339(index.id.time_ms);
  context.err << "fetching the backup of " << time << std::endl;
  const InterruptGuard guard;
  const Result<Backup> backup = bulk::Fetch(chosen->repository, index, args.directory,
                                            ShowPhases(context.err, context.err_is_terminal));
  if (!backup) {
    return FailAtLocation(context, target, backup.error(),
                          NextStepOfFetch(backup.error(), args, time));
  }
  std::uint64_t records = 0;
  for (const BackupShard& shard : backup->manifest().shards) {
    records += shard.lasting.records + shard.expiring.records;
  }
  const json::object answer{{"directory", args.directory},
                            {"time", index.id.time_ms},
                            {"cluster", ToHex64(index.id.cluster)},
                            {"shards", index.shards.size()},
                            {"records", records},
                            {"bytes", index.Bytes()},
                            {"one_instant", index.one_instant}};
  return context.Show(answer, {{"backup", args.directory},
                               {{"time", time},
                                {"shards", std::to_string(index.shards.size())},
                                {"records", FormatCount(static_cast<double>(records))},
                                {"size", FormatBytes(static_cast<double>(index.Bytes()))}}});
}

Result<bulk::Retention> RetentionOf(const LocationArgs& args) {
  const auto keep = DurationOf("--keep", args.keep);
  if (!keep) return keep.error();
  const auto keep_all = DurationOf("--keep-all", args.keep_all);
  if (!keep_all) return keep_all.error();
  if (*keep_all < bulk::kPruneDelay) {
    return Error(Errc::kInvalidArgument, "--keep-all must be at least 1d, found " + args.keep_all);
  }
  return bulk::Retention{.keep_all = *keep_all, .keep = *keep};
}

int PruneBackups(Context& context, const BackupTarget& target, const LocationArgs& args) {
  const Result<bulk::Retention> retention = RetentionOf(args);
  if (!retention) return context.Fail(retention.error());
  const auto repository = bulk::Repository::Open(*target.location, objects::Access::kRead);
  if (!repository) return FailAtLocation(context, target, repository.error());
  const Result<bulk::PruneReport> report = bulk::Prune(*repository, *retention);
  if (!report) return FailAtLocation(context, target, report.error());
  json::array problems;
  for (const Error& problem : report->problems) problems.emplace_back(problem.ToString());
  const json::object answer{{"location", repository->name()},
                            {"kept_backups", report->kept_backups},
                            {"deleted_backups", report->deleted_backups},
                            {"deleted_packs", report->deleted_packs},
                            {"deleted_bytes", report->deleted_bytes},
                            {"problems", std::move(problems)}};
  const auto count = [](std::uint64_t number) { return FormatCount(static_cast<double>(number)); };
  context.Show(answer, {{"prune", repository->name()},
                        {{"kept backups", count(report->kept_backups)},
                         {"deleted backups", count(report->deleted_backups)},
                         {"deleted packs", count(report->deleted_packs)},
                         {"freed", FormatBytes(static_cast<double>(report->deleted_bytes))}}});
  context.out.flush();
  for (const Error& problem : report->problems) context.FailWith(kExitError, problem.ToString());
  return report->problems.empty() ? kExitOk : kExitError;
}

int EndSchedule(Context& context) {
  return context.AdminDo("POST", "/v1/admin/store:schedule", json::object(),
                         "backups are no longer due; a node with --backup-to turns them on again");
}

}  // namespace

void AddLocationCommands(CLI::App& app, Context& context) {
  auto* group = app.add_subcommand(
      "backups",
      "Create a location, and list, fetch and prune its backups.\n"
      "A location is s3://BUCKET/PATH or file:///PATH, with the optional parameters endpoint, "
      "region and key_file. Only `off` needs a cluster.");
  group->require_subcommand(1);
  auto args = std::make_shared<LocationArgs>();
  const auto add = [&](const char* name, const char* about,
                       int (*run)(Context&, const BackupTarget&, const LocationArgs&)) {
    CLI::App* command = group->add_subcommand(name, about);
    command->add_option("URL", args->url, "Backup location.")->required();
    return command->callback([&context, args, run] {
      context.run = [args, run](Context& c) -> int {
        const std::optional<BackupTarget> target = ParseLocationTarget(c, args->url);
        return target ? run(c, *target, *args) : kExitUsage;
      };
    });
  };
  add("init",
      "Create a location, so that decreed --restore-if-new may start an empty store there.\n"
      "The first backup does that too. Repeating the command changes no backup.",
      InitLocation);
  add("list",
      "List the backups, the oldest first.\n"
      "This reads their indexes. Only `decree backup verify` reads their data.",
      ListBackups);
  auto* fetch =
      add("fetch", "Copy one backup into a backup directory, and verify it.", FetchBackup);
  fetch
      ->add_option("DIR", args->directory,
                   "A new directory, or that of an interrupted fetch to resume.")
      ->required();
  args->choice.AddAtOption(*fetch);
  auto* prune = add("prune",
                    "Delete expired backups, and the data that no backup needs.\n"
                    "The newest backup always stays. This is safe while backups run.",
                    PruneBackups);
  prune->add_option("--keep", args->keep, "Keep the last backup of each day for this long.")
      ->type_name("DURATION")
      ->required();
  prune->add_option("--keep-all", args->keep_all, "Keep every backup for this long, at least 1d.")
      ->type_name("DURATION")
      ->capture_default_str();
  group
      ->add_subcommand("off",
                       "Make the cluster forget that backups are due, which ends their alarm.\n"
                       "First remove --backup-to from every node, or the schedule begins again.")
      ->callback([&context] { context.run = EndSchedule; });
}

}  // namespace decree::cli
