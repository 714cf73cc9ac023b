// A fence in every shard, which pauses batches across shards while a backup freezes the shards (T11
// in docs/internals/transactions.md). Blocking.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "client/bulk/backup_threads.h"
#include "client/src/remote_backend.h"
#include "kv/api/transaction.h"

namespace decree::bulk {

enum class FenceSupport : std::uint8_t {
  kSupported,
  kForbidden  // the credentials do not allow writes
};

class BackupFence {
 public:
  // These two pause nothing.
  static Result<FenceSupport> Probe(ClientBackend& backend);
  static Status AwaitLeaders(ClientBackend& backend, const std::vector<ShardAtDepth>& shards,
                             std::chrono::milliseconds timeout);

  // `duration` is how long the fence outlives a backup that is killed.
  BackupFence(ClientBackend& backend, const std::vector<ShardAtDepth>& shards,
              std::chrono::milliseconds duration);
  ~BackupFence();  // lifts the fence; where that fails, it expires

  // Sets the fence, keeps renewing it, and waits until no shard has an intent.
  Status SetAndDrain();
  // Succeeds if the fence is known to have held in every shard since SetAndDrain.
  Status Lift();

 private:
  using States = std::map<std::uint32_t, Result<txn::FenceState>>;  // by shard
  States Send(const std::vector<std::uint32_t>& shards, std::chrono::milliseconds duration,
              std::chrono::milliseconds timeout);
  Status CheckHeld(const States& states) const;

  ClientBackend& backend_;
  const std::vector<std::uint32_t> shards_;
  const std::chrono::milliseconds duration_;
  const std::uint64_t id_;
  std::map<std::uint32_t, Slot> since_;
  bool lifted_ = false;
  std::optional<PeriodicJob> renewal_;
};

}  // namespace decree::bulk
