// Backups as directories of files: what `decree backup` writes and `decree restore` reads. No
// cluster is needed to look into one, and nothing here talks to one. Their form stands in
// docs/internals/storage-formats.md.
//
//   auto backup = decree::Backup::Open("/backups/monday");
//   for (const decree::BackupShard& shard : backup->manifest().shards) {
//     decree::Status read = backup->ForEach(shard.shard, [](const decree::BackupRecord& record)
//     {...});
//   }
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"

namespace decree {

// How many records, and which: equal whatever their order, their versions and their shards.
struct RecordTotals {
  std::uint64_t records = 0;  // how many
  std::uint64_t high = 0;     // sums of the halves of every record's XXH3-128
  std::uint64_t low = 0;      // the other half

  void Add(std::string_view key, std::string_view value);  // one more record
  void Add(const RecordTotals& others);                    // those of another shard
  std::string Digest() const;                              // 32 hex digits
  bool operator==(const RecordTotals&) const = default;    // the same records
};

struct BackupRecord {               // valid while it is visited
  std::string_view key;             // any bytes
  std::string_view value;           // any bytes
  std::uint64_t expires_at_ms = 0;  // since 1970; 0: never
};

struct BackupFile {         // one of a shard's
  std::string name;         // without its directory
  std::uint64_t bytes = 0;  // its size
  std::string checksum;     // XXH3-64 of the content, 16 hex digits; empty: not known yet
};

struct BackupRange {        // which of the cluster's shards
  std::uint32_t id = 0;     // as in `decree shard list`
  std::uint32_t depth = 0;  // of its hash range; 0: it had never split

  bool operator==(const BackupRange&) const = default;  // the same keys
};

struct BackupShard {              // what a backup has of a shard
  std::uint32_t shard = 0;        // its number in the backup; its id, unless shards had split
  std::uint64_t slot = 0;         // of its log, which all its records are as of
  std::uint32_t node = 0;         // that served it
  RecordTotals lasting;           // records without a time to live
  RecordTotals expiring;          // the others
  std::vector<BackupFile> files;  // with all its records
  BackupRange range = {};         // in the cluster
};

struct ShardGaps {                  // what could not be saved, because shards had no quorum
  std::set<std::uint32_t> stale;    // read from a replica that may lack acknowledged writes
  std::set<std::uint32_t> missing;  // no replica responded
  bool empty() const { return stale.empty() && missing.empty(); }  // nothing is lacking
};

// What a backup holds beside the records.
struct StoreMetadata {
  std::uint64_t id = 0;          // of the store, which keeps it through every restore
  std::uint64_t generation = 0;  // each restore starts a later one
  std::string settings;          // encoded, with the hashes of the tokens; empty: none were saved

  bool operator==(const StoreMetadata&) const = default;  // the same in all three
};

struct BackupManifest {             // what a backup is of
  std::uint64_t cluster = 0;        // the cluster's number
  std::uint64_t begun_ms = 0;       // since 1970: what was acknowledged before is in the backup
  std::vector<BackupShard> shards;  // index = shard number
  ShardGaps gaps = {};              // unless empty, the backup is partial
  StoreMetadata store = {};         // its `id` is `cluster` in a backup of 0.7.0 or earlier

  ShardGaps GapsById() const;  // the gaps, as the cluster numbers its shards
};

// A finished backup. Thread-safe.
class Backup {
 public:
  // kNotFound: there is none. kImpossible: it was never finished, is partial, or is of a later
  // format. kCorruption: its manifest is damaged.
  static Result<Backup> Open(const std::string& directory);
  // Also opens a partial backup. Its missing shards have no records.
  static Result<Backup> OpenPartial(const std::string& directory);

  const std::string& directory() const { return directory_; }   // as it was opened
  const BackupManifest& manifest() const { return manifest_; }  // as it was written
  // Reads every byte and every record of a shard. kCorruption names the first that is not what the
  // manifest says, or a shard whose records disagree with its key count.
  Status Verify(std::uint32_t shard) const;
  // Compares the files with their checksums, and the shard's slot and key count with those of its
  // source. It reads no record, and so finds damage in a fraction of the time.
  Status VerifyFiles(std::uint32_t shard) const;
  Status ForEach(std::uint32_t shard, const std::function<void(const BackupRecord&)>& visit) const;
  // The records from the key `start` on, in key order, until `visit` returns false.
  Status ForEachFrom(std::uint32_t shard, std::string_view start,
                     const std::function<bool(const BackupRecord&)>& visit) const;

 private:
  Backup(std::string directory, BackupManifest manifest)
      : directory_(std::move(directory)), manifest_(std::move(manifest)) {}
  std::string directory_;
  BackupManifest manifest_;
};

// The files of a shard, all of one moment, and where their bytes come from.
struct BackupSource {
  std::uint32_t node = 0;         // that serves them
  std::vector<BackupFile> files;  // all of the shard
  // Some bytes of the file, from the offset on; none: it has no more.
  std::function<Result<std::string>(const BackupFile& file, std::uint64_t offset)> read;
};

struct BackupOptions {    // where a backup goes, and of what it is
  std::string directory;  // created if absent; else empty, or of a backup that was not finished
  // A finished backup of the same cluster, on the same file system: files that it has are linked,
  // not read. Empty: the latest beside `directory`, if there is one.
  std::string base;
  bool full = false;  // link nothing
  std::uint64_t cluster = 0;
  std::uint32_t shards = 0;
  // Of each shard, by id, once any has split. Together they must have every hash exactly once.
  std::vector<BackupRange> ranges = {};
  std::uint64_t begun_ms = 0;  // for the manifest, when an earlier backup is copied; 0: now
  StoreMetadata store = {};    // for the manifest; an `id` of 0 stands for `cluster`
};

// Makes a backup. Nobody takes it for one before Finish; what an interrupted one has got is used
// by the next one in the same directory. Different threads may copy different shards.
class BackupWriter {
 public:
  // kPreconditionFailed: the directory holds something. kLocked: somebody else fills it.
  static Result<std::unique_ptr<BackupWriter>> Begin(const BackupOptions& options);
  ~BackupWriter();

  std::string base() const;  // its directory; empty: there is none
  // Who served the shard to the base: its files are most like those that are there already. 0:
  // nobody.
  std::uint32_t NodeOfBase(std::uint32_t shard) const;
  // Reads what is not there yet, checks all of it and makes it durable. Again, after a failure:
  // what was read stays. kCorruption: what came is damaged. kConflict: the shard has split.
  Status CopyShard(std::uint32_t shard, const BackupSource& source);
  std::uint64_t SlotOf(std::uint32_t shard) const;  // as it was copied last; 0: it was not
  // Of a shard that was copied. kCorruption: its store had lost keys, as Backup::Verify will say.
  Status CheckKeyCount(std::uint32_t shard) const;
  // Once every shard was copied: from now on it is a backup.
  Result<BackupManifest> Finish();
  // The same, once every shard but the missing ones was copied. With gaps it is a partial backup.
  Result<BackupManifest> FinishPartial(const ShardGaps& gaps);

 private:
  struct Impl;
  explicit BackupWriter(std::unique_ptr<Impl> impl);
  const std::unique_ptr<Impl> impl_;
};

}  // namespace decree
