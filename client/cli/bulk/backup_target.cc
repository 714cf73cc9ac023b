#include "client/cli/bulk/backup_target.h"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <memory>
#include <ostream>
#include <utility>

#include "client/backup/location/scratch_directory.h"
#include "client/bulk/cluster_time.h"
#include "client/cli/output.h"
#include "kv/base/duration_text.h"
#include "kv/base/shell_word.h"
#include "kv/base/timestamp.h"
#include "kv/base/url.h"

namespace decree::cli {
namespace {

using objects::TargetKind;

constexpr std::string_view kFileScheme = "file://";

bool IsLocalDirectory(const std::string& path) {
  std::error_code missing;
  return std::filesystem::is_directory(path, missing);
}

bool HoldsDirectoryBackup(const std::string& path) {
  std::error_code missing;
  return std::filesystem::is_regular_file(path + "/MANIFEST", missing);
}

// Earlier releases took a URL for the name of a directory.
std::string HintForEarlierRelease(const std::string& url) {
  if (!HoldsDirectoryBackup(url)) return {};
  return "an earlier release has written a backup to a local directory of this name; to use that "
         "one, write ./ before the name";
}

std::string FileUrlOf(const std::string& directory) {
  std::error_code unknown;
  const std::string path = std::filesystem::weakly_canonical(directory, unknown);
  std::string url(kFileScheme);
  for (const char c : path) {
    const bool reserved = c == '%' || c == '?' || c == '#' || c == '&';
    url += reserved ? "%" + ToHex(std::string_view(&c, 1)) : std::string(1, c);
  }
  return url;
}

std::optional<std::string> DirectoryOfLocation(const objects::Location& location) {
  const std::string_view name = location.name();
  if (!name.starts_with(kFileScheme)) return std::nullopt;
  return url::PercentDecode(name.substr(kFileScheme.size()));
}

// In milliseconds since 1970.
std::optional<std::int64_t> ParseTimeOrOffset(const std::string& text) {
  if (!text.starts_with('-')) return ParseTimestamp(text);
  const std::optional<double> ago_ms = ParseMilliseconds(std::string_view(text).substr(1));
  if (!ago_ms) return std::nullopt;
  return static_cast<std::int64_t>(std::max(static_cast<double>(bulk::WallMsNow()) - *ago_ms, 0.0));
}

// Once, because every request that is under way reports each of its attempts.
objects::OutageListener ReportOutage(const Context& context) {
  return [&context, reported = std::make_shared<std::atomic_flag>()](const Error& cause) {
    if (reported->test_and_set()) return;
    const std::string start = context.err_is_terminal ? "\n" : "";  // below a progress bar
    context.err << start + "decree: waiting for the object store: " + Printable(cause.detail()) +
                       "\n";
  };
}

}  // namespace

bool CheckLocalDirectory(Context& context, const char* argument, const std::string& text,
                         TargetUse use) {
  const TargetKind kind = objects::ClassifyTarget(text);
  if (kind == TargetKind::kDirectory || (use == TargetUse::kRead && IsLocalDirectory(text))) {
    return true;
  }
  if (kind == TargetKind::kAmbiguous) {
    context.err << "decree: warning: '" << Printable(text)
                << "' is taken for a local directory, not for a remote one. A location is "
                   "s3://BUCKET/PATH or file:///PATH; write ./ before a local name\n";
    return true;
  }
  context.FailWith(kExitUsage,
                   std::string(argument) + " must be a local directory, not a URL, a host or -",
                   "for a local directory of this name, write ./ before it");
  return false;
}

std::optional<BackupTarget> ParseLocationTarget(Context& context, const std::string& text) {
  Result<objects::Location> location = objects::Location::Parse(text);
  if (location) return BackupTarget{text, location->WithOutageListener(ReportOutage(context))};
  const bool is_path = objects::ClassifyTarget(text) == TargetKind::kDirectory;
  context.FailWith(kExitUsage, location.error().detail(),
                   is_path ? HintForDirectory(text) : HintForEarlierRelease(text));
  return std::nullopt;
}

std::optional<BackupTarget> ParseTarget(Context& context, const std::string& text, TargetUse use) {
  const TargetKind kind = objects::ClassifyTarget(text);
  if (kind == TargetKind::kLocation) return ParseLocationTarget(context, text);
  if (kind == TargetKind::kRemote && (use == TargetUse::kWrite || !IsLocalDirectory(text))) {
    context.FailWith(kExitUsage, objects::RefuseRemoteTarget(text).detail());
    return std::nullopt;
  }
  if (!CheckLocalDirectory(context, "DIR", text, use)) return std::nullopt;
  return BackupTarget{text, std::nullopt};
}

std::string HintForDirectory(const std::string& directory) {
  if (directory.empty() || !IsLocalDirectory(directory + "/" + std::string(bulk::kIndexFolder))) {
    return {};
  }
  return "this directory holds a location; name it by its URL, " + ShellWord(FileUrlOf(directory));
}

bool HoldsSingleBackup(const objects::Location& location) {
  const std::optional<std::string> directory = DirectoryOfLocation(location);
  return directory && HoldsDirectoryBackup(*directory);
}

std::string HintForLocation(const BackupTarget& target) {
  if (!HoldsSingleBackup(*target.location)) return HintForEarlierRelease(target.text);
  return "this directory holds a single backup, and is no location; name it by its path, " +
         ShellWord(*DirectoryOfLocation(*target.location));
}

std::string HintForScratch(const Error& error) {
  const bool unusable = error == Errc::kIo && error.detail().contains("scratch");
  return error == Errc::kNoSpace || unusable ? "choose another directory with --scratch" : "";
}

int FailAtLocation(Context& context, const BackupTarget& target, const Error& error,
                   const std::string& next_step) {
  std::string hint = HintForLocation(target);
  // These errors say themselves which key, credentials or option to change.
  const bool explained = error == Errc::kUnauthorized || error == Errc::kInvalidArgument ||
                         error == Errc::kWrongCluster || error == Errc::kImpossible;
  if (hint.empty() && !explained) hint = next_step;
  if (hint.empty() && error == Errc::kUnavailable) {
    hint = "check the URL, and that this machine can reach " + target.location->name();
  }
  return context.FailWith(ExitOf(error.code()), error.ToString(), hint);
}

void BackupChoice::AddAtOption(CLI::App& command) {
  const auto set = [this](const std::string& text) {
    const std::optional<std::int64_t> unix_ms = ParseTimeOrOffset(text);
    if (!unix_ms) {
      throw CLI::ValidationError("--at",
                                 "expected a time with a zone, such as 2027-01-04T10:15:00Z or "
                                 "2027-01-04T11:15:00+01:00, or a negative duration, such as -10m, "
                                 "found '" +
                                     Excerpt(text) + "'");
    }
    at_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(*unix_ms, 0));
  };
  command
      .add_option_function<std::string>("--at", set,
                                        "Use the location's newest backup that is not from after "
                                        "this time: RFC 3339 with a zone, or a negative duration "
                                        "from now, such as -10m. The default is its newest backup.")
      ->type_name("TIME");
}

