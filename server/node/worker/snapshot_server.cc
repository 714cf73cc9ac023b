#include "server/node/worker/snapshot_server.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/frame.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kIdle = 60s;
constexpr Duration kLongestWait = 1s;  // well below the time-out of a call
constexpr std::uint32_t kMaxChunk = 4u << 20;
constexpr std::size_t kMostLent = 8;  // at a time, of a worker: frozen files keep their disk full
constexpr std::size_t kMostFencedFreezes = 64;  // in progress, of a worker

RpcResponse Refuse(const Error& error) {
  RpcResponse response;
  response.code = error.code();
  response.detail = error.detail();
  return response;
}

RpcResponse Lent(std::uint64_t id, const store::SnapshotSource* source, NodeId node) {
  FrozenShard frozen{id, {}};
  for (std::size_t i = 0; source != nullptr && i < source->files().size(); ++i) {
    const store::SnapshotFile& file = source->files()[i];
    frozen.files.push_back({file.name, file.bytes, file.checksum});
  }
  return {.served_by = node, .body = Encode(frozen)};
}

// On one of the disk's threads. The checksum comes first. The read starts that much earlier, so
// that the chunk need not be copied to make room for it.
RpcResponse ReadChunk(const store::SnapshotSource& source, const SnapshotRead& read) {
  constexpr std::size_t kHashBytes = sizeof(std::uint64_t);
  const std::size_t early = std::min<std::uint64_t>(read.offset, kHashBytes);
  Result<std::string> bytes = source.Read(read.file, read.offset - early, read.size + early);
  if (!bytes) return Refuse(bytes.error());
  RpcResponse response{.body = *std::move(bytes)};
  std::string& body = response.body;
  body.replace(0, early, kHashBytes, '\0');
  std::uint64_t hash = Hash64(std::string_view(body).substr(kHashBytes));
  for (std::size_t i = 0; i < kHashBytes; ++i, hash >>= 8) body[i] = static_cast<char>(hash);
  return response;
}

// On one of the disk's threads.
RpcResponse ReadAll(const store::SnapshotSource& source, SnapshotInfo info) {
  for (const store::SnapshotFile& file : info.files) {
    Result<std::string> bytes = source.Read(file.name, 0, file.bytes);
    if (!bytes) return Refuse(bytes.error());
    info.contents.push_back(*std::move(bytes));
  }
  RpcResponse response;
  response.body = Encode(info);
  return response;
}

}  // namespace

void SnapshotServer::Open(ShardHost& host, const SnapshotOpen& open, HostEnv& env, RpcReply reply) {
  host.ApplyWaiting();
  if (host.facts().applied < open.at_least) {
    return reply(Refuse(Error(Errc::kUnavailable, "the rows of this replica are behind")));
  }
  if (!open.here && env.config().snapshots_from_followers) {
    if (const auto other = host.FindSource(open.reader, open.avoid)) {
      return Refer(host, *other, open.reader, env, reply);
    }
  }
  if (host.damage().damaged()) {
    return reply(Refuse(Error(Errc::kCorruption, "the source replica is damaged")));
  }
  const consensus::Config& config = host.replica().config();
  const consensus::Member* reader = config.Find(open.reader);
  SnapshotInfo info;
  info.at_least = host.facts().applied;
  info.reader_votes = config.IsVoter(open.reader);
  const bool same_node = reader != nullptr && reader->node == env.node();
  host.OpenSnapshot(open.reader, [this, &env, &host, key = host.key(), disk = &host.disk(), info,
                                  same_node, chunks = open.chunks, child = *open.child,
                                  reply = std::move(reply)](
                                     Result<ShardHost::SnapshotFiles> files) mutable {
    if (!files) return reply(Refuse(files.error()));
    // Only now, because the checkpoint may hold slots that were applied while it was made.
    if (child && host.depth() >= BirthDepthOf(child) && !DECREE_BUG(TWIN_GETS_LATER_SNAPSHOT)) {
      return reply(Refuse(Error(Errc::kConflict, "the shard has split")));
    }
    if (same_node) info.directory = (*files)->directory();
    info.files = (*files)->files();
    OnFrozen({key, disk, *std::move(files), {}}, std::move(info), chunks, env, std::move(reply));
  });
}

void SnapshotServer::Refer(ShardHost& host, const FitSource& other, ReplicaId reader, HostEnv& env,
                           const RpcReply& reply) {
  SOMETIMES(snapshot_from_a_follower);
  SnapshotInfo info;
  info.instead = other.member;
  info.at_least = other.slot;
  Keep({host.key(), &host.disk(), host.PinLog(reader, other.slot), {}}, std::move(info), env,
       reply);
}

