// Lets `export --stale` read a root shard of which only some parts are lost. Blocking.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "decree/backup.h"
#include "decree/client.h"
#include "kv/api/command.h"
#include "kv/api/shard_ranges.h"

namespace decree::cli {

class SurvivingParts {
 public:
  struct Page {
    std::vector<ScanRow> rows;
    bool complete = false;
    std::string last_key;  // that the scan has passed; empty: none
  };

  SurvivingParts(Client& db, std::uint32_t roots) : db_(db), roots_(roots) {}

  // After a stale read of the root has failed. True: more of its parts were found lost, but not
  // all.
  bool LeaveOutLost(std::uint32_t root, const std::string& prefix,
                    std::chrono::milliseconds timeout);
  // Client::ScanShard, without the lost parts.
  Result<Page> Scan(std::uint32_t root, const ScanOptions& options) const;
  // Gaps by root, as gaps by the cluster's shards.
  ShardGaps ById(const ShardGaps& of_roots) const;

 private:
  bool IsLost(ShardId part) const;

  Client& db_;
  std::uint32_t roots_;
  std::vector<ShardId> lost_;
};

}  // namespace decree::cli