void BackupChoice::AddScratchOption(CLI::App& command, const char* help) {
  AddOptionalText(command, "--scratch", scratch, help)->type_name("DIR");
}

bool BackupChoice::Check(Context& context, const BackupTarget& target) const {
  if (!target.location && (at_ms || scratch)) {
    context.FailWith(kExitUsage,
                     std::string(at_ms ? "--at" : "--scratch") +
                         " needs the URL of a location; a directory holds a single backup",
                     HintForDirectory(target.text));
    return false;
  }
  return !scratch || CheckLocalDirectory(context, "--scratch", *scratch, TargetUse::kWrite);
}

std::string BackupChoice::ScratchParent() const {
  return scratch && !scratch->empty() ? *scratch : bulk::ScratchDirectory::DefaultParent();
}

std::optional<ChosenBackup> ChooseBackup(Context& context, const BackupTarget& target,
                                         const BackupChoice& choice, int* exit) {
  auto repository = bulk::Repository::Open(*target.location, objects::Access::kRead);
  Result<bulk::BackupIndex> index =
      repository ? repository->Choose(choice.at_ms) : repository.error();
  if (index) return ChosenBackup{*std::move(repository), *std::move(index)};
  const std::string other_backup =
      "run `decree backups list " + ShellPath(target.text) + "`, and choose a backup with --at";
  *exit = FailAtLocation(context, target, index.error(),
                         index.error() == Errc::kCorruption ? other_backup : "");
  return std::nullopt;
}

}  // namespace decree::cli
