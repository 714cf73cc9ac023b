// Who a data directory is, and that only one process has it (docs/internals/storage-formats.md, "A
// data directory").
#pragma once

#include <memory>
#include <string>

#include "decree/result.h"
#include "kv/base/format_level.h"
#include "kv/base/ids.h"
#include "kv/fs/files.h"
#include "kv/upgrade/old_levels.h"

namespace decree::store {

// Takes DIR/LOCK. kLocked, naming the path, if another holder exists. kInvalidArgument, with
// nothing written, if the directory holds other files and no store.
Result<std::unique_ptr<FileLock>> LockDirectory(Files& files, const std::string& directory);

struct DiskIdentity {
  Incarnation incarnation;
  bool fresh = false;  // the directory has yet to be furnished: then call ConfirmIdentity
  // A new directory shuts out no release until its node has a cluster.
  FormatLevel format_level = kUnrecordedLevel;
};

// Reads the identity of a directory, or draws a new one if the directory is empty. kCorruption,
// naming the path, if it holds something else, or an identity that is damaged or of another format.
Result<DiskIdentity> ReadIdentity(Files& files, const std::string& directory);
// The furnishing of a fresh directory is durable: from now on missing parts are damage.
Status ConfirmIdentity(Files& files, const std::string& directory);
// Replaces a confirmed identity. After a crash the directory has the old one or the new one.
Status WriteIdentity(Files& files, const std::string& directory, const DiskIdentity& identity);

}  // namespace decree::store
