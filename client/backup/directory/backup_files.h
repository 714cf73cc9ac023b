// What reading and writing backups share: checksums of files, and the records of a shard's files.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "decree/backup.h"
#include "kv/base/shard_range.h"
#include "kv/fs/files.h"

namespace decree::backup {

// kCorruption: the path leads to a FIFO, a device or a directory, whose reading may never end. A
// missing file is no error.
Status RejectSpecial(const std::string& path);
// kCorruption: the file is of a kind that is read whole, and is listed with too many bytes for
// that.
Status CheckLimit(const std::string& directory, const BackupFile& file);
// Opens nothing. kCorruption: the file is missing, special, of another size or above its limit.
Status CheckSize(const std::string& directory, const BackupFile& file);
// Checks the size, and only then reads the file. kCancelled: the program was interrupted.
Status CheckContent(store::Files& files, const std::string& directory, const BackupFile& file);

// Writes one of the source's files to `out`, and returns it with its checksum. kCorruption: it is
// not as listed.
Result<BackupFile> ReceiveFile(const BackupSource& source, const BackupFile& file,
                               store::File& out);
// Creates the directory with all files of the source. It syncs nothing, so it is for scratch space.
Status ReceiveShard(const std::string& shard_directory, const BackupSource& source);

// Opens a shard, which has the `listed` files, and reads no record. kCorruption: it does not hold
// the state of its source. Summarize and VisitRecords check that too.
Status CheckState(const std::string& shard_directory, const std::vector<BackupFile>& listed);

// What the rows in a shard's directory say of themselves: slot and totals. Reads all of them.
struct RowsSummary {
  std::uint64_t slot = 0;
  RecordTotals lasting;
  RecordTotals expiring;
  ShardRange range;
  // kCorruption if the store had lost keys before the backup. The rest can still be restored.
  Status key_count;

  bool Has(const BackupRange& wanted) const {
    return range.depth == wanted.depth && (range.depth == 0 || range.shard.value == wanted.id);
  }
};
Result<RowsSummary> Summarize(const std::string& shard_directory,
                              const std::vector<BackupFile>& listed);

// As Backup::ForEachFrom.
Status VisitRecords(const std::string& shard_directory, const std::vector<BackupFile>& listed,
                    std::string_view start, const std::function<bool(const BackupRecord&)>& visit);

std::string ChecksumText(const std::string& checksum);  // 8 bytes to 16 hex digits

}  // namespace decree::backup
