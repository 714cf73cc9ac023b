#include "server/net/offline_salvage.h"

#include <chrono>
#include <memory>
#include <utility>

#include "kv/engine/rocksdb/disk/offline_file_disk.h"

namespace decree {
namespace {

Error WithLastAdvice(const Error& error) {
  if (error != Errc::kCorruption) return error;
  return {error.code(),
          error.detail() +
              "; a recovery cannot repair this, and nothing was changed. Keep the directory, and "
              "start with an empty one: restore a backup into it, or join the node's peers"};
}

}  // namespace

Result<node::SalvageOutcome> SalvageDirectories(const std::vector<std::string>& dirs,
                                                node::SalvageOptions options) {
  std::vector<std::unique_ptr<store::OfflineDisk>> opened;
  std::vector<store::OfflineDisk*> disks;
  for (const std::string& dir : dirs) {
    auto disk = store::OpenOfflineDisk(dir);
    if (!disk) return WithLastAdvice(disk.error());
    disks.push_back(opened.emplace_back(*std::move(disk)).get());
  }
  options.now_ms = static_cast<WallMs>(std::chrono::system_clock::now().time_since_epoch() / 1ms);
  Result<node::SalvageOutcome> outcome = node::Salvage(disks, options);
  if (!outcome) return WithLastAdvice(outcome.error());
  return outcome;
}

}  // namespace decree
