// Delivers one request to one shard, exactly once. It finds the shard's leader, follows redirects
// and splits, and retries with backoff until the deadline. It does not know what a request means.
//
// A write carries the same session and sequence number in all its attempts, so the shard executes
// it once and repeats the first result. A write ends with kOutcomeUnknown if an attempt may have
// been executed and none has returned a result. After any other error it was not executed.
//
// An overdue read is tried on other nodes. The same node gets it again only if that node is silent.
//
// A Caller must be owned by a shared_ptr, and closed before its courier or table is destroyed. All
// calls and callbacks run on one executor. A callback may call any method, including Close.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "kv/routing/node_probes.h"
#include "kv/routing/send_queue.h"
#include "kv/routing/session_pool.h"
#include "kv/routing/shard_request.h"

namespace decree {

inline constexpr std::size_t kMaxOperations = 65'536;
inline constexpr std::uint64_t kMaxOperationBytes = std::uint64_t{256} << 20;

class Caller : public std::enable_shared_from_this<Caller> {
 public:
  Caller(Executor& executor, Courier& courier, RoutingTable& table, const CallerOptions& options)
      : executor_(executor), courier_(courier), table_(table), options_(options) {}

  // Returns an id for Cancel. `done` runs exactly once, and never inside this call. The Caller must
  // not be closed.
  std::uint64_t Send(ShardRequestPtr request, OperationCallback done);
  // Like Send, for a request that is already known to fail.
  std::uint64_t Reject(const Error& error, OperationCallback done);
  // Ends the request inside this call. Does nothing if it has ended already.
  void Cancel(std::uint64_t id, const Error& reason);
  // Cancels all requests.
  void Close(const Error& reason);
  std::size_t under_way() const { return calls_.size() - polls_; }  // not counting polls
  bool closed() const { return closed_; }
  Courier& courier() const { return courier_; }

 private:
  //   kNeedsMap -> kQueued -> kNeedsSession -> kSent <-> kPaused
  enum class Phase : std::uint8_t { kNeedsMap, kQueued, kNeedsSession, kSent, kPaused, kRejected };
  // Each class has its own window to a node, so that none waits behind another.
  enum class TrafficClass : std::uint8_t { kRead, kWrite, kCrossShard, kBlocked };

  struct Refusal {
    Error error;
    NodeId node;  // 0: no node has refused
    Epoch epoch;  // of the shard, as that node knew it
    RefusalCause cause = RefusalCause::kNone;
  };
  struct Sessions {
    SessionPool pool;
    std::set<std::uint64_t> waiting;  // calls in phase kNeedsSession
    std::uint64_t next_client = 0;    // the id of the session that is being opened
    bool opening = false;
    Refusal refusal;  // of the attempts to open it
  };
  struct Attempt {
    std::uint64_t number = 0;
    NodeId node;
    Instant sent;
  };
  struct Attempts {
    std::uint64_t sent = 0;
    Attempt awaited;               // only its response decides what comes next
    std::vector<Attempt> overdue;  // of a read of rows, without a response; one per node
    NodeId target;                 // of the latest one
    NodeId local;             // was asked first because it is near, so it need not lead
    NodeId silent;            // did not respond in time, so redirects to it are not followed
    unsigned unanswered = 0;  // that may have been executed
    unsigned silences = 0;
    unsigned since_pause = 0;
    unsigned pauses = 0;
    unsigned failures = 0;  // not counting redirects
    unsigned redirects = 0;
    bool blocked = false;  // one has waited in vain for a lock, a fence or a lost shard
  };
  struct Call {
    std::uint64_t id = 0;
    ShardRequestPtr request;  // null if it came from Reject
    Delivery delivery;
    OperationCallback done;
    Phase phase = Phase::kNeedsMap;
    Instant deadline;
    Timer alarm;
    bool located = false;  // `destination` is a shard that exists
    Destination destination;
    bool holder_missed = false;  // a map has lacked the destination's holder
    Depth depth = 0;
    NodeId queued_at;
    // A write keeps these across a split, because both halves inherit the session.
    Sessions* sessions = nullptr;
    std::shared_ptr<ClientSession> session;
    std::uint64_t sequence = 0;
    Attempts attempts;
    Refusal refusal;  // the latest one

