// import: records of a file, or of standard input, many writes under way at once.
#include <algorithm>
#include <deque>
#include <filesystem>
#include <iostream>
#include <optional>
#include <utility>
#include <vector>

#include "client/bulk/complaints.h"
#include "client/bulk/importer.h"
#include "client/cli/bulk/resumable_job.h"
#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/input/input_file.h"
#include "client/cli/input/input_flags.h"
#include "client/cli/input/record_reader.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "client/src/remote_backend.h"

namespace decree::cli {
namespace {

struct ImportArgs {
  std::string file;
  std::size_t in_flight = 4096;
  input::InputOptions input;
  bool resume = false;
  bool dry_run = false;
  bool if_absent = false;
};

using Place = ImportPosition;

std::string StatePath(const std::string& file) { return file + ".decree-import"; }

// For an import that has written nothing. A resume must not lose its options even then.
void ResetState(const std::string& file, const JobOptions& options) {
  if (options.empty() || !WriteJobState(StatePath(file), {.options = options})) {
    RemoveJobState(StatePath(file));
  }
}

bool HasWritten(const JobState& state) { return state.cluster != 0; }

std::uint64_t InputBytes(const std::string& file) {
  std::error_code none;
  const auto size = file == "-" ? 0 : std::filesystem::file_size(file, none);
  return none ? 0 : size;
}

// Prints the reader's notes, each once, also if the file is read twice.
class NotePrinter {
 public:
  explicit NotePrinter(std::ostream& err) : err_(err) {}

  void Print(const input::RecordReader& reader) {
    for (; printed_ < reader.notes().size(); ++printed_) err_ << reader.notes()[printed_] << '\n';
  }