void SnapshotServer::OnFrozen(OpenSnapshot snapshot, SnapshotInfo info, bool chunks, HostEnv& env,
                              RpcReply reply) {
  std::uint64_t bytes = 0;
  for (const store::SnapshotFile& file : info.files) bytes += file.bytes;
  const IoPriority priority = info.reader_votes ? IoPriority::kUrgent : IoPriority::kNormal;
  MoveGate& gate = env.move_gate(*snapshot.disk);
  const bool small =
      !chunks && info.directory.empty() && bytes <= env.config().inline_snapshot_bytes;
  if (!small || !gate.Take(env.executor().Now(), bytes, priority, Duration::zero())) {
    return Keep(std::move(snapshot), std::move(info), env, reply);
  }
  SOMETIMES(snapshot_went_with_the_answer);
  store::Disk* disk = snapshot.disk;
  disk->RunPaced(priority, [source = std::move(snapshot.source), executor = &env.executor(),
                                    info = std::move(info), reply = std::move(reply)]() mutable {
    auto response = std::make_shared<RpcResponse>(ReadAll(*source, std::move(info)));
    source.reset();
    executor->Post([response, reply = std::move(reply)] { reply(std::move(*response)); });
  });
}

void SnapshotServer::Keep(OpenSnapshot snapshot, SnapshotInfo info, HostEnv& env,
                          const RpcReply& reply) {
  info.id = Hold(std::move(snapshot), env.executor());
  RpcResponse response;
  response.body = Encode(info);
  reply(std::move(response));
}

std::uint64_t SnapshotServer::Hold(OpenSnapshot snapshot, Executor& executor) {
  snapshot.last_used = executor.Now();
  open_[++last_id_] = std::move(snapshot);
  WatchIdle(executor);
  return last_id_;
}

void SnapshotServer::Close(std::uint64_t id) { open_.erase(id); }

void SnapshotServer::WatchIdle(Executor& executor) {
  if (watching_ || open_.empty()) return;
  watching_ = true;
  executor.RunAt(executor.Now() + kIdle / 2, [this, &executor] {
    watching_ = false;
    const Instant oldest = executor.Now() - kIdle;
    std::erase_if(open_, [oldest](const auto& item) { return item.second.last_used < oldest; });
    WatchIdle(executor);
  });
}

void SnapshotServer::Read(const SnapshotRead& read, HostEnv& env, RpcReply reply) {
  const auto open = open_.find(read.id);
  if (open == open_.end() || !open->second.source) {
    return reply(Refuse(Error(Errc::kNotFound, "the snapshot is gone")));
  }
  if (read.size > kMaxChunk) return reply(Refuse(Errc::kTooLarge));
  Executor& executor = env.executor();
  open->second.last_used = executor.Now();
  const auto wait = env.move_gate(*open->second.disk)
                        .Take(executor.Now(), read.size, read.priority, kLongestWait);
  if (!wait) {
    SOMETIMES(snapshot_source_is_busy);
    return reply(Refuse(Error(Errc::kBusy, "the source disk is at its transfer rate limit")));
  }
  if (*wait == Duration::zero()) return ReadNow(read, executor, std::move(reply));
  executor.RunAt(executor.Now() + *wait, [this, read, &executor, reply = std::move(reply)] {
    ReadNow(read, executor, reply);
  });
}

void SnapshotServer::ReadNow(const SnapshotRead& read, Executor& executor, RpcReply reply) {
  const auto open = open_.find(read.id);
  if (open == open_.end()) return reply(Refuse(Error(Errc::kNotFound, "the snapshot is gone")));
  auto job = [source = open->second.source, read, &executor, reply = std::move(reply)] {
    auto response = std::make_shared<RpcResponse>(ReadChunk(*source, read));
    executor.Post([response, reply] { reply(std::move(*response)); });
  };
  open->second.disk->RunPaced(read.priority, std::move(job));
}

// ---- for backups ----

