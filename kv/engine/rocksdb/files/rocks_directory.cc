#include "kv/engine/rocksdb/files/rocks_directory.h"

#include <algorithm>
#include <cstdint>

namespace decree::store {
namespace {

// `copy` may be null.
Status ReadToEnd(const File& file, File* copy) {
  constexpr std::size_t kPieceBytes = std::size_t{1} << 20;
  for (std::uint64_t offset = 0;; offset += kPieceBytes) {
    const Result<std::string> piece = file.ReadAt(offset, kPieceBytes);
    if (!piece) return piece.error();
    if (copy != nullptr) {
      if (const Status written = copy->WriteAt(offset, *piece); !written) return written.error();
    }
    if (piece->size() < kPieceBytes) return {};
  }
}

std::string PathIn(const std::string& directory, const std::string& name) {
  return directory + "/" + name;
}

// Empty if the file is too large to name a manifest.
Result<std::string> ReadCurrent(Files& files, const std::string& directory) {
  const Result<std::string> text =
      ReadWholeFile(files, PathIn(directory, "CURRENT"), kMaxOneLineFileBytes);
  return !text && text.error() == Errc::kCorruption ? std::string() : text;
}

// None if CURRENT is missing, or names no manifest that exists.
Result<std::optional<std::string>> FindCurrentManifest(Files& files, const std::string& directory) {
  const Result<std::vector<std::string>> names = ListIfPresent(files, directory);
  if (!names) return names.error();
  if (!std::ranges::contains(*names, "CURRENT")) return std::optional<std::string>();
  const Result<std::string> current = ReadCurrent(files, directory);
  if (!current) return current.error();
  for (const std::string& name : *names) {
    if (IsManifest(name) && *current == name + "\n") return std::optional(PathIn(directory, name));
  }
  return std::optional<std::string>();
}

}  // namespace

bool IsDataFile(const std::string& name) {
  return name.ends_with(".sst") || name.ends_with(".blob");
}

bool IsManifest(const std::string& name) { return name.starts_with("MANIFEST-"); }

bool HoldsDatabase(const std::vector<std::string>& names) {
  return std::ranges::any_of(
      names, [](const std::string& name) { return name == "CURRENT" || IsDataFile(name); });
}

Result<std::vector<std::string>> ListIfPresent(Files& files, const std::string& directory) {
  const Result<bool> exists = files.Exists(directory);
  if (!exists) return exists.error();
  if (!*exists) return std::vector<std::string>();
  return files.List(directory);
}

Result<std::optional<std::string>> FindCorrectCurrent(Files& files, const std::string& directory) {
  const Result<std::vector<std::string>> names = ListIfPresent(files, directory);
  if (!names) return names.error();
  if (std::ranges::count_if(*names, IsManifest) != 1) return std::optional<std::string>();
  const std::string correct = *std::ranges::find_if(*names, IsManifest) + "\n";
  if (!std::ranges::contains(*names, "CURRENT")) return std::optional(correct);
  const Result<std::string> current = ReadCurrent(files, directory);
  if (!current) return current.error();
  return *current == correct ? std::optional<std::string>() : correct;
}

std::string CurrentManifestIn(Files& files, const std::string& directory) {
  const Result<std::optional<std::string>> manifest = FindCurrentManifest(files, directory);
  return manifest && *manifest ? **manifest : PathIn(directory, "CURRENT");
}

Error NameDamagedFile(Files& files, const std::string& directory, const Error& error) {
  if (error != Errc::kCorruption && error != Errc::kIo) return error;
  const Result<std::optional<std::string>> found = FindCurrentManifest(files, directory);
  if (!found) return error;
  if (!*found) {
    return {Errc::kCorruption, PathIn(directory, "CURRENT") +
                                   " is missing or names no existing manifest: " + error.detail()};
  }
  if (error != Errc::kCorruption || error.detail().find(**found) != std::string::npos) return error;
  return {error.code(), error.detail() + " (opened from " + **found + ")"};
}

Status ReadAllFiles(Files& files, const std::string& directory) {
  const Result<std::vector<std::string>> names = ListIfPresent(files, directory);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const std::string path = PathIn(directory, name);
    if (const Result<bool> exists = files.Exists(path); !exists) return exists.error();
    const auto file = files.Open(path, File::Mode::kReadWrite);
    if (!file) return file.error();
    if (const Status read = ReadToEnd(**file, nullptr); !read) return read.error();
  }
  return {};
}

Status CloneFile(Files& files, const std::string& from, const std::string& to) {
  if (IsDataFile(from)) {
    Status linked = files.Link(from, to);
    if (linked || linked.error() != Errc::kImpossible) return linked;
  }
  const auto source = files.Open(from, File::Mode::kRead);
  if (!source) return source.error();
  const auto copy = files.Open(to, File::Mode::kCreate);
  if (!copy) return copy.error();
  const Status copied = ReadToEnd(**source, copy->get());
  return copied ? (*copy)->Sync() : copied;
}

Status CloneDatabase(Files& files, const std::string& from, const std::string& to) {
  const Result<std::vector<std::string>> names = ListIfPresent(files, from);
  if (!names) return names.error();
  if (names->empty()) return {};
  if (const Status made = MakeDirectories(files, to); !made) return made.error();
  for (const std::string& name : *names) {
    const Status cloned = CloneFile(files, PathIn(from, name), PathIn(to, name));
    if (!cloned) return cloned.error();
  }
  const Status synced = files.SyncDirectory(to);
  return synced ? files.SyncNameOf(to) : synced;
}

}  // namespace decree::store