    bool Is(DeliveryMode mode) const { return delivery.mode == mode; }
    bool Writes() const {
      return Is(DeliveryMode::kWrite) || Is(DeliveryMode::kRelayedWrite) ||
             Is(DeliveryMode::kOpenSession);
    }
    bool ReadsRows() const {
      return !Is(DeliveryMode::kPoll) && (destination.holder || request->OnlyReadsRows());
    }
    bool NearsItsDeadline(Instant now) const;
  };
  // The place of one attempt in a window.
  struct Ticket {
    SendQueue* queue = nullptr;  // null: it takes none
    Instant sent;
    Instant deadline;
    std::size_t places = 0;
  };

  Call& Add(ShardRequestPtr request, OperationCallback done);
  Call* Find(std::uint64_t id);
  void SetAlarm(Call& call, Instant when);
  void OnAlarm(std::uint64_t id);

  // These never end the call.
  void Advance(Call& call);
  bool Locate(Call& call);
  void OnMissingHolder(Call& call);
  NodeId ChooseTarget(Call& call);
  std::vector<NodeId> Candidates(const Call& call) const;
  void SendAttempt(Call& call);
  Duration AttemptTimeout(const Call& call) const;
  void NoteOverdue(Call& call);
  bool AwaitOverdue(Call& call, NodeId node);
  NodeId SlowNodeOf(const Call& call) const;
  void AwaitNewerMap(Call& call);
  void Pause(Call& call);
  void FailLater(Call& call, Error error);

  // These may end the call, which must not be used afterwards.
  void OnResponse(std::uint64_t id, std::uint64_t attempt, NodeId target, RpcResponse&& response);
  void LearnFrom(const Call& call, NodeId target, const RpcResponse& response);
  void OnResult(Call& call, bool is_latest, NodeId target, const RpcResponse& response);
  void OnRefusal(Call& call, const RpcResponse& response);
  void OnSilence(Call& call);
  void Follow(Call& call, NodeId hint);
  static bool CountFailure(Call& call);
  void PauseOrGiveUp(Call& call);
  void GiveUp(Call& call);
  void Fail(Call& call, const Error& error);
  void Finish(Call& call, OperationResult&& result);

  SendQueue* QueueOf(const Call& call, NodeId node);
  bool Enqueue(Call& call, NodeId node);
  void Dequeue(Call& call);
  void ReturnTicket(const Ticket& ticket, SendWindow::Outcome outcome);
  void OnLongWaitInQueue(Call& call);

  Sessions& SessionsOf(const Destination& destination);
  bool TakeSequence(Call& call);
  static void ReleaseSequence(Call& call);
  void OpenSession(Sessions& sessions);
  void OnOpened(Sessions& sessions, const OperationResult& result);
  void OnSessionLost(Call& call);
  void ResumeWaiting(Sessions& sessions);

  Executor& executor_;
  Courier& courier_;
  RoutingTable& table_;
  const CallerOptions options_;
  NodeProbes probes_{executor_, courier_, options_.attempt_timeout};
  bool closed_ = false;
  std::unordered_map<std::uint64_t, Call> calls_;
  std::uint64_t last_id_ = 0;
  std::uint64_t bytes_ = 0;  // of all calls
  std::size_t polls_ = 0;
  // Calls point into these two, so their entries are never erased.
  std::map<std::pair<ShardId, bool>, Sessions> sessions_;
  std::map<std::pair<NodeId, TrafficClass>, SendQueue> queues_;
  std::set<NodeId> responded_;  // with CallerOptions::hedge_first_contact
};

}  // namespace decree