// An opening flushes the rows: it takes the turn of a chunk, so that openings without end do no
// more than moves may. Behind a fence, which takes the right to write, transactions wait for the
// openings of all shards: those are not throttled, and are limited for each replica.
bool SnapshotServer::MayLend(ShardHost& host, HostEnv& env) {
  const bool fenced = host.fenced();
  const auto lent = static_cast<std::size_t>(std::ranges::count_if(open_, [&](const auto& item) {
    return fenced ? item.second.key == host.key() : !item.second.fenced;
  }));
  if (fenced) return lent < kMostLent && lending_ < kMostFencedFreezes;
  MoveGate& gate = env.move_gate(host.disk());
  return lent + lending_ < kMostLent &&
         gate.Take(env.executor().Now(), gate.ChunkBytes(IoPriority::kNormal), IoPriority::kNormal,
                   kLongestWait);
}

void SnapshotServer::Lend(ShardHost& host, const BackupOpen& open, HostEnv& env, RpcReply reply) {
  const bool cuts = !open.cut.empty();
  if (cuts && open.cut.front() != kNewCut) {
    return OpenCut(host, open.cut.front(), env, std::move(reply));
  }
  host.ApplyWaiting();
  if (host.facts().applied < open.at_least) {
    RpcResponse refusal =
        Refuse(Error(Errc::kBusy, "replica has applied slot " + ToString(host.facts().applied) +
                                      " but the backup needs slot " + ToString(open.at_least) +
                                      "; retry later"));
    refusal.info->cause = RefusalCause::kReplicaBehind;
    return reply(std::move(refusal));
  }
  if (cuts && !host.fenced()) {
    return reply(Refuse(Error(Errc::kUnavailable, "the backup's fence has expired")));
  }
  Executor& executor = env.executor();
  if (!MayLend(host, env)) {
    return reply(
        Refuse(Error(Errc::kBusy, "too many backups and moves on this node; retry later")));
  }
  if (cuts) return LendCut(host, host.TakeCut(cut_memory_), env, reply);
  SeedIds(executor);
  ++lending_;
  host.OpenSnapshot(ReplicaId{},
                    [this, &env, key = host.key(), disk = &host.disk(), fenced = host.fenced(),
                     reply = std::move(reply)](const Result<ShardHost::SnapshotFiles>& files) {
                      --lending_;
                      if (!files) return reply(Refuse(files.error()));
                      const auto id = Hold({key, disk, *files, {}, fenced}, env.executor());
                      reply(Lent(id, files->get(), env.node()));
                    });
}

void SnapshotServer::LendCut(ShardHost& host, std::shared_ptr<store::RowCut> cut, HostEnv& env,
                             const RpcReply& reply) {
  SeedIds(env.executor());
  const std::uint64_t id =
      Hold({host.key(), &host.disk(), nullptr, {}, true, std::move(cut)}, env.executor());
  reply(Lent(id, nullptr, env.node()));
}

// A client does not notice that a node has restarted, so an ID from before the restart must not
// name a new snapshot.
void SnapshotServer::SeedIds(Executor& executor) {
  if (last_id_ == 0) last_id_ = executor.RandomWord() >> 8;
}

// Not throttled, because a cut takes more memory the longer it waits.
void SnapshotServer::OpenCut(ShardHost& host, std::uint64_t id, HostEnv& env, RpcReply reply) {
  const RpcResponse gone = Refuse(Error(Errc::kNotFound, "the cut is gone"));
  const auto open = open_.find(id);
  if (open == open_.end() || !open->second.cut) return reply(gone);
  open->second.last_used = env.executor().Now();
  host.OpenCut(std::move(open->second.cut), [this, &env, id, gone, reply = std::move(reply)](
                                                const Result<ShardHost::SnapshotFiles>& files) {
    const auto opened = open_.find(id);
    if (!files || opened == open_.end()) return reply(files ? gone : Refuse(files.error()));
    opened->second.source = *files;
    reply(Lent(id, files->get(), env.node()));
  });
}

void SnapshotServer::ReadLent(const BackupRead& read, HostEnv& env, RpcReply reply) {
  const auto open = open_.find(read.id);
  if (open != open_.end() && read.file.empty()) {
    open->second.last_used = env.executor().Now();
    return reply({});
  }
  const std::uint32_t size =
      open == open_.end() ? 0 : env.move_gate(*open->second.disk).ChunkBytes(IoPriority::kNormal);
  Read({read.id, read.file, read.offset, size, IoPriority::kNormal}, env, std::move(reply));
}

void SnapshotServer::DropReplica(ReplicaKey key) {
  std::erase_if(open_, [&](const auto& item) { return item.second.key == key; });
}

void SnapshotServer::DropDisk(const store::Disk& disk) {
  std::erase_if(open_, [&](const auto& item) { return item.second.disk == &disk; });
}

}  // namespace decree::node
