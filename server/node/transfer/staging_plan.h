// The part of a TransferController that knows the source's files, and how much of each can be had
// without asking for chunks: from an earlier transfer, from the first answer, or by a link. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/node/common/node_rpc.h"
#include "server/node/transfer/staging_job.h"

namespace decree::node {

class StagingPlan {
 public:
  // `info` is well-formed. `earlier` describes the files in the staging area. One of them is kept
  // only if its name, size and checksum match, so it does not matter which member served it.
  StagingPlan(SnapshotInfo info, const std::vector<store::SnapshotFile>& earlier);

  StagingJob::Prune Prune() const { return {kept_}; }
  // Call it once: it gives the contents away.
  StagingJob::Fill TakeFill();
  // For the next file that was not kept; none after the last.
  std::optional<StagingJob::Link> NextLink();
  // The result of each of these jobs.
  void OnResult(const StagingResult& result);

  const std::vector<store::SnapshotFile>& files() const { return info_.files; }
  bool reader_votes() const { return info_.reader_votes; }
  bool has_directory() const { return !info_.directory.empty(); }
  std::uint64_t total_bytes() const;  // at most UINT64_MAX, whatever a peer announces
  std::uint64_t kept_bytes() const;
  std::uint64_t last_link_bytes() const;
  // For each file, its size and how much of it is staged.
  std::vector<ChunkWindow::File> Progress() const;

 private:
  std::uint64_t Staged(const std::string& file) const;

  SnapshotInfo info_;
  std::set<std::string> kept_;
  std::map<std::string, std::uint64_t> staged_;  // bytes, by file
  std::size_t next_link_ = 0;
};

}  // namespace decree::node
