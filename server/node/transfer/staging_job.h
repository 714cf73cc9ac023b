// The disk work of a transfer. A job is a value that holds all its input, so it shares nothing but
// the staging area with the worker while it runs on a thread of the disk.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "kv/base/io_priority.h"
#include "kv/engine/disk.h"
#include "server/node/transfer/chunk_window.h"

namespace decree::node {

struct StagingJob {
  // Deletes the files of an earlier transfer, except these.
  struct Prune {
    std::set<std::string> keep;
  };
  // Writes the files that came with the source's first answer, if any.
  struct Fill {
    std::vector<std::pair<std::string, std::string>> files;  // name and contents
  };
  struct Link {
    std::string file;
    std::string path;
  };
  // Checks and appends consecutive chunks, and stops at the first failure. Only this job may run
  // beside another, which must write a different file.
  struct Write {
    std::string file;
    std::vector<ChunkWindow::Chunk> chunks;
  };
  // Syncs the files and has the engine check them.
  struct Verify {};
  using Work = std::variant<Prune, Fill, Link, Write, Verify>;

  Work work;
  IoPriority priority = IoPriority::kNormal;
};

struct StagingResult {
  Status status;                               // kCorruption from a Write: a chunk was damaged
  std::size_t chunks_written = 0;              // by a Write
  std::map<std::string, std::uint64_t> sizes;  // of the files that a Prune, Fill or Link names
};

// Waits for the disk.
StagingResult RunStagingJob(const StagingJob& job, store::Staging& staging);

}  // namespace decree::node
