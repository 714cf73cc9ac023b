// export: every record into a file, shard by shard and in key order within each, so that the last
// line of a broken off export says where to go on.
#include <fcntl.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <memory>

#include "client/backup/copy/shard_gaps.h"
#include "client/bulk/for_each.h"
#include "client/bulk/ordered_jobs.h"
#include "client/cli/bulk/export_snapshot.h"
#include "client/cli/bulk/file_access.h"
#include "client/cli/bulk/partial_export.h"
#include "client/cli/bulk/resumable_job.h"
#include "client/cli/bulk/rows.h"
#include "client/cli/bulk/surviving_parts.h"
#include "client/cli/bulk/tsv_export.h"
#include "client/cli/commands/admin_poll.h"
#include "client/cli/context.h"
#include "client/cli/descriptor.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "kv/api/shard_map.h"
#include "kv/base/frame.h"

namespace decree::cli {
namespace {

namespace fs = std::filesystem;

struct ExportArgs {
  std::string file;
  std::string name;    // gives the format and the compression; `file` may be behind a link
  std::string format;  // empty: as `name` says
  std::string prefix;
  bool drop_ttl = false;
  bool resume = false;
  bool stale = false;
  bool no_snapshot = false;
  std::string snapshot_id;

  bool takes_snapshot() const { return !no_snapshot && !stale && snapshot_id.empty(); }
};

RecordFormat FormatOf(const ExportArgs& args) {
  const std::string name = args.format.empty() ? args.name : "." + args.format;
  if (input::HasExtension(name, ".tsv")) return RecordFormat::kTsv;
  return input::HasExtension(name, ".csv") ? RecordFormat::kCsv : RecordFormat::kJsonLines;
}

// Earlier releases accepted every name, so one that suggests another format is only a warning.
void ReportExportFormat(std::ostream& err, const ExportArgs& args, bool compressed) {
  const RecordFormat format = FormatOf(args);
  const std::string name = format == RecordFormat::kJsonLines ? "JSON Lines"
                           : format == RecordFormat::kTsv     ? "TSV"
                                                              : "CSV";
  err << "format: " << name << (compressed ? ", compressed with gzip\n" : "\n");
  if (format == RecordFormat::kTsv) err << TsvImportAdvice(args.file);
  if (format == RecordFormat::kJsonLines && input::HasExtension(args.name, ".json")) {
    err << "warning: " << Printable(args.file)
        << " holds one JSON object per line, not one JSON document; `jq -s .` makes an array\n";
  }
  for (const char* other : {".xlsx", ".xls", ".ods", ".xml", ".html", ".yaml", ".yml", ".toml",
                            ".env", ".sql", ".db", ".sqlite", ".rdb", ".parquet", ".avro", ".zip",
                            ".tar", ".tgz", ".7z", ".xz", ".bz2", ".zst", ".lz4"}) {
    if (!input::HasExtension(args.name, other)) continue;
    err << "warning: export cannot write " << other << " files, so " << Printable(args.file)
        << " holds " << name << "; use a name that ends in .jsonl, .csv or .tsv, and add .gz to "
        << "compress it\n";
  }
}

bool IsTerminalDevice(const std::string& path) {
  std::error_code none;
  if (!fs::is_character_file(path, none)) return false;
  const Descriptor device(open(path.c_str(), O_WRONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC));
  return device.valid() && IsTerminal(device.get());
}

class ExportRun {
 public:
  // `last`: the key that an earlier run wrote last; empty: there was none.
  // `snapshot` may be null.
  ExportRun(Context& context, const ExportArgs& args, ExportSnapshot* snapshot, std::string last,
            std::ostream& out, bool to_terminal = false)
      : context_(context),
        db_(snapshot != nullptr ? snapshot->reader() : context.db()),
        format_(FormatOf(args)),
        drop_ttl_(args.drop_ttl),
        last_(std::move(last)),
        out_(out),
        to_terminal_(to_terminal),
        may_be_stale_(args.stale) {
    options_.prefix = args.prefix;
    if (snapshot != nullptr && snapshot->prefix().size() > args.prefix.size()) {
      options_.prefix = snapshot->prefix();
      context.err << "note: the snapshot holds only keys that begin with '"
                  << Printable(options_.prefix) << "'\n";
    }
    options_.limit = 4096;
    options_.read.timeout = context.patience();
  }

