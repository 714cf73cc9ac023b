// These reads are exceptions to S1 and still block a worker: the history that a watch asks for; the
// old value for a compare-and-swap, get, add or touch in a batch whose key was written recently;
// the stored answer to a retried write; an idempotency key on a full disk; the stored result of a
// repeated commit; the placement group's data; and a table that another thread is just opening.
//
// So do missing row heads and checked ranges when the backlog of unapplied slots exceeds 8 MiB,
// when a replica is elected, when a leader changes membership, and before a snapshot. Worker 0 also
// waits for a sync when it marks a disk as failed, and the last reader of a replaced table deletes
// it.
#include "server/node/read/read_executor.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/kv_reads.h"
#include "kv/state/kv_rows.h"

namespace decree::node {
namespace {

// Per replica. Clients retry after their timeout, so a slow disk needs a bound on its queue.
constexpr std::size_t kMaxPendingReads = 4096;

template <class T>
Result<std::string> EncodeResult(const Result<T>& result) {
  if (!result) return result.error();
  return Encode(*result);
}

auto NonBlockingGet(const store::PendingRows& rows) {
  return
      [&rows](std::string_view key) { return rows.GetCached(key, store::ReadMode::kNonBlocking); };
}

ShardRange ScannedRange(const store::KvMachine& kv) {
  return DECREE_BUG(SCAN_SHOWS_FOREIGN_KEYS) ? ShardRange() : kv.facts().split.range;
}

}  // namespace

Result<std::string> ReadPart(const store::RowView& view, const ShardScan& scan,
                             std::string_view cut, ShardTime time, const ShardRange& range,
                             store::ReadMode mode) {
  store::PageBounds bounds = scan.bounds;
  bounds.range = range;
  bounds.end = *scan.end;
  (bounds.reverse ? bounds.start : bounds.end) = cut;
  Result<ShardPage> page = scan.count_only ? store::CountPage(view, bounds, time.now, mode)
                                           : store::ReadPage(view, bounds, time, mode);
  if (!page) return page.error();
  *scan.page = *std::move(page);
  return std::string();
}

std::optional<Result<ReadResult>> ReadExecutor::TryRead(const ReadRequest& request) {
  Result<ReadResult> result = kv_.Read(request, store::ReadMode::kNonBlocking);
  if (result || result.error() == Errc::kNotFound) return result;
  if (store::WouldBlock(result)) missed_key_ = request.key;
  return std::nullopt;
}

// The background read may see a later row than `now` belongs to. Such a row had not expired when it
// was written, which was during this read, so the answer is still linearizable.
void ReadExecutor::Execute(const ReadRequest& request, RpcReply&& reply) {
  if (request.key == missed_key_) {
    missed_key_.clear();  // a second search of the memory would miss again
  } else {
    const Result<ReadResult> result = kv_.Read(request, store::ReadMode::kNonBlocking);
    if (!store::WouldBlock(result)) return Answer(EncodeResult(result), reply);
  }
  auto done = Defer(std::move(reply));
  if (!done) return;
  engine_.GetCachedInBackground(
      store::DataKey(request.key),
      [done = std::move(done), now = kv_.facts().time()](const auto& row) {
        done(EncodeResult(store::ToReadResult(row, now)));
      });
}

// All keys come from one state: one turn of the worker, or one view.
void ReadExecutor::Execute(const ReadManyRequest& request, RpcReply&& reply) {
  const ShardTime now = kv_.facts().time();
  const Result<ReadManyResult> result = store::ReadKeys(NonBlockingGet(engine_), request, now);
  if (!store::WouldBlock(result)) return Answer(EncodeResult(result), reply);
  auto done = Defer(std::move(reply));
  if (!done) return;
  engine_.ReadInBackground([done = std::move(done), request, now](const store::RowView& view) {
    const auto get = [&view](std::string_view key) { return view.Get(key); };
    done(EncodeResult(store::ReadKeys(get, request, now)));
  });
}

void ReadExecutor::Execute(const txn::ReadBatch& request, RpcReply&& reply) {
  const ShardTime now = kv_.facts().time();
  const std::uint64_t version = kv_.facts().last_version;
  if (std::ranges::any_of(request.ops, IsRange, &BatchOp::kind)) {
    auto read = [try_get = NonBlockingGet(engine_), request, now, version](
                    const store::RowView& view, store::ReadMode mode) {
      const auto get = [&](std::string_view key) {
        return mode == store::ReadMode::kBlocking ? view.Get(key) : try_get(key);
      };
      return EncodeResult(store::EvaluateReads({get, &view, mode}, request, now, version));
    };
    return Scan("", std::move(read), std::move(reply));
  }
  const Result<CommandResult> result =
      store::EvaluateReads({NonBlockingGet(engine_)}, request, now, version);
  if (!store::WouldBlock(result)) return Answer(EncodeResult(result), reply);
  auto done = Defer(std::move(reply));
  if (!done) return;
  engine_.ReadInBackground(
      [done = std::move(done), request, now, version](const store::RowView& view) {
        const auto get = [&view](std::string_view key) { return view.Get(key); };
        done(EncodeResult(store::EvaluateReads({get}, request, now, version)));
      });
}

template <class Read>
void ReadExecutor::Scan(std::string_view prefix, Read read, RpcReply&& reply) {
  const ShardRange own = kv_.HasForeignRows() ? ScannedRange(kv_) : ShardRange();
  Body body;
  const auto try_read = [&](const store::RowView& view) {
    body = read(view, store::ReadMode::kNonBlocking);
  };
  tombstones_.ScanNow(own, try_read);
  if (!store::WouldBlock(body)) return Answer(std::move(body), reply);
  auto done = Defer(std::move(reply));
  if (!done) return;
  tombstones_.ScanInBackground(
      own, prefix, [done = std::move(done), read = std::move(read)](const store::RowView& view) {
        done(read(view, store::ReadMode::kBlocking));
      });
}

void ReadExecutor::Execute(const ScanRequest& request, RpcReply&& reply) {
  auto read = [request, now = kv_.facts().time_ms, range = ScannedRange(kv_)](
                  const store::RowView& view, store::ReadMode mode) {
    return EncodeResult(store::ScanPage(view, request, now, mode, range));
  };
  Scan(request.prefix, std::move(read), std::move(reply));
}

void ReadExecutor::Execute(const ShardScan& scan, RpcReply&& reply) {
  auto read = [scan, cut = *scan.cut, now = kv_.facts().time(), range = ScannedRange(kv_)](
                  const store::RowView& view, store::ReadMode mode) {
    return ReadPart(view, scan, cut, now, range, mode);
  };
  Scan(scan.bounds.prefix, std::move(read), std::move(reply));
}

void ReadExecutor::Answer(Body body, const RpcReply& reply) const {
  RpcResponse response = context_.AnswerFrame();
  // Or a caller would stay with a former leader for as long as that holds a read lease.
  if (context_.follows()) response.leader = context_.Refusal().leader;
  if (body) {
    response.body = *std::move(body);
  } else {
    response.code = body.error().code();
    response.detail = body.error().detail();
  }
  reply(std::move(response));
}

std::uint32_t ReadExecutor::UsagePercent() const {
  return store::Quota{kv_.quotas().scale * kMaxPendingReads}.Percent(pending_.size());
}

std::function<void(ReadExecutor::Body)> ReadExecutor::Defer(RpcReply&& reply) {
  DECREE_CHECK(!context_.closed());  // or the read would never be answered
  if (UsagePercent() >= 100) {
    reply(context_.Busy("too many reads are waiting for this shard's disk; retry later"));
    return nullptr;
  }
  if (context_.follows() && context_.ReadsHang()) {
    Answer(Error(Errc::kUnavailable, "reads from this replica's disk hang"), reply);
    return nullptr;
  }
  SOMETIMES(read_in_background);
  const Instant now = context_.Now();
  const std::uint64_t id = ++last_id_;
  pending_.emplace_hint(pending_.end(), id,
                        Pending{std::move(reply), now, kv_.facts().split.range.depth});
  return context_.AfterRead([this, id](Body body) { Finish(id, std::move(body)); });
}

void ReadExecutor::Finish(std::uint64_t id, Body body) {
  const auto entry = pending_.extract(id);
  DECREE_CHECK(!entry.empty());
  const Pending& read = entry.mapped();
  const Instant now = context_.Now();
  context_.env().slow_log().NoteRead(context_.key().shard, {read.started, read.started, now});
  // After a split, the rows may have been removed meanwhile.
  if (read.depth != kv_.facts().split.range.depth) return read.reply(context_.SplitRefusal());
  Answer(std::move(body), read.reply);
}

void ReadExecutor::Close(const RpcResponse& answer) {
  DECREE_CHECK(context_.closed());
  if (!pending_.empty()) SOMETIMES(replica_closed_during_a_read);
  RpcResponse response = answer;
  if (DECREE_BUG(INTERRUPTED_READ_IS_ABSENT)) response.code = Errc::kNotFound;
  for (const auto& [id, read] : std::exchange(pending_, {})) read.reply(response);
}

}  // namespace decree::node
