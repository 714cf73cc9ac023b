#include "kv/engine/rocksdb/file_disk_identity.h"

#include <algorithm>
#include <array>
#include <cstdio>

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
  if (!identity.incarnation || format < kFirstFormatLevel || Render(identity) != *text) {
    return Error(Errc::kCorruption, path + ": damaged identity file");
  }
  return identity;
}

// Empty but for what an operating system or the lock leaves in every directory.
Status CheckEmpty(Files& files, const std::string& directory) {
  constexpr std::array<std::string_view, 3> kHarmless = {"LOCK", "RESERVE", "lost+found"};
  const Result<std::vector<std::string>> names = files.List(directory);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (std::find(kHarmless.begin(), kHarmless.end(), name) != kHarmless.end()) continue;
    return Error(Errc::kCorruption,
                 directory + ": contains " + name +
                     " but no IDENTITY file; use an empty directory or a Decree data directory");
  }
  return {};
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
    if (Status empty = CheckEmpty(files, directory); !empty) return empty.error();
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