  std::uint64_t rows() const { return rows_; }  // written by this run
  ShardGaps gaps() const { return parts_->ById(gaps_); }

  Status Run() {
    const auto shards = db_.ShardCount();
    if (!shards) return shards.error();
    shards_ = *shards;
    parts_.emplace(db_, shards_);
    if (const Status surveyed = may_be_stale_ ? Survey() : Status(); !surveyed) return surveyed;
    if (format_ == RecordFormat::kCsv && last_.empty()) out_ << kCsvHeader;
    // A bar leaves its line open, so records on the same terminal would run into it.
    Progress progress(context_.err, context_.err_is_terminal && !to_terminal_, "export", *shards);
    if (Status done = WriteShards(progress); !done) return done;
    progress.Finish(*shards, Note());
    if (!gaps_.empty()) {
      context_.err << "decree: warning: this export is partial: " << bulk::DescribeGaps(gaps())
                   << '\n';
    }
    return {};
  }

 private:
  // The lines of one page.
  struct Lines {
    std::string text;
    std::uint64_t records = 0;
    std::string preamble;  // goes before them if they are the first of the export

    std::size_t size() const { return text.size(); }
  };
  using Readers = bulk::OrderedJobs<Lines>;

  std::string Note() const { return FormatCount(static_cast<double>(rows_)) + " records"; }

  // Asks all shards at once, so that the timeouts of those without a quorum do not add up.
  Status Survey() {
    std::mutex mutex;
    const auto ask = [&](std::uint64_t number, const std::function<void(Status)>& done) {
      const auto shard = static_cast<std::uint32_t>(number);
      ScanOptions probe = options_;
      probe.limit = 1;
      {
        const std::lock_guard lock(mutex);
        probe.read = ReadOptionsOf(shard);
      }
      probe.read.timeout = context_.timeout();
      context_.db().AsyncScanShard(shard, probe, [&, shard, done](const Result<ScanPage>& page) {
        std::unique_lock lock(mutex);
        const bool failed = !page && !Downgrade(shard, page.error());
        lock.unlock();
        done(failed ? Status(page.error()) : Status());
      });
    };
    constexpr std::size_t kProbesAtOnce = 1024;
    if (Status fresh = bulk::ForEach(shards_, kProbesAtOnce, ask); !fresh || gaps_.empty())
      return fresh;
    if (Status stale = bulk::ForEach(shards_, kProbesAtOnce, ask); !stale) return stale;
    for (const std::uint32_t shard : std::set(gaps_.missing)) IsMissing(shard);
    if (gaps_.missing.size() < shards_) return {};
    return Error(Errc::kUnavailable, "no replica of any shard responds");
  }

  ReadOptions ReadOptionsOf(std::uint32_t shard) const {
    ReadOptions read = options_.read;
    const bool stale = gaps_.stale.contains(shard);
    read.consistency = stale ? Consistency::kStale : Consistency::kPerShard;
    return read;
  }

  // After a failed read, a shard is read from any replica, and after another one not at all. False:
  // the error ends the export.
  bool Downgrade(std::uint32_t shard, const Error& error) {
    const bool unreachable = IsRetryable(error.code()) || error == Errc::kDeadlineExceeded ||
                             error == Errc::kOutcomeUnknown;
    if (!may_be_stale_ || !unreachable) return false;
    const bool was_stale = gaps_.stale.erase(shard) > 0 || gaps_.missing.contains(shard);
    (was_stale ? gaps_.missing : gaps_.stale).insert(shard);
    return true;
  }

