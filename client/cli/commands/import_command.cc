// import: records of a file, or of standard input, many writes under way at once.
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <optional>

#include "client/cli/bulk/importer.h"
#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"

namespace decree::cli {
namespace {

struct ImportArgs {
  std::string file;
  std::size_t in_flight = 4096;
  std::uint64_t skip = 0;
  bool resume = false;
};

// How far an import came: the lines up to here are written.
struct Place {
  std::uint64_t line = 0;
  std::uint64_t digest = 0;  // of all these lines, so that another file is not taken for this one
};

std::string StatePath(const std::string& file) { return file + ".decree-import"; }

Place ReadState(const std::string& file) {
  std::ifstream state(StatePath(file));
  Place place;
  return state >> place.line >> place.digest ? place : Place();
}

void WriteState(const std::string& file, const Place& place) {
  std::error_code ignored;
  const std::string next = StatePath(file) + ".new";
  std::ofstream(next) << place.line << ' ' << place.digest << '\n';
  std::filesystem::rename(next, StatePath(file), ignored);
}

class ImportRun {
 public:
  ImportRun(Context& context, const ImportArgs& args, std::istream& in)
      : context_(context), args_(args), reader_(in) {}

  int Run() {
    const Place done = args_.resume ? ReadState(args_.file) : Place();
    std::error_code ignored;  // what an earlier one did says nothing of this one
    if (!args_.resume && from_file()) std::filesystem::remove(StatePath(args_.file), ignored);
    if (!PassOver(done)) {
      return context_.FailWith(kExitError,
                               args_.file + " differs from the file that was imported up to line " +
                                   std::to_string(done.line),
                               "run again without --resume to import the whole file");
    }
    if (done.line > 0) context_.err << "resuming after line " << done.line << '\n';
    // Nobody there is said at once, not after all tries of the first records.
    const auto shards = context_.db().ShardCount();
    if (!shards) return context_.Fail(shards.error());
    importer_.emplace(context_.db(), *shards, args_.in_flight, context_.patience());
    const InterruptGuard guard(InterruptGuard::End::kSoon);
    Progress progress(context_.err, context_.err_is_terminal, "import", TotalBytes());
    while (!Interrupted() && !importer_->cut_off()) {
      auto record = reader_.Next();
      if (!record) break;
      if (reader_.line() > args_.skip) Take(std::move(*record));
      if (reader_.line() % 64 == 0) progress.Update(reader_.bytes(), Note());
      if (reader_.line() % 64 == 0 && Clock::now() >= next_save_) SaveState();
    }
    if (Interrupted()) SaveState();  // what is under way may take longer than anybody waits
    importer_->Drain();
    progress.Finish(reader_.bytes(), Note());
    return Report();
  }

 private:
  bool from_file() const { return args_.file != "-"; }
  std::uint64_t TotalBytes() const {
    std::error_code none;
    const auto size = from_file() ? std::filesystem::file_size(args_.file, none) : 0;
    return none ? 0 : size;
  }
  std::string Note() const {
    std::string note = FormatCount(static_cast<double>(importer_->written())) + " records";
    if (importer_->failed() > 0) note += ", " + std::to_string(importer_->failed()) + " failed";
    return note;
  }
  // Whether the file still begins with these lines.
  bool PassOver(const Place& done) {
    while (reader_.line() < done.line && reader_.Next()) {
    }
    return reader_.line() == done.line && reader_.digest() == done.digest;
  }
  void Take(Result<Record> record) {
    // Behind a line that failed no import goes on.
    if (from_file() && importer_->failed() == 0) digests_[reader_.line()] = reader_.digest();
    if (record) {
      importer_->Put(reader_.line(), std::move(*record));
    } else {
      importer_->Reject(reader_.line(), record.error());
    }
  }
  void SaveState() {
    next_save_ = Clock::now() + std::chrono::milliseconds(500);
    auto place = digests_.upper_bound(importer_->done_up_to());
    if (place == digests_.begin() || !from_file()) return;
    --place;
    WriteState(args_.file, {place->first, place->second});
    digests_.erase(digests_.begin(), place);
  }

  int Report() {
    for (const std::string& error : importer_->errors()) context_.err << "error: " << error << '\n';
    const std::uint64_t hidden = importer_->failed() - importer_->errors().size();
    if (hidden > 0) context_.err << "error: and " << hidden << " more\n";
    if (importer_->cut_off()) {
      context_.err << "error: import stopped because the cluster is not responding\n";
    }
    if (context_.json_wanted()) {
      const json::object answer{{"written", importer_->written()}, {"failed", importer_->failed()}};
      context_.out << json::serialize(answer) << '\n';
    }
    const bool complete = importer_->failed() == 0 && !Interrupted();
    std::error_code ignored;
    if (complete && from_file()) std::filesystem::remove(StatePath(args_.file), ignored);
    if (complete) return kExitOk;
    SaveState();
    if (from_file()) {
      context_.err << "  next: "
                   << (importer_->cut_off() || Interrupted() ? "" : "fix the errors above and ")
                   << "run `decree import --resume " << args_.file << "`\n";
    }
    return Interrupted() ? kExitInterrupted : kExitError;
  }

  using Clock = std::chrono::steady_clock;

  Context& context_;
  const ImportArgs& args_;
  Clock::time_point next_save_;
  RecordReader reader_;
  std::optional<Importer> importer_;  // once the number of shards is known
  // Of the lines up to each, as far back as one may still be under way.
  std::map<std::uint64_t, std::uint64_t> digests_;
};

int Import(Context& context, const ImportArgs& args) {
  if (args.file == "-") return ImportRun(context, args, context.in).Run();
  std::ifstream file(args.file, std::ios::binary);
  if (!file || std::filesystem::is_directory(args.file)) {
    return context.FailWith(kExitError, "cannot read " + args.file);
  }
  if (file.peek() == 0x1f) {  // no text begins so
    return context.FailWith(kExitError, args.file + " is compressed",
                            "gunzip -c " + args.file + " | decree import -");
  }
  return ImportRun(context, args, file).Run();
}

constexpr char kImportHelp[] =
    "Import keys and values from JSON Lines or TSV.\n"
    "The format is detected from the first record. Existing keys are overwritten.\n"
    "JSON Lines: one {\"key\":\"...\",\"value\":\"...\"} per line. Add \"enc\":\"base64\" if both "
    "strings are base64. Other fields are ignored.\n"
    "TSV: a key, a tab and a value per line, with no header. The escapes \\t, \\n, \\r and \\\\ "
    "are decoded, so write a literal backslash as \\\\.";

}  // namespace

void AddImportCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<ImportArgs>();
  auto* command = app.add_subcommand("import", kImportHelp);
  command->add_option("FILE", args->file, "Input file. Use - for standard input.")->required();
  command->add_option("--in-flight", args->in_flight, "Maximum number of records being written.")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  auto* resume = command->add_flag("--resume", args->resume,
                                   "Continue an interrupted or failed import of FILE.");
  command->add_option("--skip", args->skip, "Skip the first N lines.")->excludes(resume);
  command->callback(
      [&context, args] { context.run = [args](Context& c) { return Import(c, *args); }; });
}

}  // namespace decree::cli
