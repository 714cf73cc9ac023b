#include "server/node/transfer/checkpoint_server.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kCheckpointIdleTimeout = 60s;
constexpr Duration kMaxChunkWait = 1s;  // well below the timeout of a call
constexpr std::uint32_t kMaxServedChunkBytes = 4U << 20;

RpcResponse CheckpointGone() { return RefusalOf({Errc::kNotFound, "the snapshot is gone"}); }

// On one of the disk's threads. The checksum comes first. The read starts that much earlier, so
// that the chunk need not be copied to make room for it.
RpcResponse ReadChunk(const store::SnapshotSource& files, const SnapshotRead& read) {
  constexpr std::size_t kHashBytes = sizeof(std::uint64_t);
  const std::size_t early = std::min<std::uint64_t>(read.offset, kHashBytes);
  Result<std::string> bytes = files.Read(read.file, read.offset - early, read.size + early);
  if (!bytes) return RefusalOf(bytes.error());
  RpcResponse response{.body = *std::move(bytes)};
  std::string& body = response.body;
  body.replace(0, early, kHashBytes, '\0');
  std::uint64_t hash = Hash64(std::string_view(body).substr(kHashBytes));
  for (std::size_t i = 0; i < kHashBytes; ++i, hash >>= 8) body[i] = static_cast<char>(hash);
  return response;
}

}  // namespace

void CheckpointServer::RandomizeIds() {
  if (last_id_ == 0) last_id_ = env_.executor().RandomWord() >> 8;
}

std::uint64_t CheckpointServer::Add(Checkpoint checkpoint) {
  DECREE_CHECK(checkpoint.disk != nullptr && (checkpoint.files || checkpoint.cut));
  checkpoint.last_used = env_.executor().Now();
  open_[++last_id_] = std::move(checkpoint);
  WatchIdle();
  return last_id_;
}

CheckpointServer::Checkpoint* CheckpointServer::Use(std::uint64_t id) {
  const auto found = open_.find(id);
  if (found == open_.end()) return nullptr;
  found->second.last_used = env_.executor().Now();
  return &found->second;
}

void CheckpointServer::WatchIdle() {
  if (open_.empty() || std::exchange(watching_, true)) return;
  env_.executor().RunAt(env_.executor().Now() + kCheckpointIdleTimeout / 2, [this] {
    watching_ = false;
    const Instant oldest = env_.executor().Now() - kCheckpointIdleTimeout;
    std::erase_if(open_, [oldest](const auto& item) { return item.second.last_used < oldest; });
    WatchIdle();
  });
}

void CheckpointServer::Read(const SnapshotRead& read, RpcReply reply) {
  const Checkpoint* checkpoint = Use(read.id);
  if (checkpoint == nullptr || !checkpoint->files) return reply(CheckpointGone());
  if (read.size > kMaxServedChunkBytes) return reply(RefusalOf(Errc::kTooLarge));
  Executor& executor = env_.executor();
  MoveGate& gate = env_.move_gate(*checkpoint->disk);
  const auto wait = gate.Take(executor.Now(), read.size, read.priority, kMaxChunkWait);
  if (!wait) {
    SOMETIMES(snapshot_source_is_busy);
    return reply(RefusalOf({Errc::kBusy, "the source disk is at its transfer rate limit"}));
  }
  if (*wait == Duration::zero()) return ReadNow(read, std::move(reply));
  executor.RunAt(executor.Now() + *wait,
                 [this, read, reply = std::move(reply)] { ReadNow(read, reply); });
}

void CheckpointServer::ReadNow(const SnapshotRead& read, RpcReply reply) {
  const auto found = open_.find(read.id);
  if (found == open_.end()) return reply(CheckpointGone());
  auto job = [files = found->second.files, read, executor = &env_.executor(),
              reply = std::move(reply)] {
    auto response = std::make_shared<RpcResponse>(ReadChunk(*files, read));
    executor->Post([response, reply] { reply(std::move(*response)); });
  };
  found->second.disk->RunPaced(read.priority, std::move(job));
}

void CheckpointServer::DropReplica(ReplicaKey key) {
  std::erase_if(open_, [&](const auto& item) { return item.second.key == key; });
}

void CheckpointServer::DropDisk(const store::Disk& disk) {
  std::erase_if(open_, [&](const auto& item) { return item.second.disk == &disk; });
}

}  // namespace decree::node
