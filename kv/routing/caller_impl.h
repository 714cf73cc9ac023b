// The inside of Caller. An operation goes through phases:
//
//   needs map -> (writes) queued, needs session -> sent -> answered
//                                                  ^  |
//                                                  |  v
//                                                 paused
//
// caller.cc holds start and end, caller_attempts.cc what answers and silence mean,
// caller_routing.cc where an attempt goes, caller_sessions.cc the sessions, caller_claims.cc what a
// batch with an idempotency key needs before its session, caller_queues.cc who waits for room,
// caller_scans.cc scans and counts of all shards, caller_deletes.cc deletes of a range,
// caller_bulk.cc bulk writes that wait for their turn.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "kv/api/transaction.h"
#include "kv/routing/bulk_pacer.h"
#include "kv/routing/caller.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/map_fetcher.h"
#include "kv/routing/send_window.h"

namespace decree {

inline constexpr std::size_t kMaxOperations = 65'536;           // of a caller
inline constexpr std::size_t kMaxWatches = kMaxOperations / 2;  // of these
inline constexpr std::uint64_t kMaxOperationBytes = std::uint64_t{256} << 20;
// How far a shard's sequences run ahead of the oldest unanswered one: well below the results that a
// shard keeps for a session (store::SessionLimits).
inline constexpr std::uint64_t kMaxSessionWindow = 1'024;
inline constexpr std::size_t kMaxSpareSessions = 32;  // of a SessionPool

// For the detail of another error, which has its own code.
inline std::string CauseOf(const Error& error) {
  return error.detail().empty() ? error.ToString() : error.detail();
}

// The sequences of a session's writes, from the oldest that has no answer.
class Sequences {
 public:
  bool HasRoom() const { return answered_.size() <= kMaxSessionWindow; }
  // The window is full only because answers to later writes cannot move it.
  bool IsBlockedByOldest() const { return !HasRoom() && unanswered_ < answered_.size(); }
  std::uint64_t oldest() const { return oldest_; }  // all below were answered
  std::uint64_t Begin() {
    ++unanswered_;
    answered_.push_back(false);
    return oldest_ + answered_.size() - 1;
  }
  void End(std::uint64_t sequence) {
    --unanswered_;
    answered_[sequence - oldest_] = true;
    for (; !answered_.empty() && answered_.front(); ++oldest_) answered_.pop_front();
  }

 private:
  std::uint64_t oldest_ = 1;
  std::deque<bool> answered_;
  std::size_t unanswered_ = 0;
};

// The exactly-once identity of this caller in one shard.
struct CallerSession {
  std::uint64_t client = 0;
  bool open = false;         // the shard answered kOpenSession
  std::uint64_t opened = 0;  // what it answered: SessionRef::opened
  bool lost = false;         // the shard does not know it any more; another takes its place
  Sequences sequences;

  bool Usable() const { return open && !lost; }
};

// Who refused an attempt, and which epoch of the shard it knew; 0: nobody, or it did not say.
struct Refuser {
  NodeId node;
  Epoch epoch;
};

// What is known of one shard.
struct CallerShard {
  NodeId leader;                    // whom to ask first; 0: unknown
  std::optional<Instant> read_at;   // when a leader last served a read
  std::optional<Instant> wrote_at;  // and a write, which may be stuck while reads are not
};

// Batches across shards have sessions of their own, because they may wait for a lost shard until
// their timeout, and each would then block a session of the home's other writes.
struct SessionPoolId {
  ShardId shard;
  bool crosses_shards = false;
  auto operator<=>(const SessionPoolId&) const = default;
};

struct SessionPool {
  std::shared_ptr<CallerSession> session;
  bool opening = false;             // an operation that opens the session is on its way
  unsigned reopened = 0;            // sessions lost in a row without a write going through
  std::set<std::uint64_t> waiting;  // operations in phase kNeedsSession, in their order
  std::string refusal;              // why the session could not be opened so far
  Refuser refuser;                  // who said so
  // Sessions that a waiting write has blocked. They are used again once they have room.
  std::vector<std::shared_ptr<CallerSession>> spares;