  // A shard that has split is read on without its lost parts, as long as it has others.
  bool IsMissing(std::uint32_t shard) {
    if (!gaps_.missing.contains(shard)) return false;
    if (!parts_->LeaveOutLost(shard, options_.prefix, context_.timeout())) return true;
    gaps_.missing.erase(shard);
    gaps_.stale.insert(shard);
    return false;
  }

  // Later shards are read ahead. With --stale there is one reader, which changes the gaps.
  Status WriteShards(Progress& progress) {
    constexpr std::uint32_t kShardsAtOnce = 8;
    constexpr std::size_t kBytesAheadPerShard = std::size_t{4} << 20;
    const std::uint32_t first = last_.empty() ? 0 : ShardOf(last_, shards_).value;
    Readers readers(first, shards_, {may_be_stale_ ? 1 : kShardsAtOnce, kBytesAheadPerShard},
                    [&](std::uint32_t shard, const Readers::Emit& emit) {
                      return Read(shard, shard == first ? last_ : std::string(), emit);
                    });
    for (std::uint32_t shard = first; shard < shards_;) {
      Status done = readers.TakeNext([this](const Lines& lines) { return Write(lines); });
      if (!done) return done;
      progress.Update(++shard, Note());
    }
    return {};
  }

  Status Read(std::uint32_t shard, std::string after, const Readers::Emit& emit) {
    ScanOptions options = options_;
    options.after = std::move(after);
    while (!Interrupted()) {
      if (IsMissing(shard)) return {};
      options.read = ReadOptionsOf(shard);
      auto page = parts_->Scan(shard, options);
      if (!page && Downgrade(shard, page.error())) continue;
      if (!page) return page.error();
      options.after = std::move(page->last_key);
      for (ScanRow& row : page->rows) {
        if (drop_ttl_) row.expires_at_ms = 0;
        if (row.expires_at_ms != 0 && format_ == RecordFormat::kTsv)
          return TsvWouldDropTtl(row.key);
      }
      if (!emit(Format(page->rows))) break;
      if (page->complete) return {};
      if (options.after.empty()) {
        return Error(Errc::kCorruption,
                     "the scan of shard " + std::to_string(shard) + " ended early");
      }
    }
    return GivenUp();
  }

  Lines Format(std::vector<ScanRow>& rows) const {
    Lines lines;
    for (ScanRow& row : rows) {
      const Record record{std::move(row.key), std::move(row.value),
                          static_cast<std::int64_t>(row.expires_at_ms)};
      const std::string line = ToLine(format_, record);
      if (lines.records++ == 0 && format_ == RecordFormat::kTsv)
        lines.preamble = TsvPreamble(record);
      if (!to_terminal_) {
        lines.text += line;
      } else {
        const bool is_json = format_ == RecordFormat::kJsonLines;
        lines.text += is_json ? JsonText(json::parse(line)) : PrintableLines(line);
      }
      lines.text += '\n';
    }
    return lines;
  }

  Status Write(const Lines& lines) {
    if (Interrupted()) return GivenUp();
    if (rows_ == 0 && last_.empty()) out_ << lines.preamble;
    rows_ += lines.records;
    out_ << lines.text;
    if (to_terminal_) out_.flush();
    return StreamStatus();
  }

  Status StreamStatus() const {
    return out_ ? Status() : Error(Errc::kIo, "cannot write the exported records");
  }

