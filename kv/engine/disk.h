// One data directory: its identity, its log, its small durable facts, and the replicas that live on
// it. The seam between the node and storage; the simulator brings its own (mem_disk.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/base/client_activity.h"
#include "kv/base/io_priority.h"
#include "kv/base/executor.h"
#include "kv/base/format_level.h"
#include "kv/engine/engine.h"
#include "kv/fs/disk_counts.h"
#include "kv/fs/files.h"
#include "kv/fs/scratch_file.h"
#include "kv/wal/log.h"

namespace decree::store {

// A place where received snapshot files gather, invisible to reads, dropped whole on abort and at
// start-up. Any thread, one at a time, except that Appends to different files may overlap. Filling
// and preparing wait for the disk and belong on its background threads.
class Staging {
 public:
  virtual ~Staging() = default;  // uncommitted: dropped
  virtual Status Append(const std::string& file, std::uint64_t offset, std::string_view bytes) = 0;
  // Takes a whole file that lies on this machine as it is, without a copy; nobody may change it
  // from now on. kImpossible if that cannot be: append its bytes instead. It reads the whole
  // file, for its checksum.
  virtual Status Link(const std::string& file, const std::string& path) = 0;
  // Drops all files but these, which go on where they ended: with other files of a later snapshot
  // they are as good as fetched again.
  virtual Status KeepOnly(const std::set<std::string>& files) = 0;
  virtual std::uint64_t Size(const std::string& file) const = 0;  // 0: there is none
  // fsyncs files and directory and checks that they open and that all of them is whole: kCorruption
  // if not. Commit does it if nobody did.
  virtual Status Prepare() = 0;
  // Puts the files in the place of the replica's rows by rename: after a crash the old rows or the
  // new ones, no hybrid. The replica's engine must be closed. The reopened engine is returned.
  virtual Result<std::unique_ptr<Engine>> Commit() = 0;
};

// Errors of everything here: kNoSpace, kIo and kCorruption say that the disk is not to be used any
// more. kBusy says that too many files are open or that space is short just now, which is no fault
// of the disk: nothing was done, nothing is lost, and the same call succeeds later. The log waits
// by itself for a descriptor or for space.
class Disk {
 public:
  virtual ~Disk() = default;

  virtual Incarnation incarnation() const = 0;
  // A release that does not know this level refuses the directory. It never falls.
  virtual FormatLevel format_level() const = 0;
  virtual Status RaiseFormatLevel(FormatLevel level) = 0;  // durable on return; as PutMeta
  // The whole cluster has reached this level, at most format_level(). Rows that are opened from now
  // on may use its formats, which reach other nodes in snapshots. Not durable.
  virtual void UseFormatLevel(FormatLevel /*level*/) {}
  virtual const std::string& path() const = 0;
  virtual Log& log() = 0;
  // Any thread. Call it regularly: it also adapts the reserve and the log to the free space.
  virtual DiskSpace space() const = 0;
  virtual DiskCounts counts() const { return {}; }  // any thread
  // Runs a job that waits for the disk on one of its background threads (in the simulator: as a
  // task of its own). What is queued when the disk closes runs first. Any thread.
  virtual void RunInBackground(Task job) = 0;
  // The same for a job that moves much data. It yields to requests, and repairs yield less.
  virtual void RunPaced(IoPriority /*priority*/, Task job) { RunInBackground(std::move(job)); }
  // Background work yields only while these are active.
  virtual void SetClients(const std::shared_ptr<const ClientActivity>& /*clients*/) {}
  // The share of the last moments in which the busiest worker ran or waited for a CPU. Any thread.
  virtual void OnWorkerLoad(double /*load*/) {}
  // A worker that serves requests ran a due task this much too late. Any thread.
  virtual void OnWorkerDelay(Duration /*delay*/) {}
  // For a shutdown: from now on a write fails instead of waiting for space or a file descriptor,
  // and so does one that is waiting. Any thread.
  virtual void StopWaiting() {}
  // The node stops using the disk because of this error. After a failed sync, the disk refuses to
  // open again (P8).
  virtual void OnTakenOut(const Error& /*error*/) {}

  // Touches no file, so a worker may call it.
  virtual std::unique_ptr<ScratchFile> NewScratchFile() = 0;

  // ---- small durable facts (identity, replica shells, tombstones, last known members) ----
  // Runs jobs one at a time, in order, on a thread that does nothing else. A serving node writes
  // facts only from such jobs. What is queued when the disk closes runs first. Any thread.
  virtual void RunMetadataJob(Task job) = 0;
  // Durable when PutMeta returns; rare. Any thread, but one at a time for each key. A read does not
  // wait for a write, and sees only what is durable.
  virtual Result<std::optional<std::string>> GetMeta(std::string_view key) = 0;
  virtual Status PutMeta(std::string_view key, std::string_view value) = 0;
  // The same for several, with one sync. After a failure or a crash any of them may be missing.
  using MetaBatch = std::vector<std::pair<std::string, std::string>>;
  virtual Status PutMetaBatch(const MetaBatch& batch) = 0;
  virtual Status DeleteMeta(std::string_view key) = 0;
  // All facts whose key starts with the prefix, in order.
  virtual Result<std::vector<std::pair<std::string, std::string>>> ListMeta(
      std::string_view prefix) = 0;

  // ---- replicas ----
  // Opens the rows of a replica; new ones are empty, and exist durably from their first flush on.
  // Takes milliseconds. kImpossible: the limit of open files allows no more replicas here.
  virtual Result<std::unique_ptr<Engine>> OpenRows(ReplicaKey key) = 0;
  virtual Result<std::unique_ptr<Staging>> Stage(ReplicaKey key) = 0;
  // Removes the rows; the engine must be closed.
  virtual Status RemoveRows(ReplicaKey key) = 0;
  // The same, but where there are files they are kept, in the place of those kept before: for
  // people to look at.
  virtual Status KeepRowsAside(ReplicaKey key) { return RemoveRows(key); }
  virtual Result<std::vector<ReplicaKey>> ListRows() = 0;
  // Where the rows of a replica are or would be: for messages.
  virtual std::string RowsPath(ReplicaKey key) const = 0;
};

}  // namespace decree::store
