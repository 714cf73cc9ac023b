// Writes records through a client, many under way at once, and keeps count of what went wrong
// where. Records of one shard are written in batches. A batch leaves when it is full or its shard
// has no other write under way, so no record waits for further input.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/bulk/record.h"
#include "decree/client.h"
#include "kv/base/flat_map.h"

namespace decree::bulk {

class Importer {
 public:
  // `in_flight`: records that were accepted and have not ended. `timeout`: of a record, with all
  // its tries. `unit`: what errors call the numbers that are given as lines.
  Importer(Client& db, std::uint32_t shards, std::size_t in_flight,
           std::chrono::milliseconds timeout, std::string unit = "line")
      : db_(db),
        in_flight_(in_flight),
        timeout_(timeout),
        unit_(std::move(unit)),
        roots_(shards) {}
  ~Importer() { Drain(); }

  // Call these before the first record.
  void KeepExistingKeys();
  void ShareMemoryWith(std::size_t importers) { max_bytes_ /= importers; }  // this one included
  // `report` gets each written record that has an expiry, with the expiry that the cluster gave it.
  // It runs on the client's threads.
  using ExpiryReport = std::function<void(const Record&, std::uint64_t expires_at_ms)>;
  void ReportExpiries(ExpiryReport report) { report_expiry_ = std::move(report); }

  // Waits while too many are under way, or one of its key: the last line of a key stays. Lines
  // must come in increasing order. `time` is the clock for the record's expiry time.
  void Put(std::uint64_t line, Record record, ClusterTime time = {});
  // A line that is no record.
  void Reject(std::uint64_t line, const Error& error);
  void Drain();

  std::uint64_t written() const { return written_; }
  std::uint64_t skipped() const { return skipped_; }  // because their key existed
  std::uint64_t failed() const { return failed_; }
  // A record failed for want of a cluster, after all its tries: the others would fail as slowly.
  bool cut_off() const { return cut_off_; }
  // Everything up to this line is written: where a resumed import goes on. Stays below the first
  // line that failed, so that resuming tries it again.
  std::uint64_t done_up_to() const;
  // The first few failures, one sentence each, with their lines.
  std::vector<std::string> errors() const;
  Status first_failure() const;

 private:
  struct Line {
    std::uint64_t number;
    Record record;
    ClusterTime time;
    std::uint64_t key_hash;
  };
  struct Batch {
    std::uint32_t shard = 0;
    std::vector<Line> lines;
    std::size_t bytes = 0;
    bool looked_up = false;  // whether its keys exist
  };
  using BatchPtr = std::shared_ptr<Batch>;
  struct Shard {
    Batch next;
    std::size_t writes = 0;  // under way; not 0 while `next` has lines
  };

  BatchPtr TakeNext(std::uint32_t shard);  // with the mutex held
  void Start(const BatchPtr& batch);
  void LookUp(const BatchPtr& batch);
  void SendAbsent(const BatchPtr& batch, const std::vector<OpResult>& found);
  void Send(const BatchPtr& batch, int tries_left);
  void ReportExpiriesOf(const Batch& batch, const std::vector<OpResult>& results) const;
  void OnResult(const BatchPtr& batch, int tries_left, const Status& result);
  void StartInPieces(Batch& batch, std::size_t lines_per_piece);
  // Replaces the batch by pieces, to which `piece_of` assigns each index. None may stay empty.
  std::vector<BatchPtr> Divide(Batch& batch, std::size_t count,
                               const std::function<std::size_t(std::size_t)>& piece_of);
  void End(const Batch& batch, const Status& result);

  Client& db_;
  const std::size_t in_flight_;
  const std::chrono::milliseconds timeout_;
  const std::string unit_;
  const std::uint32_t roots_;
  std::atomic<std::uint64_t> written_{0};
  bool if_absent_ = false;
  ExpiryReport report_expiry_;
  std::atomic<std::int64_t> lookups_left_{0};  // batches whose keys are read before the write
  std::size_t max_bytes_ = std::size_t{32} << 20;  // under way
  std::atomic<std::uint64_t> skipped_{0};
  std::atomic<std::uint64_t> failed_{0};
  std::atomic<bool> cut_off_{false};
  mutable std::mutex mutex_;
  std::map<std::uint32_t, Shard> shards_;
  std::multiset<std::uint64_t> open_;  // the first line of each batch under way
  std::uint64_t first_failed_line_ = UINT64_MAX;
  FlatMap<std::uint64_t, bool> keys_;  // hashes of those under way; a collision only waits
  std::size_t bytes_ = 0;              // of their records
  std::condition_variable batch_ended_;
  std::uint64_t last_line_ = 0;
  std::vector<std::string> errors_;
  Status first_failure_;
};

}  // namespace decree::bulk
