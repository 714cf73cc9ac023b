// What can still be read of a stopped node's log, whatever is damaged in it. Reading changes no
// file, and keeps all needed records in memory. One thread; nothing may be appended.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/fs/control_file.h"
#include "kv/wal/log.h"
#include "kv/wal/log_merge.h"
#include "kv/wal/log_segments.h"

namespace decree::store {

class SalvagedLog final : public Log {
 public:
  // Damage is a result. kImpossible: another version of Decree wrote a segment.
  static Result<std::unique_ptr<SalvagedLog>> Read(const std::string& directory,
                                                   std::shared_ptr<Files> files);
  SalvagedLog(const std::string& directory, std::shared_ptr<Files> files, ControlRecord synced);

  // Why FileLog refuses the directory.
  const std::optional<Error>& damage() const { return damage_; }
  // Synced records may be missing. Some damage, such as a cut in unused space, leaves no gap.
  bool has_gaps() const { return has_gaps_; }
  // No gap can hide a slot above those that Recover returns. Lower slots may still be missing.
  bool KnowsLastSlot(ReplicaKey key) const { return !has_gaps_ || wrote_after_gap_.contains(key); }

  // Replaces all segments by one with the readable records, trimmed to `trims`. After a crash the
  // directory holds the old log or the new one.
  Status Rewrite(const std::map<ReplicaKey, Slot>& trims);

  Result<consensus::Recovered> Recover(ReplicaKey key) override;
  std::vector<ReplicaKey> Replicas() override;
  std::optional<ReplicaKey> OldestPin() override { return std::nullopt; }
  void Append(ReplicaKey key, consensus::Persist record, Done done) override;
  void Trim(ReplicaKey key, Slot slot) override;
  void Forget(ReplicaKey key) override;

 private:
  struct Segment {
    SegmentHeader header;  // guessed, unless `has_header`
    bool has_header = false;
    std::uint64_t file_bytes = 0;
    std::string bytes;  // at most as many as the header specifies
  };

  Status ReadSegments();
  Result<Segment> ReadSegment(std::uint64_t sequence) const;
  Result<std::uint64_t> FindTail() const;
  void Replay(const Segment& segment, bool is_last);
  bool Take(const LogRecord& record);  // false: it is malformed
  void NoteDamage(std::uint64_t sequence, const std::string& what);
  void NoteGap(std::uint64_t sequence, const std::string& what);
  void BeginGap();
  std::string EncodeRecords(const SegmentHeader& header);

  const std::string directory_;
  const LogSegments segments_;
  const ControlRecord synced_;
  std::vector<std::uint64_t> sequences_;  // of all files, ascending
  std::map<ReplicaKey, LogMerge> replicas_;
  std::set<ReplicaKey> wrote_after_gap_;
  std::optional<Error> damage_;
  bool has_gaps_ = false;
};

}  // namespace decree::store
