// Drives the txn::Coordinator of each batch across shards whose home this worker leads: makes its
// calls, gives each attempt an id and a deadline, and retries until the client's time is nearly up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "kv/base/scope.h"
#include "kv/txn/coordinator.h"
#include "server/node/txn/transaction_recovery.h"
#include "server/node/write/write_admission.h"

namespace decree::node {

class CoordinatorService {
 public:
  CoordinatorService(WorkerEnv& worker, WriteAdmission& admission, ShardTable<ShardReplica> homes,
                     ShardTable<TransactionRecovery> recoveries)
      : worker_(worker),
        admission_(admission),
        homes_(std::move(homes)),
        recoveries_(std::move(recoveries)) {}
  CoordinatorService(const CoordinatorService&) = delete;
  CoordinatorService& operator=(const CoordinatorService&) = delete;

  // `write` is a kCrossShardBatch within the limits. `timeout` is the client's.
  void Start(ReplicaHost& home, Duration timeout, PendingWrite&& write);
  // Answers all batches. Their participants recover without the coordinator.
  void Close();

 private:
  using Id = std::uint64_t;
  // Home, client, sequence and request hash.
  using Sequence = std::tuple<ShardId, std::uint64_t, std::uint64_t, std::uint64_t>;
  struct Transaction {
    txn::Coordinator coordinator;
    std::vector<WriteReply> replies;  // of the request and its duplicates; empty once answered
    std::optional<Sequence> sequence;
    std::size_t bytes = 0;
    std::size_t answer_bytes = 0;  // reserved for the running attempt
    bool has_idempotency_key = false;
    txn::Age age;
    Instant arrived;
    Instant give_up_at;
    Duration lifetime{};  // of an attempt
    Instant attempt_began;
    unsigned attempts = 0;
    RefusalCause cause = RefusalCause::kNone;  // why the running attempt was refused
    std::vector<txn::Answer> answers;          // of the running round
    std::size_t pending = 0;
  };

  // A shard that has left its last call without a response. No attempt takes locks elsewhere
  // while it would only wait for such a shard.
  struct Unresponsive {
    std::string reason;
    bool probing = false;
  };

  void BeginAttempt(Id id);
  // Also makes sure that a probe to that shard is under way.
  std::optional<Error> FindUnresponsive(const txn::Coordinator& coordinator);
  void NoteResponse(ShardId shard, Instant sent, const txn::Answer& answer);
  std::size_t& AnswerPool(std::size_t bytes);
  bool ReserveForAnswers(Transaction& transaction);
  void Postpone(Id id, const Error& reason);
  void CarryOut(Id id, txn::Output output);
  void StartRound(Id id, std::vector<txn::Call> calls);
  using Done = std::function<void(txn::Answer, RefusalCause)>;
  void Send(txn::Call call, Duration timeout, Done done);
  void ProposeDecide(txn::Call call, Duration timeout, Done done);
  void OnAnswer(Id id, std::size_t index, txn::Answer answer, RefusalCause cause);
  bool ScheduleRetry(Id id, const Error& reason);
  bool BeginAttemptLater(Id id);  // false: the client's time would be up
  RpcResponse ResponseOf(ShardId home, const txn::Answer& answer) const;
  void Reply(Transaction& transaction, const RpcResponse& response);
  void Remove(Id id);

  WorkerEnv& worker_;
  WriteAdmission& admission_;
  const ShardTable<ShardReplica> homes_;
  const ShardTable<TransactionRecovery> recoveries_;
  std::map<Id, Transaction> transactions_;
  std::map<Sequence, Id> by_sequence_;  // of those that are not answered
  std::map<ShardId, Unresponsive> unresponsive_;
  std::size_t bytes_ = 0;
  std::size_t small_answer_bytes_ = 0;
  std::size_t large_answer_bytes_ = 0;
  Id last_id_ = 0;
  Scope scope_;
};

}  // namespace decree::node
