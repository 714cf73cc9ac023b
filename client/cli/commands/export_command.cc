// export: every record into a file, shard by shard and in key order within each, so that the last
// line of a broken off export says where to go on.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "client/cli/bulk/rows.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/progress.h"
#include "kv/api/shard_map.h"
#include "kv/base/frame.h"

namespace decree::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kLongestLine = 8 << 20;  // a value of 1 MiB, six characters for each byte

struct ExportArgs {
  std::string file;
  std::string format;  // empty: as the file's name says
  std::string prefix;
  bool resume = false;
};

RecordFormat FormatOf(const ExportArgs& args) {
  const bool named = args.format.empty() && args.file.ends_with(".tsv");
  return named || args.format == "tsv" ? RecordFormat::kTsv : RecordFormat::kJsonLines;
}

class ExportRun {
 public:
  // `last`: the key that an earlier run wrote last; empty: there was none.
  ExportRun(Context& context, const ExportArgs& args, std::string last, std::ostream& out)
      : context_(context), format_(FormatOf(args)), last_(std::move(last)), out_(out) {
    options_.prefix = args.prefix;
    options_.limit = 500;
    options_.read.timeout = context.patience();
  }

  std::uint64_t rows() const { return rows_; }  // written by this run

  Status Run() {
    const auto shards = context_.db().ShardCount();
    if (!shards) return shards.error();
    Progress progress(context_.err, context_.err_is_terminal, "export", *shards);
    std::uint32_t shard = last_.empty() ? 0 : ShardOf(last_, *shards).value;
    for (options_.after = last_; shard < *shards; options_.after.clear()) {
      if (const Status done = Write(shard); !done) return done;
      progress.Update(++shard, Note());
    }
    progress.Finish(*shards, Note());
    return {};
  }

 private:
  std::string Note() const { return FormatCount(static_cast<double>(rows_)) + " records"; }

  Status Write(std::uint32_t shard) {
    while (!Interrupted()) {
      auto page = context_.db().ScanShard(shard, options_);
      if (!page) return page.error();
      for (Row& row : page->rows) {
        options_.after = row.key;
        out_ << ToLine(format_, {std::move(row.key), std::move(row.value)}) << '\n';
        ++rows_;
      }
      if (!out_) return Error(Errc::kIo, "cannot write the exported records");
      if (page->complete) return {};
      if (page->rows.empty()) {
        return Error(Errc::kCorruption,
                     "the scan of shard " + std::to_string(shard) + " ended early");
      }
    }
    return GivenUp();
  }

  Context& context_;
  const RecordFormat format_;
  const std::string last_;
  std::ostream& out_;
  ScanOptions options_;
  std::uint64_t rows_ = 0;
};

// The last whole line of a file, which is cut off behind it.
Result<std::string> CutToLastLine(const std::string& path) {
  std::error_code failed;
  const std::uint64_t size = fs::file_size(path, failed);
  if (failed) return Error(Errc::kIo, path + ": " + failed.message());
  const std::uint64_t begin = size - std::min(size, 2 * kLongestLine);
  std::ifstream file(path, std::ios::binary);
  file.seekg(static_cast<std::streamoff>(begin));
  std::string tail(size - begin, '\0');
  if (!file.read(tail.data(), static_cast<std::streamsize>(tail.size()))) {
    return Error(Errc::kIo, "cannot read " + path);
  }
  tail.resize(tail.rfind('\n') + 1);  // nothing without a line's end
  fs::resize_file(path, begin + tail.size(), failed);
  if (failed) return Error(Errc::kIo, path + ": " + failed.message());
  if (!tail.empty()) tail.pop_back();
  return tail.substr(tail.rfind('\n') + 1);
}

// Where rows gather. Another prefix or format has a place of its own, so that nobody goes on with
// an export of other records.
std::string PartialPath(const ExportArgs& args) {
  if (args.format.empty() && args.prefix.empty()) return args.file + ".part";
  return args.file + "." + std::to_string(Hash64(args.format + "/" + args.prefix)) + ".part";
}

// While it lives no other export writes there.
class PartialLock {
 public:
  explicit PartialLock(const std::string& path)
      : file_(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644)),
        held_(file_ >= 0 && flock(file_, LOCK_EX | LOCK_NB) == 0) {}
  ~PartialLock() {
    if (file_ >= 0) close(file_);
  }
  PartialLock(const PartialLock&) = delete;
  PartialLock& operator=(const PartialLock&) = delete;
  bool held() const { return held_; }

 private:
  const int file_;
  const bool held_;
};

