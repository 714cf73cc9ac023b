// Removes large files without delaying requests.
#pragma once

#include <memory>
#include <string>

#include "kv/fs/background_pool.h"
#include "kv/fs/files.h"

namespace decree::store {

// Create one before removing a file that has no readers left. If the thread is paced and the file
// then has no name left, the destructor frees its blocks in pieces. Freeing them all at once delays
// log syncs for as long as the device takes to discard them.
class GradualRemoval {
 public:
  explicit GradualRemoval(const std::string& path);
  ~GradualRemoval();
  GradualRemoval(const GradualRemoval&) = delete;
  GradualRemoval& operator=(const GradualRemoval&) = delete;

 private:
  const int fd_;  // negative: the removal frees the blocks itself
};

// For a directory under staging/, where the next start removes whatever is left. Workers and paced
// threads have requests and transfers waiting for them, so they leave it to `removals`.
void DiscardStagedTree(BackgroundPool& removals, std::shared_ptr<Files> files, std::string path);

}  // namespace decree::store
