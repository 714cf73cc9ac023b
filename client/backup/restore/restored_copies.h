// Finds what an interrupted restore has written. A copy is a row of the cluster with the key and
// the value of a record of the backup. Blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/backup/restore/expiry_totals.h"
#include "client/backup/restore/restore_source.h"
#include "client/backup/restore/restore_target.h"
#include "kv/api/command.h"

namespace decree::bulk {

// A restore skips to at least this version, so a key at or below it was written by somebody else.
inline std::uint64_t VersionAt(std::uint64_t wall_ms) { return wall_ms * kVersionsPerMs; }

// How far the restore of one shard of the backup is. One thread uses it at a time.
struct ShardState {
  std::optional<std::string> start = "";  // the first key to write; none: nothing is left
  // For the records from there on. Empty: the shard was not searched, because it has no copy.
  std::vector<bool> has_copy;
  std::vector<bool> finished;  // its copy has its expiry, or it has expired and has no copy

  RecordTotals lasting;  // these two are known once the shard has been opened
  RecordTotals expiring;
  std::uint64_t found = 0;    // records that an earlier run has restored
  std::uint64_t expired = 0;  // before they could be written
  RecordTotals unwritten;     // those of the expired ones that have no copy

  std::uint64_t records() const { return lasting.records + expiring.records; }
};

struct RestoreState {
  RestoreState(const RestoreTarget& target, const RestoreSource& source)
      : shards(source.description().shards()), restored(target.origin_ms) {}

  std::vector<ShardState> shards;
  ExpiryTotals restored;  // the restored records with a TTL, by the expiry of their copies
};

// kPreconditionFailed: the cluster holds a row that is no copy. It opens the shards in order, and
// only until all rows are explained. It needs two bits of memory for each record.
Result<RestoreState> FindRestoredCopies(const RestoreTarget& target, RestoreSource& source);

}  // namespace decree::bulk
