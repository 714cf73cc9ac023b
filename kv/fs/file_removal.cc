#include "kv/fs/file_removal.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "kv/base/own_thread.h"
#include "kv/fs/io_scheduler.h"

namespace decree::store {

GradualRemoval::GradualRemoval(const std::string& path)
    : fd_(IsPaced() ? ::open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC) : -1) {}

GradualRemoval::~GradualRemoval() {
  constexpr std::size_t kPieceBytes = std::size_t{512} << 10;
  if (fd_ < 0) return;
  const auto piece = static_cast<off_t>(PacedPieceBytes(kPieceBytes));
  // Checkpoints and moves between disks share tables through hard links.
  if (struct stat info{}; ::fstat(fd_, &info) == 0 && info.st_nlink == 0) {
    for (off_t size = info.st_size - piece; size > 0; size -= piece) {
      if (::ftruncate(fd_, size) != 0) break;
      YieldToRequests();
    }
  }
  ::close(fd_);
  YieldToRequests();
}

void DiscardStagedTree(BackgroundPool& removals, std::shared_ptr<Files> files, std::string path) {
  const auto remove = [files = std::move(files), path = std::move(path)] {
    [[maybe_unused]] const Status best_effort = files->RemoveTree(path);
  };
  if (!(on_own_thread || IsPaced()) || !removals.Submit(nullptr, remove)) remove();
}

}  // namespace decree::store
