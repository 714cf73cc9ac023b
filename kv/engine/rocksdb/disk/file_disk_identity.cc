#include "kv/engine/rocksdb/disk/file_disk_identity.h"

#include <algorithm>
#include <cstdio>
#include <iterator>

#include "kv/base/frame.h"
#include "kv/base/unknown_format.h"

namespace decree::store {
namespace {

constexpr std::string_view kTitle = "decree data directory\nformat ";
constexpr std::string_view kCheck = "check ";

std::string Hex(std::uint64_t value) {
  char text[17];
  std::snprintf(text, sizeof text, "%016llx", static_cast<unsigned long long>(value));
  return text;
}

std::string WithCheck(std::string text) {
  const std::uint64_t check = Hash64(text);
  return text.append(kCheck).append(Hex(check)).append("\n");
}

std::string Render(const DiskIdentity& identity) {
  return WithCheck(std::string(kTitle) + std::to_string(identity.format_level) + "\nincarnation " +
                   Hex(identity.incarnation.value) + "\n");
}

// Of whichever version of Decree wrote it: title, format and check stay where they are. 0: damaged.
std::uint64_t FormatOf(const std::string& text) {
  unsigned long long format = 0;
  const bool whole = WithCheck(text.substr(0, text.rfind(kCheck))) == text;
  if (!whole || !text.starts_with(kTitle)) return 0;
  std::sscanf(text.c_str() + kTitle.size(), "%llu\n", &format);
  return format;
}

Result<DiskIdentity> Parse(Files& files, const std::string& path) {
  const Result<std::string> text = ReadWholeFile(files, path);
  if (!text) return text.error();
  const std::uint64_t format = FormatOf(*text);
  if (format > kNewestFormatLevel) return UnknownFormat(path, format, kNewestFormatLevel);
  constexpr std::string_view kLabel = "\nincarnation ";
  const std::size_t at = text->find(kLabel);
  unsigned long long value = 0;
  if (at != std::string::npos) std::sscanf(text->c_str() + at + kLabel.size(), "%16llx", &value);
  const DiskIdentity identity{Incarnation{value}, false, static_cast<FormatLevel>(format)};
  if (!identity.incarnation || format == 0 || Render(identity) != *text) {
    return Error(Errc::kCorruption, path + ": damaged identity file");
  }
  return identity;
}

// What file systems, file managers, version control and backup tools put into an empty directory,
// and the files of Decree that hold no data.
bool IsHarmless(std::string_view name) {
  constexpr std::string_view kHarmless[] = {
      "lost+found",   ".snapshot", ".snapshots",       ".zfs",   ".DS_Store",    "Thumbs.db",
      "desktop.ini",  ".gitkeep",  ".gitignore",       ".keep",  ".placeholder", ".nobackup",
      "CACHEDIR.TAG", "LOCK",      "IDENTITY.new.tmp", "RESERVE", "log.control",  "meta.control"};
  return std::ranges::find(kHarmless, name) != std::end(kHarmless);
}

bool IsForeign(std::string_view name) {
  constexpr std::string_view kOurs[] = {"IDENTITY", "IDENTITY.new", "FAILED",  "log",
                                        "meta",     "rows",         "staging", "evidence"};
  return !IsHarmless(name) && std::ranges::find(kOurs, name) == std::end(kOurs);
}

bool Lists(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

// Other programs also have a "log" or an "IDENTITY", so one such name is not enough.
bool HoldsStore(Files& files, const std::string& directory, const std::vector<std::string>& names) {
  const int parts =
      int{Lists(names, "log")} + int{Lists(names, "meta")} + int{Lists(names, "rows")};
  if (parts >= 2 || Lists(names, "IDENTITY.new")) return true;
  if (!Lists(names, "IDENTITY")) return false;
  const Result<std::string> text = ReadWholeFile(files, directory + "/IDENTITY");
  return !text || text->starts_with(kTitle);
}

// Without an identity, any part of a store is damage.
Status CheckEmpty(const std::string& directory, const std::vector<std::string>& names) {
  const auto found = std::ranges::find_if_not(names, IsHarmless);
  if (found == names.end()) return {};
  return Error(Errc::kCorruption,
               directory + ": contains " + *found +
                   " but no IDENTITY file; use an empty directory or a Decree data directory");
}

// Taking the lock creates a file, which must not be left in a directory that is not ours.
Status CheckBeforeLocking(Files& files, const std::string& directory) {
  const Result<std::vector<std::string>> names = files.List(directory);
  if (!names) return names.error();
  const auto foreign = std::ranges::find_if(*names, IsForeign);
  if (foreign != names->end() && !HoldsStore(files, directory, *names)) {
    return Error(
        Errc::kInvalidArgument,
        directory + ": contains " + *foreign +
            " and is not a Decree data directory; use an empty or new directory, such as " +
            directory + "/decree");
  }
  for (const char* decides : {"LOCK", "IDENTITY", "IDENTITY.new", "FAILED"}) {
    if (Lists(*names, decides)) return {};
  }
  return CheckEmpty(directory, *names);
}

Incarnation DrawIncarnation(Files& files) {
  Incarnation incarnation;
  while (!incarnation) incarnation.value = files.RandomSeed();
  return incarnation;
}

// A fresh directory whose furnishing was cut off: nothing in it was ever used, so it starts again.
Status ClearUnfinished(Files& files, const std::string& directory) {
  for (const char* part : {"log", "meta", "rows", "staging"}) {
    if (Status removed = files.RemoveTree(directory + "/" + part); !removed) return removed;
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<FileLock>> LockDirectory(Files& files, const std::string& directory) {
  if (Status ours = CheckBeforeLocking(files, directory); !ours) return ours.error();
  return files.Lock(directory + "/LOCK");
}

Result<DiskIdentity> ReadIdentity(Files& files, const std::string& directory) {
  const std::string path = directory + "/IDENTITY";
  const std::string unfinished = path + ".new";
  if (MayExist(files, path)) {  // in doubt reading it says what is wrong
    const Result<DiskIdentity> identity = Parse(files, path);
    if (!identity) return identity.error();
    // It may have got its name just before a process was killed; a power loss that took the name
    // back would make an unfinished directory of one that is in use.
    if (Status synced = files.SyncDirectory(directory); !synced) return synced.error();
    return *identity;
  }
  if (MayExist(files, unfinished)) {
    if (Status cleared = ClearUnfinished(files, directory); !cleared) return cleared.error();
  } else {
    [[maybe_unused]] const Status maybe = files.RemoveFile(unfinished + ".tmp");
    const Result<std::vector<std::string>> names = files.List(directory);
    if (!names) return names.error();
    if (Status empty = CheckEmpty(directory, *names); !empty) return empty.error();
  }
  const DiskIdentity identity{DrawIncarnation(files), true};
  if (Status written = ReplaceFile(files, unfinished, Render(identity)); !written) {
    return written.error();
  }
  return identity;
}

Status ConfirmIdentity(Files& files, const std::string& directory) {
  const std::string path = directory + "/IDENTITY";
  if (Status renamed = files.Rename(path + ".new", path); !renamed) return renamed;
  return files.SyncDirectory(directory);
}

Status WriteIdentity(Files& files, const std::string& directory, const DiskIdentity& identity) {
  return ReplaceFile(files, directory + "/IDENTITY", Render(identity));
}

}  // namespace decree::store
