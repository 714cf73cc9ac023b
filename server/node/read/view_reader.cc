#include "server/node/read/view_reader.h"

#include <utility>

#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"
#include "kv/state/own_keys_view.h"

namespace decree::node {
namespace {

constexpr std::size_t kMaxPendingViewReads = 4096;

template <class T>
Result<std::string> Encoded(const Result<T>& result) {
  if (!result) return result.error();
  return Encode(*result);
}

store::StoredRow GetPinnedRow(const PinnedView& pinned, std::string_view key,
                              store::ReadMode mode) {
  return mode == store::ReadMode::kBlocking ? pinned.view->Get(key) : pinned.view->TryGet(key);
}

}  // namespace

std::shared_ptr<const PinnedView> ViewReader::Find(std::uint64_t snapshot, ShardId shard,
                                                   const RpcReply& reply) {
  const auto views = env_.resources().read_snapshots.Use(snapshot, env_.executor().Now());
  if (views && views->contains(shard)) return views->at(shard);
  reply(ResponseOf(Error(Errc::kSnapshotExpired,
                         "the snapshot has ended: it was released, was unused for its ttl, or was "
                         "dropped by a node that restarted or needed the space")));
  return nullptr;
}

void ViewReader::Execute(std::shared_ptr<const PinnedView> view, const ReadRequest& request,
                         RpcReply reply) {
  auto read = [key = store::DataKey(request.key)](const PinnedView& pinned, store::ReadMode mode) {
    return Encoded(store::ToReadResult(GetPinnedRow(pinned, key, mode), pinned.time));
  };
  Run(std::move(view), std::move(read), std::move(reply));
}

void ViewReader::Execute(std::shared_ptr<const PinnedView> view, const ReadManyRequest& request,
                         RpcReply reply) {
  auto read = [request](const PinnedView& pinned, store::ReadMode mode) {
    const auto get = [&](std::string_view key) { return GetPinnedRow(pinned, key, mode); };
    return Encoded(store::ReadKeys(get, request, pinned.time));
  };
  Run(std::move(view), std::move(read), std::move(reply));
}

void ViewReader::Execute(std::shared_ptr<const PinnedView> view, const ShardScan& scan,
                         RpcReply reply) {
  auto read = [scan, cut = *scan.cut](const PinnedView& pinned, store::ReadMode mode) {
    const ShardRange own = pinned.has_foreign_rows ? pinned.range : ShardRange();
    return ReadPart(store::OwnKeysView(*pinned.view, own, kMaxScanBytes), scan, cut, pinned.time,
                    pinned.range, mode);
  };
  Run(std::move(view), std::move(read), std::move(reply));
}

template <class Read>
void ViewReader::Run(std::shared_ptr<const PinnedView> view, Read read, RpcReply reply) {
  Result<std::string> body = read(*view, store::ReadMode::kNonBlocking);
  if (!store::WouldBlock(body)) return reply(ResponseOf(std::move(body)));
  if (pending_ >= kMaxPendingViewReads) {
    return reply(
        ResponseOf(Error(Errc::kBusy, "too many reads are waiting for a disk; retry later")));
  }
  SOMETIMES(snapshot_read_in_background);
  ++pending_;
  auto done = scope_.Guard([this, reply = std::move(reply)](Result<std::string>&& result) {
    --pending_;
    reply(ResponseOf(std::move(result)));
  });
  store::PendingRows& rows = *view->rows;
  rows.ReadInBackground([view = std::move(view), read = std::move(read), done = std::move(done),
                         executor = &env_.executor()](const store::RowView& /*present*/) {
    executor->Post([done, result = read(*view, store::ReadMode::kBlocking)]() mutable {
      done(std::move(result));
    });
  });
}

// No other replica has this view, so a file that cannot be read is the end of the snapshot.
RpcResponse ViewReader::ResponseOf(Result<std::string> body) const {
  RpcResponse response{.served_by = env_.node(), .map_version = env_.map_version()};
  if (body) {
    response.body = *std::move(body);
    return response;
  }
  const bool unreadable = body.error() == Errc::kCorruption || body.error() == Errc::kIo;
  response.code = unreadable ? Errc::kSnapshotExpired : body.error().code();
  response.detail = body.error().detail();
  return response;
}

}  // namespace decree::node