// Where an earlier export of the same records ended.
Result<std::string> LastKey(const std::string& path, const ExportArgs& args) {
  const auto line = CutToLastLine(path);
  if (!line || line->empty()) return line;
  auto record = FormatOf(args) == RecordFormat::kTsv ? ParseTsvLine(*line) : ParseJsonLine(*line);
  if (record) return std::move(record->key);
  return Error(Errc::kInvalidArgument,
               path + " is not a partial export; run again without --resume");
}

int Failed(Context& context, const Status& done, const std::string& what) {
  return Interrupted() ? int{kExitInterrupted}
                       : context.Fail(Error(done.error().code(), what + done.error().detail()));
}

// A file appears under its name only when it is complete, with the rights of the one that it
// replaces.
int ExportToFile(Context& context, const ExportArgs& args) {
  const std::string partial = PartialPath(args);
  const PartialLock lock(partial);
  if (!lock.held()) {
    return context.FailWith(kExitError, "cannot write to " + partial +
                                            ": it is not writable, or another export is using it");
  }
  const auto last = args.resume ? LastKey(partial, args) : std::string();
  if (!last) return context.Fail(last.error());
  std::ofstream file(partial, std::ios::binary | (args.resume ? std::ios::app : std::ios::trunc));
  if (!file) return context.FailWith(kExitError, "cannot write to " + partial);
  ExportRun run(context, args, *last, file);
  Status done = run.Run();
  file.close();
  if (done && !file) done = Error(Errc::kIo, "cannot write the exported records");
  std::error_code failed;
  const fs::file_status former = fs::status(args.file, failed);
  if (done && fs::exists(former)) fs::permissions(partial, former.permissions(), failed);
  failed.clear();
  if (done) fs::rename(partial, args.file, failed);
  if (failed) done = Error(Errc::kIo, failed.message());
  if (done && context.json_wanted()) {
    context.out << json::serialize(json::object{{"written", run.rows()}}) << '\n';
  }
  if (done) return kExitOk;
  const int exit = Failed(context, done, args.file + ": ");
  if (fs::file_size(partial, failed) > 0 && !failed) {
    context.err << "  next: run the same command with --resume to continue\n";
  } else {
    fs::remove(partial, failed);
  }
  return exit;
}

int Export(Context& context, const ExportArgs& args) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  std::error_code none;
  const fs::file_status target = fs::status(args.file, none);
  if (fs::is_directory(target)) {
    return context.FailWith(kExitError, args.file + " is a directory");
  }
  const bool stream = args.file == "-" || (fs::exists(target) && !fs::is_regular_file(target));
  if (!stream) {
    ExportArgs whole = args;
    if (fs::exists(target)) whole.file = fs::canonical(args.file, none);  // behind links
    return ExportToFile(context, whole);
  }
  if (args.resume) {
    return context.FailWith(kExitUsage,
                            "--resume requires a regular file, not '" + args.file + "'");
  }
  std::ofstream device;
  if (args.file != "-") device.open(args.file, std::ios::binary);
  std::ostream& out = args.file == "-" ? context.out : device;
  const Status done = ExportRun(context, args, {}, out).Run();
  out.flush();
  if (done && !out) return context.FailWith(kExitError, "cannot write to " + args.file);
  return done ? int{kExitOk} : Failed(context, done, {});
}

}  // namespace

void AddExportCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<ExportArgs>();
  auto* dump = app.add_subcommand("export",
                                  "Export keys and values as JSON Lines or TSV.\n"
                                  "TTLs and versions are dropped: keys imported from an export "
                                  "never expire. Use `decree backup` to keep TTLs.");
  dump->add_option("FILE", args->file, "Output file. Use - for standard output.")->required();
  dump->add_option("--format", args->format,
                   "File format. The default is tsv if FILE ends in .tsv, and jsonl otherwise.")
      ->check(CLI::IsMember({"jsonl", "tsv"}));
  dump->add_option("--prefix", args->prefix, "Include only keys with this prefix.")
      ->type_name("PREFIX");
  dump->add_flag("--resume", args->resume, "Continue an interrupted export to FILE.");
  dump->callback(
      [&context, args] { context.run = [args](Context& c) { return Export(c, *args); }; });
}

}  // namespace decree::cli
