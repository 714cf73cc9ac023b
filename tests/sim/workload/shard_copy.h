// Copies one shard with the calls of a backup (kv/api/backup.h). Only for Storage::kMemory, whose
// files it can read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "kv/api/backup.h"
#include "kv/engine/engine.h"
#include "tests/sim/workload/transaction_client.h"
#include "tests/support/mem_snapshot.h"

namespace decree::sim {

class ShardCopy : public std::enable_shared_from_this<ShardCopy> {
 public:
  // `two_steps`: Freeze only takes a cut, and Read gets its files.
  ShardCopy(TransactionClient& client, ShardAtDepth shard, bool two_steps)
      : client_(client), shard_(shard), two_steps_(two_steps) {}

  // Both call `done` once, also after a failure.
  void Freeze(const Task& done);
  void Read(const Task& done);
  const ShardAtDepth& shard() const { return shard_; }
  // Null after a failure, and if a fault has damaged the files.
  std::unique_ptr<store::RowView> Rows() const;

 private:
  using Answered = std::function<void(const std::string& body)>;

  void Call(MachineId at, Method method, std::string body, const RpcReply& reply);
  void CallAny(std::vector<MachineId> machines, Method method, const std::string& body,
               const Answered& answered, const Task& failed);
  void ReadFrom(std::size_t file, const Task& done);

  TransactionClient& client_;
  const ShardAtDepth shard_;
  const bool two_steps_;
  MachineId answered_by_ = 0;
  Slot leader_slot_;
  FrozenShard frozen_;
  store::MemFiles files_;
  bool complete_ = false;
};

}  // namespace decree::sim