  // Takes a spare, or leaves `session` null so that a new one is opened.
  void ReplaceBlockedSession();
};

// Each class has its own window to a node, so that none waits behind another.
enum class RequestClass : std::uint8_t { kRead, kWrite, kCrossShard, kBlocked };

// Who waits for room on the way to one node.
struct CallerQueue {
  explicit CallerQueue(std::size_t max_window) : window(max_window) {}

  SendWindow window;
  std::set<std::uint64_t> waiting;  // operations in phase kQueued, in their order
  std::set<std::uint64_t> begun;    // or here, with a sequence: it holds up its session
  Instant heard_at;                 // its last answer
};

// The place of one attempt in a window.
struct CallerTicket {
  CallerQueue* queue = nullptr;  // null: it takes none
  Instant sent;
  Instant deadline;
  std::size_t places = 0;
};

// A scan of all shards in progress.
struct CallerScan {
  CallerScan(KeyRange range, std::uint32_t shards, bool count_only)
      : keys(std::move(range), shards, count_only) {}

  KeyScan keys;
  std::vector<std::uint64_t> parts;  // its operations; some may have ended
  bool per_shard = false;            // uses Method::kScan
  bool refused = false;              // because a node refused Method::kScanShards
  OperationResult result;            // who has answered so far
};

// A delete of a range in progress.
struct CallerDelete {
  KeyRange range;                             // what is not scanned yet
  bool scanned = false;                       // nothing is left of it
  std::vector<std::vector<BatchOp>> waiting;  // the batches of the last page that are not sent yet
  std::vector<std::uint64_t> parts;           // its operations; some may have ended
  std::size_t batches_under_way = 0;
  std::uint64_t deleted = 0;
  bool unknown = false;          // a batch ended with kOutcomeUnknown
  std::optional<Error> failure;  // the first one; nothing more is sent
  OperationResult last_scan;     // only its shards, epoch and node

  // Completes the result of the whole, however it ended.
  void Report(OperationResult& result) const;
};

enum class CallerPhase : std::uint8_t {
  kPaced,
  kNeedsMap,
  kNeedsClaim,
  kQueued,
  kNeedsSession,
  kSent,
  kPaused,
  kScanning,
  kDeleting,
  kRefused
};

// Whether the answer ends an operation: asking again, or somebody else, gives no other one.
bool IsFinal(Errc code);
// The command of a write.
CommandKind KindOf(const Operation& operation);

struct CallerOp {
  std::uint64_t id = 0;
  Operation operation;
  OperationCallback done;      // null for an operation of our own
  bool opens_session = false;  // our own: kOpenSession of the shard's session
  std::optional<OnceToken> once;
  bool claimed = false;  // a batch: its idempotency key is its own
  txn::HomeRule home_rule = txn::HomeRule::kHighestShard;  // a batch; final once it is sent
  bool home_rule_changed = false;                          // because its claim was refused
  std::size_t bytes = 0;
  CallerPhase phase = CallerPhase::kNeedsMap;
  Instant deadline;
  Timer alarm;
  std::shared_ptr<CallerSession> session;  // writes, once they have a sequence
  std::uint64_t sequence = 0;
  SessionPoolId bound_in;                  // of `session`, which it keeps over a split (X15)
  Depth depth = 0;                         // of operation.shard
  std::unique_ptr<CallerScan> scan;        // in phase kScanning
  std::unique_ptr<CallerDelete> deletion;  // in phase kDeleting