 private:
  std::ostream& err_;
  std::size_t printed_ = 0;
};

// Exits with 1 rather than as a usage error: the command line is valid.
int FailOfInput(Context& context, const ImportArgs& args, const Error& error,
                const char* consequence) {
  if (error == Errc::kCancelled) return kExitInterrupted;
  const std::string name = input::InputName(args.file);
  const std::string subject = error == Errc::kIo ? "cannot read " + name : name;
  context.FailWith(kExitError, Error(error.code(), subject + ": " + error.detail()).ToString());
  context.err << "  " << consequence << '\n';
  return kExitError;
}

constexpr char kNothingWritten[] = "nothing was written";

void PrintRecordErrors(std::ostream& err, const std::vector<std::string>& first,
                       std::uint64_t count) {
  for (const std::string& error : first) err << "error: " << error << '\n';
  if (count > first.size()) err << "error: and " << count - first.size() << " more\n";
}

void PrintExpired(std::ostream& err, std::uint64_t count) {
  if (count > 0)
    err << "note: records skipped because their expires_at has passed: " << count << '\n';
}

bool HasExpired(const Record& record, const bulk::ClusterTime& time) {
  return RemainingTtl(record, time).count() < 0;
}

// The result of reading the whole input without writing.
struct InputCheck {
  std::uint64_t records = 0;
  std::uint64_t expired = 0;
  std::uint64_t failed = 0;
  std::vector<std::string> errors;  // the first few
  Table preview{{"key", "value"}, {}};
  std::vector<std::chrono::milliseconds> ttls;  // of the preview
};

InputCheck CheckInput(Context& context, const ImportArgs& args, input::RecordReader& reader) {
  constexpr std::size_t kPreviewRecords = 10;
  InputCheck check;
  Progress progress(context.err, context.err_is_terminal, "check", InputBytes(args.file));
  for (std::uint64_t count = 1; const auto record = reader.Next(); ++count) {
    if (count % 65'536 == 0) progress.Update(reader.offset());
    if (!*record) {
      ++check.failed;
      bulk::KeepFirst(check.errors, std::string(reader.unit()) + " " +
                                        std::to_string(reader.position()) + ": " +
                                        record->error().ToString());
    } else if (HasExpired(**record, bulk::ClusterTime())) {  // a dry run needs no cluster
      ++check.expired;
    } else if (++check.records <= kPreviewRecords) {
      check.preview.rows.push_back({Excerpt((*record)->key), Excerpt((*record)->value)});
      check.ttls.push_back(RemainingTtl(**record, bulk::ClusterTime()));
    }
  }
  return check;
}

// Scripts read the plain format, so it keeps its two columns.
void ShowExpiries(Context& context, InputCheck& check) {
  const auto expires = [](std::chrono::milliseconds ttl) { return ttl.count() != 0; };
  if (std::ranges::none_of(check.ttls, expires)) return;
  const bool in_table = context.format() == Format::kTable;
  if (in_table) check.preview.columns.emplace_back("expires");
  for (std::size_t i = 0; i < check.ttls.size(); ++i) {
    std::vector<std::string>& row = check.preview.rows[i];
    const auto moment = static_cast<std::int64_t>(bulk::WallMsNow()) + check.ttls[i].count();
    const std::string when = FormatMoment(moment);
    if (in_table) {
      row.push_back(expires(check.ttls[i]) ? when : "never");
    } else if (expires(check.ttls[i])) {
      context.err << "note: " << row.front() << " expires " << when << '\n';
    }
  }
}

int DryRun(Context& context, const ImportArgs& args, input::RecordReader& reader) {
  InputCheck check = CheckInput(context, args, reader);
  if (!reader.status()) return FailOfInput(context, args, reader.status().error(), kNothingWritten);
  NotePrinter(context.err).Print(reader);
  PrintExpired(context.err, check.expired);
  PrintRecordErrors(context.err, check.errors, check.failed);
  ShowExpiries(context, check);
  context.Show(json::object{{"written", 0}, {"failed", check.failed}, {"records", check.records}},
               check.preview);
  context.err << "dry run: " << FormatCount(static_cast<double>(check.records))
              << (check.records == 1 ? " record" : " records") << " would be written\n";
  return check.failed == 0 ? kExitOk : kExitError;
}

class ImportRun {
 public:
  // `saved` is what an earlier run has left, if this one resumes it.
  ImportRun(Context& context, const ImportArgs& args, const ResumableJob& job, JobState saved,
            text::ByteSource& bytes, NotePrinter& notes)
      : context_(context),
        args_(args),
        job_(job),
        saved_(std::move(saved)),
        notes_(notes),
        reader_(bytes, args.input) {}

  int Run(std::uint32_t shards, std::uint64_t cluster) {
    const Place done = saved_.position;
    if (!PassOver(done) && reader_.status()) {
      return context_.FailWith(kExitError,
                               args_.file + " differs from the file that was imported up to " +
                                   reader_.unit() + " " + std::to_string(done.line),
                               "run again without --resume to import the whole file");
    }
    // A pipe cannot be read twice, so only its start is checked before the first write.
    std::vector<std::pair<Place, Result<Record>>> first;
    while (reader_.within_sample()) {
      auto record = reader_.Next();
      if (!record) break;
      first.emplace_back(Here(), std::move(*record));
    }
    if (!reader_.status()) {
      return FailOfInput(context_, args_, reader_.status().error(), kNothingWritten);
    }
    notes_.Print(reader_);
    if (done.line > 0)
      context_.err << "resuming after " << reader_.unit() << ' ' << done.line << '\n';
    const auto options = context_.ConnectOptions();
    if (!options) return context_.Fail(options.error());
    const auto backend = client::ConnectRemote(*options, client::Purpose::kBulk);
    if (!backend) return context_.Fail(backend.error());
    writer_.emplace(*backend, context_.patience());
    importer_.emplace(*writer_, shards, args_.in_flight, context_.patience(), reader_.unit());
    if (args_.if_absent) importer_->KeepExistingKeys();
    state_ = {job_.options(), cluster, done};
    // Before the first write, because the import may be killed or its first line may fail.
    if (from_file()) state_written_ = WriteJobState(StatePath(args_.file), state_);
    const InterruptGuard guard(InterruptGuard::End::kSoon);
    Progress progress(context_.err, context_.err_is_terminal, "import", InputBytes(args_.file));
    for (std::size_t count = 0; !Interrupted() && !importer_->cut_off(); ++count) {
      if (count < first.size()) {
        Take(first[count].first, std::move(first[count].second));
      } else if (auto record = reader_.Next()) {
        Take(Here(), std::move(*record));
      } else {
        break;
      }
      if (count % 64 != 63) continue;
      const std::uint64_t offset = reader_.offset();
      progress.Update(count < first.size() ? offset * count / first.size() : offset, Note());
      if (Clock::now() >= next_save_) SaveState();
    }
    if (Interrupted()) SaveState();  // what is under way may take longer than anybody waits
    importer_->Drain();
    progress.Finish(reader_.offset(), Note());
    return Report();
  }

 private:
  bool from_file() const { return args_.file != "-"; }
  Place Here() const { return {reader_.position(), reader_.digest()}; }
  std::string Note() const {
    std::string note = FormatCount(static_cast<double>(importer_->written())) + " records";
    if (args_.if_absent) note += ", " + std::to_string(importer_->skipped()) + " skipped";
    if (importer_->failed() > 0) note += ", " + std::to_string(importer_->failed()) + " failed";
    return note;
  }
  // Whether the file still begins with these lines.
  bool PassOver(const Place& done) {
    while (reader_.position() < done.line && reader_.Next()) {
    }
    return reader_.position() == done.line && reader_.digest() == done.digest;
  }
  void Take(const Place& place, Result<Record> record) {
    // Asking needs the placement group, on which an import without expiry times does not depend.
    if (record && record->expires_at_ms != 0 && !time_) {
      time_ = bulk::ClusterTime::Ask(context_.db(), context_.patience());
    }
    const bulk::ClusterTime time = time_.value_or(bulk::ClusterTime());
    if (record && HasExpired(*record, time)) {
      ++expired_;
      return;
    }
    // Behind a line that failed no import goes on.
    if (from_file() && importer_->failed() == 0) digests_.push_back(place);
    if (record) {
      importer_->Put(place.line, std::move(*record), time);
    } else {
      importer_->Reject(place.line, record.error());
    }
  }
  void SaveState() {
    const Clock::time_point start = Clock::now();
    next_save_ = start + std::chrono::milliseconds(500);
    auto place = std::ranges::upper_bound(digests_, importer_->done_up_to(), {}, &Place::line);
    if (place == digests_.begin() || !from_file()) return;
    --place;
    state_.position = *place;
    state_written_ = WriteJobState(StatePath(args_.file), state_);
    // On a busy disk, syncing takes at most 2% of the time.
    next_save_ = std::max(next_save_, start + 50 * (Clock::now() - start));
    digests_.erase(digests_.begin(), place);
  }

  int Report() {
    notes_.Print(reader_);
    PrintExpired(context_.err, expired_);
    if (args_.if_absent)
      context_.err << "note: records skipped because their key exists: " << importer_->skipped()
                   << '\n';
    PrintRecordErrors(context_.err, importer_->errors(), importer_->failed());
    if (!reader_.status()) {
      FailOfInput(context_, args_, reader_.status().error(), "earlier records were written");
    }
    if (importer_->cut_off()) {
      context_.err << "error: import stopped because the cluster is not responding\n";
    }
    if (context_.json_wanted()) {
      json::object answer{{"written", importer_->written()}, {"failed", importer_->failed()}};
      if (args_.if_absent) answer["skipped"] = importer_->skipped();
      context_.out << json::serialize(answer) << '\n';
    }
    const bool complete = importer_->failed() == 0 && reader_.status() && !Interrupted();
    if (complete && from_file()) RemoveJobState(StatePath(args_.file));
    if (complete) return kExitOk;
    SaveState();
    const bool stopped = importer_->cut_off() || Interrupted();
    if (!stopped && reader_.status() && importer_->written() == 0 && !HasWritten(saved_)) {
      if (from_file()) ResetState(args_.file, job_.options());
      context_.err << "  " << kNothingWritten << '\n';
    } else if (from_file()) {
      if (!state_written_) {
        context_.err << "warning: " << Printable(state_written_.error().detail())
                     << "; a resume needs all options, and may start at the beginning\n";
      }
      context_.err << "  next: " << (stopped ? "" : "fix the errors above and ") << "run `"
                   << job_.ResumeCommand() << "`\n";
    }
    return Interrupted() ? kExitInterrupted : kExitError;
  }

  using Clock = std::chrono::steady_clock;

  Context& context_;
  const ImportArgs& args_;
  const ResumableJob& job_;
  const JobState saved_;
  JobState state_;
  Status state_written_;
  NotePrinter& notes_;
  Clock::time_point next_save_;
  input::RecordReader reader_;
  std::uint64_t expired_ = 0;
  std::optional<bulk::ClusterTime> time_;
  std::optional<Client> writer_;      // yields to other clients
  std::optional<bulk::Importer> importer_;  // once the start of the input is checked
  // Of the lines up to each, as far back as one may still be under way.
  std::deque<Place> digests_;
};

// Sets the saved options in `args`. Returns an exit code if the import cannot be resumed.
std::optional<int> ResumeImport(Context& context, const ImportArgs& args, ResumableJob& job,
                                JobState& saved) {
  const std::string path = StatePath(args.file);
  const auto found = ReadJobState(path);
  if (!found) return job.RefuseState(context, found.error(), path);
  saved = found->value_or(JobState());
  if (*found) return job.Resume(context, saved, path);
  if (args.if_absent) return std::nullopt;
  context.err << "warning: " << Printable(path)
              << " does not exist, so the import starts at the beginning; existing keys are "
                 "overwritten\n";
  return std::nullopt;
}

int Import(Context& context, CLI::App& command, ImportArgs& args) {
  auto bytes = input::OpenInput(args.file, context.in);
  if (!bytes) return context.Fail(bytes.error());
  // A record without a unit is an error that asks for --ttl-unit, so a resume may add it.
  ResumableJob job(command, args.file,
                   {.per_run = {"--dry-run", "--in-flight"}, .addable = {"--ttl-unit"}});
  const bool has_state = !args.dry_run && args.file != "-";
  JobState saved;
  if (has_state && args.resume) {
    if (const auto refused = ResumeImport(context, args, job, saved)) return *refused;
  }
  if (args.if_absent && args.input.repeats == input::Repeats::kLast) {
    return context.FailWith(kExitUsage, "--if-absent cannot keep the last record of a key",
                            "pass --repeats first");
  }
  if (has_state && !HasWritten(saved)) ResetState(args.file, job.options());
  NotePrinter notes(context.err);
  std::error_code none;
  if (args.dry_run || (args.file != "-" && std::filesystem::is_regular_file(args.file, none))) {
    input::RecordReader reader(**bytes, args.input);
    if (args.dry_run) return DryRun(context, args, reader);
    CheckInput(context, args, reader);
    if (!reader.status()) {
      return FailOfInput(context, args, reader.status().error(), kNothingWritten);
    }
    notes.Print(reader);
    bytes = input::OpenInput(args.file, context.in);
    if (!bytes) return context.Fail(bytes.error());
  }
  // Reports an unreachable cluster now, instead of after the retries of the first records.
  const auto shards = context.db().ShardCount();
  if (!shards) return context.Fail(shards.error());
  const auto cluster = has_state ? FetchClusterId(context) : std::uint64_t{0};
  if (!cluster) return context.Fail(cluster.error());
  if (saved.cluster != 0 && saved.cluster != *cluster) {
    return job.RefuseCluster(context, StatePath(args.file));
  }
  return ImportRun(context, args, job, saved, **bytes, notes).Run(*shards, *cluster);
}

constexpr char kImportHelp[] =
    "Import keys and values from JSON, CSV, TSV, etcd or Consul.\n"
    "The format and gzip compression are detected and reported on standard error. Text is UTF-8, "
    "unless --encoding or a byte-order mark says otherwise. If a guess could change or drop data, "
    "the file is refused before anything is written, and the error names the option to pass. "
    "Existing keys are overwritten, unless --if-absent is given.\n"
    "JSON: objects such as {\"key\":\"...\",\"value\":\"...\"}, one per line or in an array, or "
    "one object of keys and values. Bytes go into key_b64 and value_b64. To store whole "
    "documents, pass --key-column and `--value-column .`.\n"
    "CSV and TSV: a key and a value per row, or a header with the same names. TSV with a backslash "
    "needs --format: tsv decodes the escapes of an export and of PostgreSQL's COPY, and tsv-raw "
    "keeps backslashes.\n"
    "Expiry: ttl is a duration, and expires_at is a time or milliseconds since 1970. "
    "--expiry-column names another field with a time. Without --value-column, fields of other "
    "stores are read too, such as expiration_ttl, pttl and base64.\n"
    "etcd: the output of `etcdctl get -w json`. Consul: that of `consul kv export`.\n"
    "Of a pipe, the first 1 MiB is checked before the first write. One that is still open after 5 "
    "seconds is imported as it arrives if it is JSON Lines, TSV without a header or CSV with a "
    "plain one, or if --format, --separator and --no-header describe it.\n"
    "A line or record may have 8 MiB, and JSON may be nested 64 levels deep.";

}  // namespace

void AddImportCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<ImportArgs>();
  auto* command = app.add_subcommand("import", kImportHelp);
  command->add_option("FILE", args->file, "Input file. Use - for standard input.")->required();
  input::AddInputFlags(*command, args->input);
  command->add_option("--prefix", args->input.key_prefix, "Put this text before every key.")
      ->type_name("PREFIX");
  auto* dry_run = command->add_flag("--dry-run", args->dry_run,
                                    "Check FILE and show its first records, without a cluster.");
  command->add_flag("--if-absent", args->if_absent,
                    "Leave existing keys alone, and report how many there were.");
  command->add_option("--in-flight", args->in_flight, "Maximum number of records being written.")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  command
      ->add_flag("--resume", args->resume,
                 "Continue an interrupted or failed import of FILE, with its saved options.")
      ->excludes(dry_run);
  command->callback([&context, command, args] {
    args->input.file_name = args->file;
    context.run = [command, args](Context& c) { return Import(c, *command, *args); };
  });
}

}  // namespace decree::cli
