#include "server/node/backup/backup_server.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/applied_file.h"
#include "kv/base/check.h"
#include "kv/base/file_checksum.h"

namespace decree::node {
namespace {

// Of a worker. A checkpoint keeps replaced files on the disk.
constexpr std::size_t kMaxBackupCheckpoints = 8;
constexpr std::size_t kMaxFencedOpenings = 64;
constexpr Duration kMaxOpeningWait = 1s;
constexpr Duration kCheckpointSpaceInterval = 500ms;
// A read uses as much of the transfer rate as its size. Most files of an incremental backup are far
// smaller than a chunk, but no read is free.
constexpr std::uint64_t kMinReadBytes = 16 << 10;

std::uint64_t BytesLeft(const store::SnapshotSource& files, const BackupRead& read) {
  const auto file = std::ranges::find(files.files(), read.file, &store::SnapshotFile::name);
  return file == files.files().end() ? 0 : file->bytes - std::min(file->bytes, read.offset);
}

RpcResponse CutGone() { return RefusalOf({Errc::kNotFound, "the cut is gone"}); }

// A checkpoint with the file kAppliedFile, which is served from memory. It has a checksum, so that
// an incremental backup of an idle shard does not read it.
class CheckpointWithState final : public store::SnapshotSource {
 public:
  CheckpointWithState(TransferSender::Files checkpoint, std::string state)
      : checkpoint_(std::move(checkpoint)), state_(std::move(state)), files_(checkpoint_->files()) {
    DECREE_CHECK(!std::ranges::contains(files_, kAppliedFile, &store::SnapshotFile::name));
    FileChecksum sum;
    sum.Add(state_);
    files_.push_back({std::string(kAppliedFile), state_.size(), sum.Get()});
  }

  const std::vector<store::SnapshotFile>& files() const override { return files_; }
  Result<std::string> Read(const std::string& file, std::uint64_t offset,
                           std::size_t size) const override {
    if (file != kAppliedFile) return checkpoint_->Read(file, offset, size);
    return state_.substr(std::min<std::uint64_t>(offset, state_.size()), size);
  }