  std::uint64_t attempt = 0;  // number of the latest one; only its answer steers what comes next
  NodeId target;              // of the latest attempt
  NodeId queued_at;           // for which it has waited since
  NodeId silent;              // did not answer an attempt in time; hints to it are not followed
  unsigned unanswered = 0;    // attempts that may have been executed, as far as we know
  unsigned silences = 0;      // attempts that went unanswered
  unsigned quick = 0;         // attempts since the last pause
  unsigned pauses = 0;
  std::uint32_t failures = 0;  // attempts that failed, those that were sent elsewhere aside
  unsigned redirects = 0;
  std::uint64_t map_version = 0;  // when it last asked for a newer map
  Error last;                     // why the latest answered attempt did not do
  Refuser refuser;                // who said so
  bool located = false;           // operation.shard is a shard of the map
  bool crosses_shards = false;    // a batch; operation.shard is its home
  // A batch of gets and checks without an idempotency key. It is safe to repeat, so it needs no
  // session, which a token with the role read could not open.
  bool reads_only = false;
  bool bulk = false;           // a write that yields to other clients (kv/api/bulk.h)
  bool in_round = false;       // the BulkPacer has let it start
  bool others_active = false;  // by its answer
  bool blocked = false;        // an attempt has waited in vain for a lock, a fence or a lost shard

  SessionPoolId session_pool() const { return {operation.shard, crosses_shards}; }
  RequestClass request_class() const {
    if (blocked) return RequestClass::kBlocked;
    if (crosses_shards) return RequestClass::kCrossShard;
    return IsWrite() ? RequestClass::kWrite : RequestClass::kRead;
  }

  // Who is busy so shortly before the end will still be then.
  bool NearsItsEnd(Instant now) const {
    return deadline - now < std::min<Duration>(50ms, operation.timeout / 4);
  }
  bool IsWatch() const { return operation.kind == OperationKind::kWatch && !opens_session; }
  bool IsScan() const {
    return operation.kind == OperationKind::kScan || operation.kind == OperationKind::kScanShards ||
           operation.kind == OperationKind::kScanRange || operation.kind == OperationKind::kCount;
  }
  bool IsWrite() const {
    if (reads_only) return false;
    return opens_session ||
           (operation.kind != OperationKind::kGet && operation.kind != OperationKind::kGetMany &&
            operation.kind != OperationKind::kShardCall && !IsScan() && !IsWatch());
  }
};

struct Caller::Impl : std::enable_shared_from_this<Caller::Impl> {
  Impl(Executor& executor, Courier& courier, CallerOptions options);
  void Wire();  // what needs shared_from_this
  void Close();

  // ---- start and end (caller.cc) ----
  std::uint64_t Start(Operation&& operation, OperationCallback done, bool bulk = false);
  Instant DeadlineOf(const CallerOp& op) const;  // if it starts now
  void Cancel(std::uint64_t id);
  CallerOp* Find(std::uint64_t id);
  void Refuse(CallerOp& op, Errc code, std::string detail);  // answers later, outside of Start
  // Ends the operation without a result: kOutcomeUnknown if it is a write that may have been
  // executed.
  void Fail(CallerOp& op, Error error);
  void FailLate(CallerOp& op);
  // Ends the operation. Calls back last; the operation and even the Caller may be gone afterwards.
  void Finish(CallerOp& op, OperationResult result);
  void OnAlarm(std::uint64_t id);
  void SetAlarm(CallerOp& op, Instant when);  // not later than the deadline, once that runs

  // ---- attempts (caller_attempts.cc) ----
  void Advance(CallerOp& op);  // the next step, whatever it needs first
  void Send(CallerOp& op);
  void CheckFormatLevelForWatches();
  Duration AttemptTimeout(const CallerOp& op) const;
  RpcRequest BuildRequest(const CallerOp& op) const;
  void OnAnswer(std::uint64_t id, std::uint64_t attempt, NodeId target, RpcResponse response);
  void OnRefusal(CallerOp& op, NodeId target, const RpcResponse& response);
  void OnResult(CallerOp& op, std::uint64_t attempt, NodeId target, RpcResponse response);
  void OnSilence(CallerOp& op);
  void TryElsewhere(CallerOp& op);
  void Follow(CallerOp& op, NodeId hint);
  bool CountFailure(CallerOp& op);  // counts a failed attempt; false: it was the last one
  void PauseOrEnd(CallerOp& op);    // after a failed attempt
  void Pause(CallerOp& op);

