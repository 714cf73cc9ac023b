// Writes the records of a backup through a client: in batches of one shard each, many under way at
// once. A record is written again after an unknown outcome: writing the same value twice is writing
// it once.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/bulk/cluster_time.h"
#include "client/cli/bulk/window.h"
#include "decree/backup.h"
#include "decree/client.h"

namespace decree::cli {

class Restorer {
 public:
  Restorer(Client& db, std::uint32_t shards, std::chrono::milliseconds timeout,
           ClusterTime time = {});
  ~Restorer() { window_.Drain(); }

  // Gathers; sends what is enough for a batch, and waits while too many are under way.
  void Put(const BackupRecord& record);
  // Sends the rest and waits for all. The first failure.
  Status Finish();

  bool failed() const { return failed_; }
  std::uint64_t written() const { return written_; }
  std::uint64_t expired() const { return expired_; }  // their time had come: not written

 private:
  struct Record {
    std::string key;
    std::string value;
    std::uint64_t expires_at_ms;
  };
  struct Batch {
    std::vector<Record> records;
    std::size_t bytes = 0;
  };
  using BatchPtr = std::shared_ptr<const Batch>;

  void Send(BatchPtr batch, int tries_left);
  void End(const Result<std::vector<Version>>& result, std::size_t written, std::size_t expired);

  Client& db_;
  const std::uint32_t shards_;
  const std::chrono::milliseconds timeout_;
  const ClusterTime time_;
  std::map<std::uint32_t, Batch> gathering_;  // by shard
  Window window_;
  std::atomic<std::uint64_t> written_{0};
  std::atomic<std::uint64_t> expired_{0};
  std::atomic<bool> failed_{false};
  std::mutex mutex_;
  std::optional<Error> failure_;
};

}  // namespace decree::cli
