#include "server/node/transfer/transfer_server.h"

#include <memory>
#include <string>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// On one of the disk's threads.
RpcResponse ReadAllFiles(const store::SnapshotSource& files, SnapshotInfo info) {
  for (const store::SnapshotFile& file : info.files) {
    Result<std::string> bytes = files.Read(file.name, 0, file.bytes);
    if (!bytes) return RefusalOf(bytes.error());
    info.contents.push_back(*std::move(bytes));
  }
  return {.body = Encode(info)};
}

}  // namespace

void TransferServer::Open(TransferSender& source, const SnapshotOpen& open, RpcReply reply) {
  const ReplicaContext& replica = source.context();
  DECREE_CHECK(&replica.env() == &env_);
  if (source.CatchUp() < open.at_least) {
    return reply(RefusalOf({Errc::kUnavailable, "the rows of this replica are behind"}));
  }
  if (!open.here && env_.config().snapshots_from_followers) {
    if (const auto other = source.FindSource(open.reader, open.avoid)) {
      return Refer(source, *other, open.reader, reply);
    }
  }
  if (source.damaged()) {
    return reply(RefusalOf({Errc::kCorruption, "the source replica is damaged"}));
  }
  const consensus::Config& config = replica.replica().config();
  const consensus::Member* reader = config.Find(open.reader);
  SnapshotInfo info;
  info.at_least = replica.facts().applied;
  info.reader_votes = config.IsVoter(open.reader);
  const bool same_node = reader != nullptr && reader->node == env_.node();
  auto done = [this, &replica, info, same_node, chunks = open.chunks, child = *open.child,
               reply = std::move(reply)](Result<TransferSender::Files> files) mutable {
    if (!files) return reply(RefusalOf(files.error()));
    // Only now, because the checkpoint may hold slots that were applied while it was made.
    if (child && replica.depth() >= BirthDepthOf(child) && !DECREE_BUG(TWIN_GETS_LATER_SNAPSHOT)) {
      return reply(RefusalOf({Errc::kConflict, "the shard has split"}));
    }
    if (same_node) info.directory = (*files)->directory();
    info.files = (*files)->files();
    OnCheckpoint({replica.key(), &replica.disk(), *std::move(files)}, std::move(info), chunks,
                 std::move(reply));
  };
  source.Open(open.reader, std::move(done));
}

// The placeholder that it keeps pins the log while the reader copies from the other member.
void TransferServer::Refer(TransferSender& source, const FitSource& other, ReplicaId reader,
                           const RpcReply& reply) {
  SOMETIMES(snapshot_from_a_follower);
  SnapshotInfo info;
  info.instead = other.member;
  info.at_least = other.slot;
  const ReplicaContext& replica = source.context();
  Offer({replica.key(), &replica.disk(), source.PinLog(reader, other.slot)}, std::move(info),
        reply);
}

void TransferServer::OnCheckpoint(Checkpoint checkpoint, SnapshotInfo info, bool chunks,
                                  RpcReply reply) {
  std::uint64_t bytes = 0;
  for (const store::SnapshotFile& file : info.files) bytes += file.bytes;
  const IoPriority priority = info.reader_votes ? IoPriority::kUrgent : IoPriority::kNormal;
  MoveGate& gate = env_.move_gate(*checkpoint.disk);
  const bool small =
      !chunks && info.directory.empty() && bytes <= env_.config().inline_snapshot_bytes;
  if (!small || !gate.Take(env_.executor().Now(), bytes, priority, Duration::zero())) {
    return Offer(std::move(checkpoint), std::move(info), reply);
  }
  SOMETIMES(snapshot_went_with_the_answer);
  auto job = [files = std::move(checkpoint.files), executor = &env_.executor(),
              info = std::move(info), reply = std::move(reply)]() mutable {
    auto response = std::make_shared<RpcResponse>(ReadAllFiles(*files, std::move(info)));
    files.reset();
    executor->Post([response, reply = std::move(reply)] { reply(std::move(*response)); });
  };
  checkpoint.disk->RunPaced(priority, std::move(job));
}

void TransferServer::Offer(Checkpoint checkpoint, SnapshotInfo info, const RpcReply& reply) {
  info.id = checkpoints_.Add(std::move(checkpoint));
  reply({.body = Encode(info)});
}

}  // namespace decree::node
