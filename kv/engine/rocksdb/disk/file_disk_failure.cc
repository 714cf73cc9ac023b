#include "kv/engine/rocksdb/disk/file_disk_failure.h"

namespace decree::store {

std::string FailureMark::Describe() const {
  const Result<std::string> reason = ReadWholeFile(*files_, path_);
  std::string detail = path_ + ": this disk is permanently marked as failed";
  if (reason && !reason->empty()) detail += " (" + reason->substr(0, reason->find('\n')) + ")";
  return detail;
}

Status FailureMark::Check() const {
  if (!MayExist(*files_, path_)) return {};
  return Error(
      Errc::kIo,
      Describe() +
          "; start without this directory so that its replicas are rebuilt from other nodes. To "
          "reuse it on a healthy disk, empty it, but only if its data exists elsewhere. A single "
          "node has "
          "the only copy: to see what it can save, run decreed --recover all with the same --data "
          "(embedded: Node::Recover or decree_recover)");
}

// The name alone says it. It stands there at once: on a disk that syncs nothing any more, nothing
// can wait for a sync.
void FailureMark::Leave(const Error& error) {
  if (error != Errc::kIo || left_.exchange(true)) return;
  const auto mark = files_->Open(path_, File::Mode::kCreate);
  if (!mark) return;
  [[maybe_unused]] Status best_effort = (*mark)->WriteAt(0, error.detail() + "\n");
  best_effort = (*mark)->Sync();
  best_effort = files_->SyncDirectory(DirectoryOf(path_));
}

}  // namespace decree::store
