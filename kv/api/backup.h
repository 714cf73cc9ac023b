// How a client reads whole shards, for a backup. The leader says up to which slot a copy has to
// reach so that it holds everything acknowledged so far (kBackupSlot); any replica that is there
// freezes its files (kBackupOpen), a follower by preference; they are read in pieces, at the rate
// of moves and giving way as moves do, and let go of. What a client forgets to close is dropped
// after a minute.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree {

// kBackupSlot, without a body -> BackupSlot. A linearizable read.
struct BackupSlot {
  Slot slot;
  DECREE_FIELDS(slot)
};

// kBackupOpen -> FrozenShard, all of one slot. kBusy: the replica is behind, or its node serves
// enough; ask again, or another one.
//
// A cut takes two steps. The first names the view of a backup's read snapshot in the request's
// header, and is answered with an id and no files. That id, in `cut`, then gets the files of the
// snapshot's moment. It is kept and closed like the id of files.
//
// A client of release 0.7.0 may instead take the first step with kNewCut, behind a fence.
inline constexpr std::uint64_t kNewCut = 0;
struct BackupOpen {
  Slot at_least;
  TrailingVector<std::uint64_t> cut = {};  // at most one
  DECREE_FIELDS(at_least, cut)
};
struct FrozenFile {
  std::string name;
  std::uint64_t bytes = 0;
  std::string checksum;  // XXH3-64 of the content, 8 bytes, big endian; empty: not known
  DECREE_FIELDS(name, bytes, checksum)
};
// A client adds this file to rows from before a split: the encoded ShardRange of the part to keep.
inline constexpr char kRangeFile[] = "RANGE";
struct FrozenShard {
  std::uint64_t id = 0;
  std::vector<FrozenFile> files;
  DECREE_FIELDS(id, files)
};

// kBackupRead -> the XXH3-64 of the bytes that follow (8 bytes, little endian), then as many bytes
// from there on as the node likes to send; none: the end of the file. kBusy: ask again. kNotFound:
// it is open no more. An empty file name only keeps the files from being dropped.
struct BackupRead {
  std::uint64_t id = 0;
  std::string file;
  std::uint64_t offset = 0;
  DECREE_FIELDS(id, file, offset)
};

// kBackupClose -> empty.
struct BackupClose {
  std::uint64_t id = 0;
  DECREE_FIELDS(id)
};

}  // namespace decree
