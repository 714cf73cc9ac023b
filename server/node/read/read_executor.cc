// These reads are exceptions to S1 and still block a worker: the history that a watch asks for; the
// old value for a compare-and-swap, get, add or touch in a batch whose key was written recently;
// the stored answer to a retried write; an idempotency key on a full disk; the stored result of a
// repeated commit; the placement group's data; and a table that another thread is just opening.
//
// So do missing row heads and checked ranges when the backlog of unapplied slots exceeds 8 MiB,
// when a replica is elected, when a leader changes membership, and before a transfer. Worker 0 also
// waits for a sync when it marks a disk as failed, and the last reader of a replaced table deletes
// it.
#include "server/node/read/read_executor.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/state/kv_reads.h"
#include "kv/state/kv_rows.h"

namespace decree::node {
namespace {

template <class T>
Result<std::string> EncodeResult(const Result<T>& result) {
  if (!result) return result.error();
  return Encode(*result);
}

auto NonBlockingGet(const RowSource& rows) {
  return [&rows](std::string_view key) { return rows.TryGet(key); };
}

Result<ReadResult> TryReadKey(const RowSource& rows, const ReadRequest& request) {
  return store::ToReadResult(rows.TryGet(store::DataKey(request.key)), rows.time());
}

// Fills in the scan's page, and returns an empty body. `cut` is a copy of the scan's.
Result<std::string> ReadPart(const store::RowView& view, const ShardScan& scan,
                             std::string_view cut, ShardTime time, ReadStamp stamp,
                             store::ReadMode mode) {
  store::PageBounds bounds = scan.bounds;
  bounds.end = *scan.end;
  (bounds.reverse ? bounds.start : bounds.end) = cut;
  Result<ShardPage> page = scan.count_only ? store::CountPage(view, bounds, time.now, mode)
                                           : store::ReadPage(view, bounds, time, mode);
  if (!page) return page.error();
  page->stamp = stamp;
  *scan.page = *std::move(page);
  return std::string();
}

}  // namespace

std::optional<Result<ReadResult>> ReadExecutor::TryRead(const RowSource& rows,
                                                        const ReadRequest& request) {
  Result<ReadResult> result = TryReadKey(rows, request);
  if (result || result.error() == Errc::kNotFound) return result;
  if (store::WouldBlock(result)) missed_key_ = request.key;
  return std::nullopt;
}

// The background read may see a later row than `now` belongs to. Such a row had not expired when it
// was written, which was during this read, so the answer is still linearizable.
void ReadExecutor::Execute(const RowSource& rows, const ReadRequest& request, RpcReply&& reply) {
  if (request.key == missed_key_) {
    missed_key_.clear();  // a second search of the memory would miss again
  } else {
    const Result<ReadResult> result = TryReadKey(rows, request);
    if (!store::WouldBlock(result)) return reply(respond_(EncodeResult(result)));
  }
  auto done = Defer(rows, std::move(reply));
  if (!done) return;
  rows.GetInBackground(store::DataKey(request.key),
                       [done = std::move(done), now = rows.time()](const auto& row) {
                         done(EncodeResult(store::ToReadResult(row, now)));
                       });
}

// All keys come from one state: one turn of the worker, or one view.
void ReadExecutor::Execute(const RowSource& rows, const ReadManyRequest& request,
                           RpcReply&& reply) {
  const auto read = [now = rows.time(), stamp = rows.stamp()](const auto& get,
                                                              const ReadManyRequest& keys) {
    Result<ReadManyResult> result = store::ReadKeys(get, keys, now);
    if (result && *keys.with_stamp) *result->stamp = stamp;
    return result;
  };
  const Result<ReadManyResult> result = read(NonBlockingGet(rows), request);
  if (!store::WouldBlock(result)) return reply(respond_(EncodeResult(result)));
  auto done = Defer(rows, std::move(reply));
  if (!done) return;
  rows.ReadInBackground([done = std::move(done), request, read](const store::RowView& view) {
    done(EncodeResult(read([&view](std::string_view key) { return view.Get(key); }, request)));
  });
}

void ReadExecutor::Execute(const RowSource& rows, const txn::ReadBatch& request, RpcReply&& reply) {
  const ShardTime now = rows.time();
  const std::uint64_t version = rows.last_version();
  if (std::ranges::any_of(request.ops, IsRange, &BatchOp::kind)) {
    // Only the attempt on the worker uses `rows`.
    auto read = [try_get = NonBlockingGet(rows), request, now, version](const store::RowView& view,
                                                                        store::ReadMode mode) {
      const auto get = [&](std::string_view key) {
        return mode == store::ReadMode::kBlocking ? view.Get(key) : try_get(key);
      };
      return EncodeResult(store::EvaluateReads({get, &view, mode}, request, now, version));
    };
    return Scan(rows, "", std::move(read), std::move(reply));
  }
  const Result<CommandResult> result =
      store::EvaluateReads({NonBlockingGet(rows)}, request, now, version);
  if (!store::WouldBlock(result)) return reply(respond_(EncodeResult(result)));
  auto done = Defer(rows, std::move(reply));
  if (!done) return;
  rows.ReadInBackground(
      [done = std::move(done), request, now, version](const store::RowView& view) {
        const auto get = [&view](std::string_view key) { return view.Get(key); };
        done(EncodeResult(store::EvaluateReads({get}, request, now, version)));
      });
}

template <class Read>
void ReadExecutor::Scan(const RowSource& rows, std::string_view prefix, Read read,
                        RpcReply&& reply) {
  Body body;
  rows.ScanNow(
      [&](const store::RowView& view) { body = read(view, store::ReadMode::kNonBlocking); });
  if (!store::WouldBlock(body)) return reply(respond_(std::move(body)));
  auto done = Defer(rows, std::move(reply));
  if (!done) return;
  rows.ScanInBackground(
      prefix, [done = std::move(done), read = std::move(read)](const store::RowView& view) {
        done(read(view, store::ReadMode::kBlocking));
      });
}

void ReadExecutor::Execute(const RowSource& rows, const ScanRequest& request, RpcReply&& reply) {
  auto read = [request, now = rows.time().now, range = rows.range()](const store::RowView& view,
                                                                     store::ReadMode mode) {
    return EncodeResult(store::ScanPage(view, request, now, mode, range));
  };
  Scan(rows, request.prefix, std::move(read), std::move(reply));
}

void ReadExecutor::Execute(const RowSource& rows, const ShardScan& scan, RpcReply&& reply) {
  if (scan.confirm != nullptr) {
    scan.page->count = rows.MayHaveChanged(scan.range(), *scan.confirm) ? 1 : 0;
    return reply(respond_(std::string()));
  }
  ShardScan part = scan;
  part.bounds.range = rows.range();
  part.bounds.first_expiry = rows.first_expiry();
  auto read = [part = std::move(part), cut = *scan.cut, now = rows.time(), stamp = rows.stamp()](
                  const store::RowView& view, store::ReadMode mode) {
    return ReadPart(view, part, cut, now, stamp, mode);
  };
  Scan(rows, scan.bounds.prefix, std::move(read), std::move(reply));
}

// The read counts against its disk for as long as the result exists.
std::function<void(ReadExecutor::Body)> ReadExecutor::Defer(const RowSource& rows,
                                                            RpcReply&& reply) {
  if (const Status admitted = rows.AdmitBackgroundRead(pending_.size()); !admitted) {
    reply(respond_(admitted.error()));
    return nullptr;
  }
  const std::uint64_t id = ++last_id_;
  pending_.emplace_hint(pending_.end(), id,
                        Pending{std::move(reply), rows.shard(), env_.executor().Now()});
  auto finish = scope_.Guard(
      [this, id, ticket = disk_.reads.Begin()](Body body) { Finish(id, std::move(body)); });
  return [executor = &env_.executor(), finish = std::move(finish)](Body body) mutable {
    executor->Post([finish = std::move(finish), body = std::move(body)]() mutable {
      finish(std::move(body));
    });
  };
}

void ReadExecutor::Finish(std::uint64_t id, Body body) {
  const auto entry = pending_.extract(id);
  if (entry.empty()) return;  // it was refused meanwhile
  const Pending& read = entry.mapped();
  env_.slow_log().NoteRead(read.shard, {read.started, read.started, env_.executor().Now()});
  read.reply(respond_(std::move(body)));
}

void ReadExecutor::Refuse(const RpcResponse& answer) {
  RpcResponse response = answer;
  if (DECREE_BUG(INTERRUPTED_READ_IS_ABSENT)) response.code = Errc::kNotFound;
  for (const auto& [id, read] : std::exchange(pending_, {})) read.reply(response);
}

}  // namespace decree::node
