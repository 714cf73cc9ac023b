#include "server/node/read/read_queue.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "kv/api/backup.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"

namespace decree::node {
namespace {

// Reads under a lease bypass the replica, which has to see one now and then to stay awake.
constexpr Duration kRoundInterval = 250ms;
// A leader that cannot write for this long refuses the reads that would wait for a batch.
constexpr Duration kMaxWaitForTime = 5s;

txn::AccessSet ReadSetOf(const ReadRequest& request) { return {.keys = {{request.key}}}; }

txn::AccessSet ReadSetOf(const ReadManyRequest& request) {
  txn::AccessSet access;
  for (const std::string& key : request.keys) access.keys.push_back({key});
  return access;
}

txn::AccessSet ReadSetOf(const txn::ReadBatch& request) {
  return txn::AccessSetOf(ViewOf(request.ops));
}

// The whole range, because a key that a transaction is about to insert has no row yet.
txn::AccessSet ReadSetOf(const ScanRequest& request) {
  return {.ranges = {{request.prefix, request.after, {}}}};
}

txn::AccessSet ReadSetOf(const ShardScan& scan) {
  txn::ScanRange range = scan.range();
  if (scan.confirm != nullptr && DECREE_BUG(CONFIRMATION_IGNORES_LOCKS)) return {};
  if (scan.confirm == nullptr || scan.confirm->keys.empty()) return {.ranges = {std::move(range)}};
  txn::AccessSet access;
  for (const std::string& key : scan.confirm->keys) {
    if (range.Contains(key)) access.keys.push_back({key});
  }
  return access;
}

txn::AccessSet ReadSetOf(const ReplicaRead& read) {
  if (!read.prefix) return {};
  return {.ranges = {{*read.prefix, {}, {}}}};
}

}  // namespace

bool ReadQueue::IsCurrent(Instant arrived) {
  const WallMs first_expiry = kv_.FirstExpiry();
  if (first_expiry == store::kNoExpiry || DECREE_BUG(READ_BY_OLD_TIME)) return true;
  if (replica_.role() != consensus::Role::kFollower) {
    if (!replica_.ReadyLeader() || !clock_.Start()) return false;
    clock_.Time();  // which adjusts the base
  }
  return IsTimeRecent(kv_.facts().time_ms, first_expiry, clock_.Base(), arrived);
}

template <class Request>
bool ReadQueue::IsCurrentFor(const Request& request, Instant arrived) {
  return IsCurrent(arrived) || NeverExpires(request);
}

template <class Request>
bool ReadQueue::NeverExpires(const Request& request) const {
  if constexpr (std::is_same_v<Request, ReadRequest>) {
    const Result<RowHead> head = kv_.TryHead(request.key);
    return head && head->expires_at_ms == 0;
  }
  return false;
}

template <class Request>
void ReadQueue::ExecuteWhenReady(const Request& request, RpcReply&& reply, Duration timeout,
                                 Instant arrived) {
  if (!IsCurrentFor(request, arrived)) {
    SOMETIMES(read_waits_for_the_time);
    if (!awaiting_time_.empty() && arrived - awaiting_time_.front().arrived > kMaxWaitForTime) {
      return reply(context_.Busy("this shard cannot record that keys have expired; retry later"));
    }
    auto read = [this, request, timeout, arrived](RpcReply&& to) {
      ExecuteWhenReady(request, std::move(to), timeout, arrived);
    };
    awaiting_time_.push_back({std::move(read), std::move(reply), arrived});
    return loop_.Mark();
  }
  txn::AccessSet access = locks_.idle() ? txn::AccessSet() : ReadSetOf(request);
  if (locks_.idle() || !locks_.BlocksRead(access)) {
    CountFollowerRead();
    return executor_.Execute(rows_, request, std::move(reply));
  }
  // Only the leader can resolve a lock whose coordinator is gone.
  if (!context_.is_leader()) return reply(loop_.Redirect());
  // The commit that frees the lock may have been stamped before a pause.
  auto read = [this, request, timeout, arrived](RpcReply&& to) {
    if (IsCurrentFor(request, arrived)) return executor_.Execute(rows_, request, std::move(to));
    ExecuteWhenReady(request, std::move(to), timeout, arrived);
  };
  locks_.WaitToRead(std::move(access), timeout, std::move(read), std::move(reply));
}

bool ReadQueue::ResumeCurrent() {
  if (awaiting_time_.empty()) return false;
  const bool leads = replica_.role() == consensus::Role::kLeader;
  if (!leads || IsCurrent(awaiting_time_.front().arrived)) {
    for (PendingRead& read : std::exchange(awaiting_time_, {})) {
      if (leads || context_.closed()) {
        Execute(true, read.query, std::move(read.reply));
      } else {
        Enqueue(std::move(read.query), std::move(read.reply));
      }
    }
  }
  return !awaiting_time_.empty() && replica_.inflight() == 0 &&
         kv_.facts().applied == replica_.chosen();
}

template <class Request>
void ReadQueue::Submit(Consistency consistency, Request&& request, RpcReply&& reply,
                       Duration timeout) {
  if (consistency != Consistency::kLinearizable && replica_.config().epoch) {
    return executor_.Execute(rows_, request, std::move(reply));
  }
  const Instant now = context_.Now();
  if (MayAnswer(request, now)) {
    CountFollowerRead();
    return executor_.Execute(rows_, request, std::move(reply));
  }
  auto query = [this, timeout, now, request = std::forward<Request>(request)](RpcReply&& to) {
    ExecuteWhenReady(request, std::move(to), timeout, now);
  };
  if (!MayRequestReadIndex(now)) return Enqueue(std::move(query), std::move(reply));
  waiting_for_index_.push_back({std::move(query), std::move(reply), now});
  loop_.Mark();
}

bool ReadQueue::MayRequestReadIndex(Instant now) const {
  return context_.env().MayRequestReadIndex(state_.read_index_source) && !damage_.damaged() &&
         !state_.rows->DiskFull() &&
         context_.disk_health().AllowsLease(context_.config().consensus, now);
}

template <class Request>
bool ReadQueue::MayAnswer(const Request& request, Instant now) const {
  if (state_.leads && now >= next_round_at_) return false;
  const txn::AccessSet access =
      state_.HasWritesInProgress() ? ReadSetOf(request) : txn::AccessSet();
  ReadFootprint read{.access = &access, .any_expiry = true};
  // A part of a read across shards also returns the shard's last version.
  if constexpr (std::is_same_v<Request, txn::ReadBatch>) {
    read.last_version = !request.positions.empty();
  }
  if (state_.MayAnswer(read, now)) return true;
  read.any_expiry = false;
  return state_.MayAnswer(read, now) && NeverExpires(request);
}

void ReadQueue::CountFollowerRead() const {
  if (context_.is_leader()) return;
  SOMETIMES(read_at_a_follower);
  ++context_.env().times().follower_reads;
}

// A scan counts with its prefix. Either that has a tag, or both halves would get the scan.
void ReadQueue::Count(std::string_view key) {
  context_.SampleKeys(++operations_, [key](const auto& visit) { visit(key); });
}

std::optional<Result<ReadResult>> ReadQueue::TryRead(const ReadRequest& request) {
  membership_.OnRequest(request.key);
  if (!MayAnswer(request, context_.Now()) || !Owns(state_.range, request.key)) return std::nullopt;
  std::optional<Result<ReadResult>> result = executor_.TryRead(rows_, request);
  if (!result) return result;
  Count(request.key);
  CountFollowerRead();
  return result;
}

void ReadQueue::Read(ReadRequest&& request, RpcReply&& reply, Duration timeout) {
  membership_.OnRequest(request.key);
  if (context_.closed()) return reply(context_.Refusal());
  Count(request.key);
  Consistency consistency = request.consistency;
  if (DECREE_BUG(REMOVED_MEMBER_SERVES_READS) && !replica_.config().Find(context_.key().replica)) {
    consistency = Consistency::kStale;
  }
  Submit(consistency, std::move(request), std::move(reply), timeout);
}

void ReadQueue::ReadMany(ReadManyRequest&& request, RpcReply&& reply, Duration timeout) {
  if (context_.closed()) return reply(context_.Refusal());
  for (const std::string& key : request.keys) Count(key);
  const Consistency consistency = request.consistency;
  Submit(consistency, std::move(request), std::move(reply), timeout);
}

void ReadQueue::ReadBatch(txn::ReadBatch&& request, RpcReply&& reply, Duration timeout) {
  if (context_.closed()) return reply(context_.Refusal());
  for (const BatchOp& op : request.ops) Count(op.key);
  Submit(Consistency::kLinearizable, std::move(request), std::move(reply), timeout);
}

void ReadQueue::Scan(ScanRequest&& request, RpcReply&& reply) {
  if (context_.closed()) return reply(context_.Refusal());
  Count(request.prefix);
  const Consistency consistency = request.consistency;
  Submit(consistency, std::move(request), std::move(reply));
}

void ReadQueue::Scan(ShardScan&& scan, RpcReply&& reply) {
  if (context_.closed()) return reply(context_.Refusal());
  Count(scan.bounds.prefix);
  const Consistency consistency = scan.consistency;
  Submit(consistency, std::move(scan), std::move(reply));
}

void ReadQueue::Read(ReplicaRead&& read, RpcReply&& reply) {
  if (context_.closed()) return reply(context_.Refusal());
  Submit(Consistency::kLinearizable, std::move(read), std::move(reply));
}

void ReadQueue::AfterBarrier(Query query, RpcReply&& reply) {
  if (context_.closed()) return reply(context_.Refusal());
  Enqueue(std::move(query), std::move(reply));
}

void ReadQueue::ReadSlot(RpcReply&& reply) {
  auto query = [this](RpcReply&& to) {
    RpcResponse response = context_.AnswerFrame();
    response.body = Encode(BackupSlot{kv_.facts().applied});
    to(std::move(response));
  };
  AfterBarrier(std::move(query), std::move(reply));
}

void ReadQueue::Enqueue(Query query, RpcReply&& reply) {
  DECREE_CHECK(!context_.closed());  // or the read would never be answered
  if (loop_.AwaitsLeader()) {
    return held_.push_back({std::move(query), std::move(reply), context_.Now()});
  }
  if (replica_.role() != consensus::Role::kLeader) return reply(loop_.Redirect());
  waiting_.push_back({std::move(query), std::move(reply), context_.Now()});
  loop_.Mark();
}

void ReadQueue::ResubmitHeld() {
  for (PendingRead& read : std::exchange(held_, {})) {
    if (context_.closed()) {
      read.reply(context_.Refusal());
    } else {
      Enqueue(std::move(read.query), std::move(read.reply));
    }
  }
}

bool ReadQueue::StartRound() {
  const bool by_index = waiting_.empty();
  std::vector<PendingRead>& reads = by_index ? waiting_for_index_ : waiting_;
  if (reads.empty()) return false;
  rounds_[++last_round_] = std::exchange(reads, {});
  if (HostWatch* watch = context_.config().watch) {
    watch->ReadAsked(context_.key(), replica_, last_round_);
  }
  const Instant now = context_.Now();
  next_round_at_ = now + kRoundInterval;
  by_index ? replica_.RequestReadIndex(now, last_round_) : replica_.RequestRead(now, last_round_);
  return true;
}

void ReadQueue::OnRoundsDecided(const std::vector<consensus::ReadReady>& ready) {
  for (const consensus::ReadReady& round : ready) {
    const auto open = rounds_.find(round.id);
    if (open == rounds_.end()) continue;
    std::vector<PendingRead> reads = std::move(open->second);
    rounds_.erase(open);
    DECREE_CHECK(!reads.empty());
    // A follower may have become the leader since it asked.
    if (!round.ok && !context_.closed() && (loop_.AwaitsLeader() || context_.is_leader())) {
      for (PendingRead& read : reads) Enqueue(std::move(read.query), std::move(read.reply));
      continue;
    }
    const Instant decided = context_.Now();
    for (PendingRead& read : reads) Execute(round.ok, read.query, std::move(read.reply));
    context_.env().slow_log().NoteRead(context_.key().shard,
                                       {reads.front().arrived, decided, context_.Now(), !round.ok});
  }
}

void ReadQueue::Execute(bool allowed, const Query& query, RpcReply&& reply) const {
  if (!allowed || context_.closed()) return reply(context_.Refusal());
  query(std::move(reply));
}

void ReadQueue::Refuse(const RpcResponse& answer) {
  for (const PendingRead& read : std::exchange(waiting_, {})) read.reply(answer);
  for (const PendingRead& read : std::exchange(waiting_for_index_, {})) read.reply(answer);
  for (const PendingRead& read : std::exchange(held_, {})) read.reply(answer);
  for (const PendingRead& read : std::exchange(awaiting_time_, {})) read.reply(answer);
  for (const auto& [id, reads] : std::exchange(rounds_, {})) {
    for (const PendingRead& read : reads) read.reply(answer);
  }
}

bool ReadQueue::HasWaiting() const {
  return !waiting_.empty() || !waiting_for_index_.empty() || !held_.empty() ||
         !awaiting_time_.empty() || !rounds_.empty();
}

}  // namespace decree::node