 private:
  const TransferSender::Files checkpoint_;
  const std::string state_;
  std::vector<store::SnapshotFile> files_;
};

// The checkpoint holds at least what is applied now. That of a cut may have been made already, and
// holds at least what was applied at the cut.
void OpenWithState(ReplicaHost& host, TransferSender::Done done,
                   const std::shared_ptr<store::RowCut>& cut = nullptr) {
  const AppliedState now{host.context().facts().applied, host.context().facts().keys};
  const std::string state = cut ? cut->source_state() : Encode(now);
  auto add_state = [state, done = std::move(done)](const Result<TransferSender::Files>& files) {
    if (!files) return done(files.error());
    done(TransferSender::Files(std::make_shared<CheckpointWithState>(*files, state)));
  };
  host.sender().Open(ReplicaId{}, std::move(add_state), cut);
}

}  // namespace

// An opening flushes the rows: it takes the turn of a chunk, so that openings without end do no
// more than moves may. Only a client of release 0.7.0 sets a fence, which takes the right to write.
// Transactions then wait for the openings of all shards: those are not throttled, and are limited
// for each replica.
bool BackupServer::Admit(const ReplicaHost& host, bool fenced) {
  const auto counts = [&](const auto& item) {
    return fenced ? item.second.key == host.key() : !item.second.fenced;
  };
  const auto open = static_cast<std::size_t>(std::ranges::count_if(checkpoints_.open(), counts));
  if (fenced) return open < kMaxBackupCheckpoints && opening_ < kMaxFencedOpenings;
  MoveGate& gate = env_.move_gate(host.disk());
  return open + opening_ < kMaxBackupCheckpoints &&
         gate.Take(env_.executor().Now(), gate.ChunkBytes(IoPriority::kNormal), IoPriority::kNormal,
                   kMaxOpeningWait);
}

std::uint64_t BackupServer::Add(CheckpointServer::Checkpoint checkpoint) {
  if (!pressures_.contains(checkpoint.disk)) {
    pressures_[checkpoint.disk] = checkpoint.disk->space().pressure;
  }
  const std::uint64_t id = checkpoints_.Add(std::move(checkpoint));
  WatchSpace();
  return id;
}

void BackupServer::WatchSpace() {
  if (pressures_.empty() || std::exchange(watching_space_, true)) return;
  env_.executor().RunAt(env_.executor().Now() + kCheckpointSpaceInterval, [this] {
    watching_space_ = false;
    CloseWhereSpaceRanShort();
    WatchSpace();
  });
}

// A backup to a slow store holds its checkpoints for hours, and writes must not be refused for the
// files that these keep. The backup takes new ones. So a disk that stays full can be backed up.
void BackupServer::CloseWhereSpaceRanShort() {
  std::map<const store::Disk*, store::SpacePressure> measured;
  for (const auto& [id, checkpoint] : checkpoints_.open()) {
    if (measured.contains(checkpoint.disk)) continue;
    measured[checkpoint.disk] = checkpoint.disk->space().pressure;
  }
  for (const auto& [disk, pressure] : measured) {
    if (pressure > pressures_.at(disk)) checkpoints_.DropDisk(*disk);
  }
  pressures_ = std::move(measured);
}

void BackupServer::Open(ReplicaHost& host, ViewPinner& pinner, const BackupOpen& open,
                        RpcReply reply) {
  DECREE_CHECK(&pinner.context() == &host.context());
  const bool cuts = !open.cut.empty();
  if (cuts && open.cut.front() != kNewCut) return OpenCut(host, open.cut.front(), std::move(reply));
  if (const Slot applied = host.sender().CatchUp(); applied < open.at_least) {
    RpcResponse refusal = RefusalOf({Errc::kBusy, "replica has applied slot " + ToString(applied) +
                                                      " but the backup needs slot " +
                                                      ToString(open.at_least) + "; retry later"});
    refusal.info->cause = RefusalCause::kReplicaBehind;
    return reply(std::move(refusal));
  }
  const bool fenced = pinner.IsFenced();
  if (cuts && !fenced) {
    return reply(RefusalOf({Errc::kUnavailable, "the backup's fence has expired"}));
  }
  if (!Admit(host, fenced)) {
    return reply(RefusalOf({Errc::kBusy, "too many backups and moves on this node; retry later"}));
  }
  if (cuts) return AddCut(host, pinner.TakeCut(), reply);
  // A client does not notice that a node has restarted, so a number from before the restart must
  // not name a new checkpoint.
  checkpoints_.RandomizeIds();
  ++opening_;
  auto done = [this, key = host.key(), disk = &host.disk(), fenced,
               reply = std::move(reply)](const Result<TransferSender::Files>& files) {
    DECREE_CHECK(opening_ > 0);
    --opening_;
    if (!files) return reply(RefusalOf(files.error()));
    reply(ResponseOf(Add({key, disk, *files, fenced}), files->get()));
  };
  OpenWithState(host, std::move(done));
}

void BackupServer::AddCut(const ReplicaHost& host, std::shared_ptr<store::RowCut> cut,
                          const RpcReply& reply) {
  checkpoints_.RandomizeIds();
  reply(ResponseOf(Add({host.key(), &host.disk(), nullptr, true, std::move(cut)}), nullptr));
}

// Not throttled, because a cut takes more memory the longer it waits.
void BackupServer::OpenCut(ReplicaHost& host, std::uint64_t id, RpcReply reply) {
  CheckpointServer::Checkpoint* checkpoint = checkpoints_.Use(id);
  const std::shared_ptr<store::RowCut> cut =
      checkpoint != nullptr ? std::move(checkpoint->cut) : nullptr;
  if (!cut || !host.rows().HasCut(*cut)) return reply(CutGone());
  auto done = [this, id, reply = std::move(reply)](const Result<TransferSender::Files>& files) {
    if (!files) return reply(RefusalOf(files.error()));
    CheckpointServer::Checkpoint* opened = checkpoints_.Use(id);
    if (opened == nullptr) return reply(CutGone());
    opened->files = *files;
    reply(ResponseOf(id, files->get()));
  };
  OpenWithState(host, std::move(done), cut);
}

void BackupServer::Read(const BackupRead& read, RpcReply reply) {
  const CheckpointServer::Checkpoint* checkpoint = checkpoints_.Use(read.id);
  if (checkpoint != nullptr && read.file.empty()) return reply({});
  std::uint32_t size = 0;
  if (checkpoint != nullptr && checkpoint->files) {
    const std::uint64_t chunk = env_.move_gate(*checkpoint->disk).ChunkBytes(IoPriority::kNormal);
    const std::uint64_t wanted = std::max(BytesLeft(*checkpoint->files, read), kMinReadBytes);
    size = static_cast<std::uint32_t>(std::min(chunk, wanted));
  }
  checkpoints_.Read({read.id, read.file, read.offset, size, IoPriority::kNormal}, std::move(reply));
}

RpcResponse BackupServer::ResponseOf(std::uint64_t id, const store::SnapshotSource* files) const {
  FrozenShard shard{id, {}};
  if (files != nullptr) {
    for (const store::SnapshotFile& file : files->files()) {
      shard.files.push_back({file.name, file.bytes, file.checksum});
    }
  }
  return {.served_by = env_.node(), .body = Encode(shard)};
}

}  // namespace decree::node
