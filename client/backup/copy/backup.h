// A backup of a running cluster, for the command line and for embedded nodes. Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "client/backup/copy/backup_sink.h"
#include "client/backup/copy/frozen_files.h"
#include "client/bulk/progress.h"
#include "client/src/node_caller.h"
#include "decree/backup.h"
#include "decree/client.h"

namespace decree::bulk {

struct CopyRequest {
  bool partial = false;                                 // shards without a quorum are no error
  std::chrono::milliseconds timeout = kDefaultTimeout;  // of reading the shard map
  ProgressSink progress = IgnoreProgress;
};

struct CopyReport {
  std::uint64_t bytes_read = 0;                   // from nodes
  std::chrono::milliseconds paused{0};            // writes, in total
  std::map<std::uint32_t, std::string> refusals;  // why responding nodes gave no copy, by shard
  bool one_instant = false;                       // all shards are of the same
  DamagedShards damaged;                          // the backup holds none of these files
  ShardGaps gaps;
  std::uint64_t frozen_ms = 0;  // by this machine's clock; the backup holds no later write
};

// Copies every shard into the sink, all as of one instant, or fails. It tries again by itself if a
// shard splits or a node fails. Only a partial backup settles for less than one instant.
Result<CopyReport> CopyCluster(const CopyRequest& request, BackupSink& sink,
                               client::NodeCaller& calls, const Client& db);

struct BackupRequest {
  BackupOptions options;                                // `directory`, `base`, `full`, `store`
  bool partial = false;                                 // shards without a quorum are no error
  std::chrono::milliseconds timeout = kDefaultTimeout;  // of reading the shard map
  ProgressSink progress = IgnoreProgress;
  // Called once the directory exists and is locked. An error ends the backup.
  std::function<Status()> on_locked = [] { return Status(); };
};

struct BackupReport : CopyReport {
  BackupManifest manifest;
  std::string base;
};

// To a directory. `calls` and `db` must reach the same cluster. After an error, the same request
// resumes the backup.
Result<BackupReport> BackUp(const BackupRequest& request, client::NodeCaller& calls,
                            const Client& db);

}  // namespace decree::bulk
