// A temporary file for data that does not fit into memory and need not survive a restart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/fs/files.h"

namespace decree::store {

class BackgroundPool;

// Both calls wait for the disk. Reads may run concurrently once the last Append has returned.
// Nothing is synced, so the reader must verify what it gets. Destroying the file removes it.
class ScratchFile {
 public:
  virtual ~ScratchFile() = default;
  virtual Status Append(std::string_view bytes) = 0;
  virtual Result<std::string> Read(std::uint64_t offset, std::size_t size) const = 0;
};

// `path` is an unused name under staging/. The file holds no descriptor between calls.
std::unique_ptr<ScratchFile> MakeScratchFile(std::shared_ptr<Files> files,
                                             std::shared_ptr<BackgroundPool> removals,
                                             std::string path);

}  // namespace decree::store