  Context& context_;
  Client& db_;
  const RecordFormat format_;
  const bool drop_ttl_;
  const std::string last_;
  std::ostream& out_;
  const bool to_terminal_;
  const bool may_be_stale_;
  std::uint32_t shards_ = 0;
  ShardGaps gaps_;  // by root
  std::optional<SurvivingParts> parts_;
  ScanOptions options_;
  std::uint64_t rows_ = 0;
};

// Where rows gather. Another prefix, format or snapshot has a place of its own, so that nobody goes
// on with an export of other records.
std::string PartialPath(const ExportArgs& args) {
  std::string end = args.stale ? ".stale.part" : args.no_snapshot ? ".no-snapshot.part" : ".part";
  if (!args.snapshot_id.empty()) end = ".id" + std::to_string(Hash64(args.snapshot_id)) + end;
  if (args.format.empty() && args.prefix.empty()) return args.file + end;
  return args.file + "." + std::to_string(Hash64(args.format + "/" + args.prefix)) + end;
}

std::string ExportStatePath(const ExportArgs& args) { return args.file + ".decree-export"; }

// Where the export that saved `options` gathers its rows.
std::string SavedPartialPath(const std::string& file, JobOptions options) {
  return PartialPath({.file = file,
                      .format = options["--format"],
                      .prefix = options["--prefix"],
                      .no_snapshot = options["--no-snapshot"] == "true",
                      .snapshot_id = options["--snapshot-id"]});
}

// Sets the saved options in `args`. Returns an exit code if the export cannot be resumed.
std::optional<int> ResumeExport(Context& context, const ExportArgs& args, ResumableJob& job,
                                JobState& saved) {
  const std::string path = ExportStatePath(args);
  const auto found = ReadJobState(path);
  if (!found) return job.RefuseState(context, found.error(), path);
  const std::string own = PartialPath(args);
  const std::string latest = *found ? SavedPartialPath(args.file, (*found)->options) : "";
  std::error_code none;
  // The state is that of the latest export. An earlier one goes on if its options are repeated.
  if (latest != own && fs::exists(own, none)) return std::nullopt;
  if (!fs::exists(latest, none)) {
    context.err << "warning: found no unfinished export to " << Printable(args.file)
                << " with these options; starting at the beginning\n";
    return std::nullopt;
  }
  saved = **found;
  return job.Resume(context, saved, path);
}

// Null with --no-snapshot or --stale. `partial` is empty for a stream.
Result<std::unique_ptr<ExportSnapshot>> OpenSnapshot(Context& context, const ExportArgs& args,
                                                     const std::string& partial, bool resumes) {
  if (!args.snapshot_id.empty()) {
    return ExportSnapshot::Borrow(context.db(), args.snapshot_id, args.prefix, context.patience());
  }
  if (!args.takes_snapshot()) return std::unique_ptr<ExportSnapshot>();
  const std::string id_file = partial.empty() ? "" : partial + ".id";
  return resumes ? ExportSnapshot::Resume(context.db(), id_file)
                 : ExportSnapshot::Take(context.db(), args.prefix, id_file, context.patience());
}

int Failed(Context& context, const Status& done, const std::string& what) {
  return Interrupted() ? int{kExitInterrupted}
                       : context.Fail(Error(done.error().code(), what + done.error().detail()));
}

void AdviseOnExport(Context& context, const ExportArgs& args, const ResumableJob& job,
                    const Error& error) {
  if (error == Errc::kSnapshotExpired) {
    context.err << "  next: "
                << (args.takes_snapshot()
                        ? "run the command without --resume to export a new snapshot; an export "
                          "with --no-snapshot can be resumed at any time\n"
                        : "export another snapshot, or leave out --snapshot-id to take one\n");
    return;
  }
  context.err << "  next: run `" << job.ResumeCommand() << "` to continue"
              << (args.takes_snapshot()      ? ", within a minute\n"
                  : args.snapshot_id.empty() ? "\n"
                                             : ", before the snapshot ends\n");
  if (error == Errc::kUnavailable) {
    context.err << "  if a quorum is lost, use --stale instead to export what survives\n";
  }
}

// A file appears under its name only when it is complete, with the rights of the one that it
// replaces. Returns nothing if it `may_restart` and has lost its snapshot.
std::optional<int> ExportToFileOnce(Context& context, const ExportArgs& args, ResumableJob& job,
                                    bool may_restart) {
  JobState saved;
  if (args.resume) {
    if (const auto refused = ResumeExport(context, args, job, saved)) return *refused;
  }
  const std::string partial = PartialPath(args);
  for (const std::string& path : {partial, partial + ".id"}) {
    const Status regular = RejectSpecialFile(path);
    if (!regular) return context.FailWith(kExitError, regular.error().detail(), "remove it");
  }
  const PartialExport output(partial);
  if (!output.locked()) {
    return context.FailWith(
        kExitError, "cannot write to " + args.file + ": " + output.locked().error().detail());
  }
  const std::string state_path = ExportStatePath(args);
  const auto cluster = args.stale ? std::uint64_t{0} : FetchClusterId(context);
  if (cluster && saved.cluster != 0 && saved.cluster != *cluster) {
    return job.RefuseCluster(context, state_path);
  }
  const auto last = args.resume ? output.TruncateToLastRecord(FormatOf(args)) : std::string();
  if (!last) return context.Fail(last.error());
  std::ofstream file(partial, std::ios::binary | (args.resume ? std::ios::app : std::ios::trunc));
  if (!file) return context.FailWith(kExitError, "cannot write to " + partial);
  // Without a state, the name of the partial file still keeps other options from continuing it.
  if (cluster && !args.stale && !WriteJobState(state_path, {job.options(), *cluster})) {
    RemoveJobState(state_path);
  }
  const auto opened =
      cluster ? OpenSnapshot(context, args, partial, !last->empty()) : cluster.error();
  ExportSnapshot* const snapshot = opened ? opened->get() : nullptr;
  ExportRun run(context, args, snapshot, *last, file);
  Status done = opened ? run.Run() : opened.error();
  file.close();
  if (!done && done.error() == Errc::kSnapshotExpired && may_restart && snapshot != nullptr) {
    context.err << "note: " << Printable(done.error().detail()) << "; starting again\n";
    snapshot->Release();
    return std::nullopt;
  }
  if (done && !file) done = Error(Errc::kIo, "cannot write the exported records");
  const bool compress = input::HasExtension(args.name, ".gz");
  if (done) done = output.Publish(args.file, compress);
  if (done) ReportExportFormat(context.err, args, compress);
  if (done && context.json_wanted()) {
    json::object answer{{"written", run.rows()}};
    if (args.stale) bulk::AddGaps(answer, run.gaps());
    context.out << json::serialize(answer) << '\n';
  }
  std::error_code failed;
  const bool resumable = !done && done.error() != Errc::kImpossible &&
                         fs::file_size(partial, failed) > 0 && !failed && !args.stale;
  if (snapshot != nullptr && !resumable) snapshot->Release();
  if (!resumable && !args.stale) RemoveJobState(state_path);
  if (done) return kExitOk;
  const int exit = Failed(context, done, args.file + ": ");
  if (resumable) {
    AdviseOnExport(context, args, job, done.error());
  } else {
    fs::remove(partial, failed);
  }
  return exit;
}

// A node that fails, or finds a damaged file, ends the snapshot. The others can serve a new one,
// once they lead its shards.
int ExportToFile(Context& context, const ExportArgs& args, ResumableJob& job) {
  constexpr int kMaxSnapshots = 8;
  constexpr auto kLeaderChange = std::chrono::seconds(2);
  for (int snapshots = 1;; ++snapshots) {
    const bool may_restart = args.takes_snapshot() && !args.resume && snapshots < kMaxSnapshots;
    if (const auto exit = ExportToFileOnce(context, args, job, may_restart)) return *exit;
    PauseAfterPoll(PollClock::now(), kLeaderChange);
  }
}

int Export(Context& context, CLI::App& command, ExportArgs& args) {
  // --stale excludes --resume, and --snapshot is the default.
  ResumableJob job(command, args.file, {.per_run = {"--stale", "--snapshot"}});
  args.name = args.file;
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  std::error_code none;
  const fs::file_status target = fs::status(args.file, none);
  if (fs::is_directory(target)) {
    return context.FailWith(kExitError, args.file + " is a directory");
  }
  const bool stream = args.file == "-" || (fs::exists(target) && !fs::is_regular_file(target));
  if (!stream) {
    if (fs::exists(target)) args.file = fs::canonical(args.file, none);  // behind links
    const auto is_given = [&](const char* type) { return input::HasExtension(args.name, type); };
    if (std::ranges::none_of(std::array{".jsonl", ".csv", ".tsv", ".gz"}, is_given)) {
      args.name = args.file;
    }
    return ExportToFile(context, args, job);
  }
  if (args.resume) {
    return context.FailWith(kExitUsage,
                            "--resume requires a regular file, not '" + args.file + "'");
  }
  std::ofstream device;
  if (args.file != "-") device.open(args.file, std::ios::binary);
  std::ostream& out = args.file == "-" ? context.out : device;
  const bool terminal = args.file == "-" ? context.out_is_terminal : IsTerminalDevice(args.file);
  const auto snapshot = OpenSnapshot(context, args, "", false);
  if (!snapshot) return context.Fail(snapshot.error());
  const Status done = ExportRun(context, args, snapshot->get(), {}, out, terminal).Run();
  if (*snapshot) (*snapshot)->Release();
  out.flush();
  if (done && !out) return context.FailWith(kExitError, "cannot write to " + args.file);
  if (done && FormatOf(args) == RecordFormat::kTsv) context.err << TsvImportAdvice("-");
  return done ? int{kExitOk} : Failed(context, done, {});
}

}  // namespace

void AddExportCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<ExportArgs>();
  auto* dump = app.add_subcommand("export",
                                  "Export keys and values as JSON Lines, CSV or TSV.\n"
                                  "JSON Lines and CSV carry expires_at, which import honours. TSV "
                                  "cannot, and every format drops versions.\n"
                                  "A FILE that ends in .gz is compressed with gzip. An existing "
                                  "FILE is replaced, but only once the export has succeeded.");
  dump->add_option("FILE", args->file, "Output file. Use - for standard output.")->required();
  dump->add_option("--format", args->format,
                   "File format. The default follows FILE if it ends in .csv, .tsv, .csv.gz or "
                   ".tsv.gz, and is jsonl otherwise.")
      ->check(CLI::IsMember({"jsonl", "tsv", "csv"}));
  dump->add_option("--prefix", args->prefix, "Include only keys with this prefix.")
      ->type_name("PREFIX");
  dump->add_flag("--drop-ttl", args->drop_ttl,
                 "Export keys without their TTLs. TSV needs this if a key has one.");
  auto* resume = dump->add_flag("--resume", args->resume,
                                "Continue an interrupted export to FILE, with its saved options.");
  // A resumed run would not know which shards the earlier one found stale.
  dump->add_flag("--stale", args->stale,
                 "If shards have lost their quorum, export what their surviving replicas hold, and "
                 "list the shards that are missing or may be old.")
      ->excludes(resume);
  dump->add_flag("--snapshot")
      ->description(
          "Export the store as of one instant, which is the default. --resume then works "
          "only while that snapshot lasts, which is a minute after the interruption.")
      ->excludes("--stale");
  dump->add_flag("--no-snapshot", args->no_snapshot,
                 "Read each page at an instant of its own, so that the file may hold a part of a "
                 "batch. --resume then works at any time.")
      ->excludes("--snapshot");
  dump->add_option("--snapshot-id", args->snapshot_id,
                   "Export a snapshot that was taken earlier, or its keys with --prefix. The "
                   "export keeps it alive, and does not release it.")
      ->type_name("ID")
      ->excludes("--stale")
      ->excludes("--snapshot")
      ->excludes("--no-snapshot");
  dump->callback([&context, dump, args] {
    context.run = [dump, args](Context& c) { return Export(c, *dump, *args); };
  });
}

}  // namespace decree::cli
