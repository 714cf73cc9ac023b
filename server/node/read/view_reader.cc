#include "server/node/read/view_reader.h"

namespace decree::node {

std::shared_ptr<const PinnedView> ViewReader::Find(std::uint64_t snapshot, ShardId shard,
                                                   const RpcReply& reply) {
  const auto views = env_.resources().read_snapshots.Use(snapshot, env_.executor().Now());
  if (views && views->contains(shard)) return views->at(shard);
  reply(ResponseOf(Error(Errc::kSnapshotExpired,
                         "the snapshot has ended: it was released, was not renewed for its ttl, or "
                         "was dropped by a node that restarted or needed the space; take a new "
                         "snapshot and start again, with a longer ttl if your program pauses")));
  return nullptr;
}

ReadExecutor& ViewReader::ExecutorOf(DiskHealth& disk) {
  const auto respond = [this](Result<std::string> body) { return ResponseOf(std::move(body)); };
  return executors_.try_emplace(&disk, env_, disk, respond).first->second;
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
