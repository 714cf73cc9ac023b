// A real disk in a fresh folder.
#pragma once

#include <memory>

#include "bench/micro/fresh_folder.h"
#include "kv/engine/rocksdb/disk/file_disk.h"

namespace decree::store {

class FreshDisk {
 public:
  FreshDisk() {
    if (folder_.path().empty()) return;
    Result<std::unique_ptr<Disk>> disk = OpenFileDisk({.path = folder_.path()});
    if (disk) disk_ = std::move(*disk);
  }
  Disk* get() const { return disk_.get(); }  // null: none could be opened

 private:
  const FreshFolder folder_;
  std::unique_ptr<Disk> disk_;
};

}  // namespace decree::store
