#include "kv/fs/files.h"

#include "kv/fs/error_class.h"
#include "kv/fs/io_scheduler.h"

namespace decree::store {

Error SystemError(const std::string& what, const std::string& path, int error_number) {
  return FileError(FileCall::kOrdinary, what, path, error_number);
}

bool MayExist(Files& files, const std::string& path) {
  const Result<bool> exists = files.Exists(path);
  return !exists || *exists;
}

std::string DirectoryOf(const std::string& path) {
  const std::size_t slash = path.find_last_of('/');
  if (slash == std::string::npos) return "";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Status MakeDirectories(Files& files, const std::string& path) {
  const std::string above = DirectoryOf(path);
  if (!above.empty() && above != path) {
    if (!MayExist(files, above)) {
      if (Status made = MakeDirectories(files, above); !made) return made;
    }
  }
  return files.MakeDirectory(path);
}

Status ReplaceFile(Files& files, const std::string& path, std::string_view bytes) {
  const std::string temporary = path + ".tmp";
  const auto file = files.Open(temporary, File::Mode::kCreate);
  if (!file) return file.error();
  if (Status written = (*file)->WriteAt(0, bytes); !written) return written;
  if (Status synced = (*file)->Sync(); !synced) return synced;
  if (Status renamed = files.Rename(temporary, path); !renamed) return renamed;
  return files.SyncDirectory(DirectoryOf(path));
}

Status WriteInPieces(File& file, std::uint64_t offset, std::string_view bytes, bool* sync_failed) {
  // The writes stay small in any case, because the kernel needs longer to allocate large folios.
  const std::size_t max_dirty = PacedPieceBytes(kWritePieceBytes);
  for (std::uint64_t clean = offset; !bytes.empty();) {
    const std::string_view piece = bytes.substr(0, kWritePieceBytes);
    if (Status written = file.WriteAt(offset, piece); !written) return written;
    offset += piece.size();
    bytes.remove_prefix(piece.size());
    if (offset - clean < max_dirty && !bytes.empty()) continue;
    clean = offset;
    if (Status written = file.WriteOutAwaited(offset); !written) {
      if (sync_failed != nullptr) *sync_failed = true;
      return written;
    }
    YieldToRequests();
  }
  return {};
}

Result<std::string> ReadWholeFile(Files& files, const std::string& path, std::uint64_t max_bytes) {
  const auto file = files.Open(path, File::Mode::kRead);
  if (!file) return file.error();
  const Result<std::uint64_t> size = (*file)->Size();
  if (!size) return size.error();
  if (*size > max_bytes) {
    return Error(Errc::kCorruption, path + " has " + std::to_string(*size) +
                                        " bytes, above the limit of " + std::to_string(max_bytes) +
                                        "; it is damaged, or not a file of Decree");
  }
  return (*file)->ReadAt(0, static_cast<std::size_t>(*size));
}

}  // namespace decree::store
