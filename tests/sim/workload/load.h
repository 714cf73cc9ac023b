// Clients: some outside the cluster, as the client library is; some at the doors of the nodes, as
// HTTP and the embedded client are. Each asks one thing after another. Some sleep so long that
// their map is old when they wake; some own keys that expire.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/routing/operation.h"
#include "tests/sim/checkers/batch_judge.h"
#include "tests/sim/checkers/ttl_judge.h"
#include "tests/sim/env/cluster.h"
#include "tests/sim/workload/cached_readers.h"
#include "tests/sim/workload/history.h"
#include "tests/sim/workload/keyed_writes.h"
#include "tests/sim/workload/local_readers.h"
#include "tests/sim/workload/lock_load.h"
#include "tests/sim/workload/outside.h"
#include "tests/sim/workload/range_load.h"
#include "tests/sim/workload/transaction_load.h"

namespace decree::sim {

struct LoadOptions {
  std::size_t outside_clients = 2;
  std::size_t door_clients = 2;
  std::size_t sleepy_clients = 0;  // outside, each with a caller of its own
  std::size_t ttl_clients = 0;     // at the doors
  std::size_t keys = 6;
  std::size_t value_bytes = 0;  // padding, to make snapshots of some size
  Nanos max_think = 60 * kMillis;
  // Clients begin operations only in the first `burst` of each `period`; 0: all the time.
  Nanos burst = 0;
  Nanos period = 0;
  Nanos max_sleep = 20 * kSeconds;
  Duration timeout = 2s;
  double hurried = 0;  // share of the operations that wait for milliseconds only
  double stale = 0;    // share of the reads
  double scans = 0;    // share of the operations
  double batches = 0;  // share of the operations: batches, and pages of what they wrote
  double many = 0;     // share of the operations: several keys of a shard, read at one moment
  double keyed = 0;    // share of the writes that have an idempotency key, and are sent again
  double crossing = 0;  // share of the batches on plain keys that may span shards
  TransactionOptions transactions;
  bool ranges = false;  // RangeLoad
  bool locks = false;   // LockLoad
  bool local_readers = false;
  std::uint64_t cache_bytes = 0;  // of the outside clients, and of two CachedReaders
  bool bulk = false;  // unconditional puts are marked as those of an import
};

class Load {
 public:
  Load(Cluster& cluster, History& history, LoadOptions options);
  ~Load();

  void Start();
  void Stop();  // no new operations
  void LeaveOutLocks() { options_.locks = false; }
  void BeSilentUntil(Nanos when);
  // A crowd at one door writes to one shard, all within `within`, each of them once.
  void Surge(MachineId door, ShardId shard, Nanos within);
  bool Idle() const;                         // none is under way
  std::vector<std::string> Keys() const;     // of single operations, and of batches too
  std::vector<std::string> AllKeys() const;  // and those that batches alone write
  std::uint64_t expiries_judged() const { return ttl_judge_.judged(); }
  std::uint64_t pairs_judged() const { return batch_judge_.judged(); }
  std::uint64_t repeats_judged() const { return keyed_writes_.judged(); }
  TransactionLoad& transactions() { return transactions_; }
  const RangeJudge& range_judge() const { return ranges_.judge(); }
  std::uint64_t hits_judged() const { return cached_readers_.judged(); }
  std::uint64_t locks_judged() const { return locks_.judged(); }

 private:
  struct Client {
    std::string name;
    Outside* outside = nullptr;  // null: through a node's door
    bool sleepy = false;
    bool ttl = false;
    std::optional<MachineId> crowd_at;  // comes when called, to that door
    std::uint64_t ttl_key = 0;          // which key of its own it uses now
    bool busy = false;
    std::uint64_t turn = 0;
  };

  void ScheduleRangesAndLocks();
  void Turn(Client& client);
  void NextTurn(Client& client);
  Nanos WhenAllowed(Nanos when);
  TransactionClient::StartOutside AnyOutside();
  Client& Add(const std::string& name, Outside* outside);
  Operation DrawAny(const Client& client);
  Operation Draw(const Client& client);
  Operation DrawOfOwnKey(const Client& client);
  Operation DrawOfPair(const Client& client);
  Operation DrawBatch(const Client& client);
  Operation DrawMany();
  std::string NextValue(const Client& client);
  void MakePut(const Client& client, Operation& operation);
  std::optional<MachineId> DoorOf(const Client& client);
  Condition DrawCondition(const std::string& key);
  std::vector<std::string> KeysOf(ShardId shard) const;  // of Keys()
  std::vector<std::string> PageOf(const Operation& operation) const;
  void EndTurn(Client& client, const Operation& operation, Errc code);
  void Send(Client& client, const Operation& operation);
  std::uint64_t NoteCall(const Client& client, const Operation& operation, const std::string& who);
  void NoteAnswer(std::uint64_t handle, const Operation& operation, const OperationResult& result);
  void Watch(Client& client, std::shared_ptr<Life> life, std::uint64_t turn, Nanos begun,
             Nanos patience);

  Cluster& cluster_;
  World& world_;
  History& history_;
  LoadOptions options_;
  bool on_ = false;
  Nanos silent_until_ = 0;
  std::uint64_t values_ = 0;
  TtlJudge ttl_judge_;
  BatchJudge batch_judge_;
  KeyedWrites keyed_writes_;
  TransactionLoad transactions_;
  TransactionClient requests_;  // of the next two
  RangeLoad ranges_{requests_};
  LockLoad locks_{requests_};
  LocalReaders readers_{cluster_};
  CachedReaders cached_readers_{cluster_};
  std::vector<std::unique_ptr<Outside>> outsides_;
  std::vector<std::unique_ptr<Client>> clients_;
};

}  // namespace decree::sim