  // ---- routing (caller_routing.cc) ----
  bool Locate(CallerOp& op);  // sets the shard; false: the operation ended
  void LocateBatch(CallerOp& op);
  void LearnSplit(ShardAtDepth shard, Epoch epoch);
  void UpdateRanges();
  const ShardEntry* EntryOf(ShardId shard) const;  // null: there is no such shard
  NodeId ChooseTarget(const CallerOp& op);
  std::vector<NodeId> Candidates(const CallerOp& op) const;
  void NoteAnswer(const CallerOp& op, NodeId target, const RpcResponse& response);
  Instant AwaitsItsTurnUntil(const CallerOp& op);
  void ForgetLeader(const CallerOp& op, NodeId node);
  void NeedMap(CallerOp& op);
  void OnMap(std::shared_ptr<const ShardMap> map);
  void OnFetched(std::uint64_t id, Errc code);

  // ---- idempotency keys of batches (caller_claims.cc) ----
  void Claim(CallerOp& op);
  void OnClaimed(std::uint64_t id, const OperationResult& result);

  // ---- scans of all shards (caller_scans.cc) ----
  void StartScan(CallerOp& op);
  void ContinueScan(CallerOp& op);
  std::optional<std::uint64_t> ScanRoute(const CallerOp& op, ShardId shard);
  void OnScanPart(std::uint64_t id, OperationKind kind, const ScanShardsRequest& request,
                  OperationResult result);
  void NoteScanPages(CallerScan& scan, const ScanShardsRequest& request,
                     const OperationResult& result);

  // ---- deletes of a range (caller_deletes.cc) ----
  void StartDelete(CallerOp& op);
  void ContinueDelete(CallerOp& op);
  void StartDeletePart(CallerOp& op, Operation part);
  void OnDeletePart(std::uint64_t id, OperationKind kind, OperationResult result);

  // ---- bulk writes (caller_bulk.cc) ----
  void Pace(CallerOp& op);
  void StartPaced();  // those whose turn has come

  // ---- crowded nodes (caller_queues.cc) ----
  CallerQueue* QueueOf(const CallerOp& op, NodeId node);  // null: it never waits
  CallerTicket TakeTicket(const CallerOp& op, const RpcRequest& request);
  bool Enqueue(CallerOp& op, NodeId node);  // false: there is room
  void Dequeue(const CallerOp& op);
  CallerOp* NextOf(const CallerQueue& queue);  // null: nobody waits
  void ReturnTicket(const CallerTicket& ticket, SendWindow::Outcome outcome);
  void OnLongQueue(CallerOp& op);

  // ---- sessions (caller_sessions.cc) ----
  bool BindSession(CallerOp& op);  // false: it waits for one
  void OpenSession(SessionPoolId id);  // for the operations that wait
  void OnOpened(SessionPoolId id, const OperationResult& result);
  void OnSessionLost(CallerOp& op);
  void ReleaseSequence(CallerOp& op);  // it may take another one afterwards
  void PumpWaiting(SessionPoolId id);

  Executor& executor;
  Courier& courier;
  const CallerOptions options;
  bool closed = false;
  std::shared_ptr<const ShardMap> map;
  std::shared_ptr<const ShardRanges> ranges;  // set with the map
  // X3: what shards have said of themselves and the map does not show yet.
  struct HeardSplit {
    ShardAtDepth shard;
    Epoch epoch;
  };
  std::vector<HeardSplit> heard_splits;
  std::shared_ptr<MapFetcher> fetcher;
  std::unordered_map<std::uint64_t, CallerOp> ops;
  std::uint64_t last_id = 0;
  std::uint64_t op_bytes = 0;
  std::size_t watches = 0;  // of ops
  std::unordered_map<ShardId, CallerShard> shards;
  std::map<SessionPoolId, SessionPool> session_pools;
  std::map<std::pair<NodeId, RequestClass>, CallerQueue> queues;  // never erased
  std::set<NodeId> answered;      // nodes, with CallerOptions::hedge_first_contact
  Instant per_shard_scans_until;  // a node lacks Method::kScanShards
  Instant level_check_at = kNever;  // see CheckFormatLevelForWatches
  BulkPacer pacer;
  std::set<std::uint64_t> paced;  // operations in phase kPaced, in their order
};

}  // namespace decree
