// A small file that records how far a log has been synced (docs/internals/storage-formats.md,
// "Control files"). Without it, a log that has lost its end looks like one that never got further.
//
// It is written after the log's sync, so it never claims too much. It may claim too little, or
// nothing, so a failed write or a damaged control file is no error. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "kv/fs/files.h"

namespace decree::store {

struct ControlRecord {
  std::uint64_t sequence = 0;  // never falls; 0: nothing is known
  std::uint64_t value = 0;     // of the log at that sequence
  bool operator==(const ControlRecord&) const = default;
};

class ControlFile {
 public:
  // A file that is missing, damaged or unreadable has the empty record. Fails only with kBusy.
  static Result<ControlRecord> Read(Files& files, const std::string& path);
  // Stores `record`, and creates the file if necessary.
  static Result<ControlFile> Open(Files& files, const std::string& path, ControlRecord record);

  ControlFile() = default;  // records nothing

  // Survives the end of the process at once, and a power loss after Sync.
  void Write(ControlRecord record);
  Status Sync() { return file_ ? file_->Sync() : Status(); }
  const ControlRecord& record() const { return record_; }

 private:
  explicit ControlFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  std::unique_ptr<File> file_;
  ControlRecord record_;
};

}  // namespace decree::store
