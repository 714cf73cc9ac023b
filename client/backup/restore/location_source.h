// A backup at a location as the source of a restore. Only a few of its shards are on the local disk
// at a time: at most the size of the two largest, plus an eighth of the backup. Verify checks that
// every pack exists, and downloads the first few shards. OpenShard finds the damage of the others.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/backup/location/repository.h"
#include "client/backup/restore/restore_source.h"
#include "client/src/node_caller.h"

namespace decree::bulk {

struct ScratchOptions {
  std::string parent;  // of the directory for the download, which is removed with the source
  // Of a node that gets restored rows; empty: none is known. If it is on the file system of
  // `parent`, the rows need space there too.
  std::string data_directory{};  // NOLINT(readability-redundant-member-init): may be left out
  double share_of_rows = 1;      // that this directory gets
};

// For a node that downloads into the first of its data directories. It reads the shard map.
ScratchOptions ScratchOfNode(client::NodeCaller& calls, NodeId node,
                             const std::vector<std::string>& data_directories);

// Does no I/O.
std::unique_ptr<RestoreSource> MakeLocationSource(Repository repository, BackupIndex index,
                                                  ScratchOptions scratch);
// Of the backup with that BackupDescription::id. kNotFound: the location does not hold it.
Result<BackupIndex> ReadIndexOfSource(const Repository& repository, std::string_view id);

}  // namespace decree::bulk
