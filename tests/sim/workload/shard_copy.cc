#include "tests/sim/workload/shard_copy.h"

#include <utility>

#include "kv/api/applied_file.h"
#include "kv/engine/layered_view.h"
#include "kv/engine/row_cut.h"
#include "kv/state/state_machine.h"

namespace decree::sim {
namespace {

constexpr Nanos kCopyCallTimeout = 1'500 * kMillis;
constexpr std::size_t kChunkHashBytes = 8;

bool HoldsStateIn(const std::string& applied_file, const store::RowView& checkpoint) {
  const Result<AppliedState> source = Decode<AppliedState>(applied_file);
  const auto facts = store::ReadFacts(checkpoint);
  if (!source || !facts) return false;
  const store::MachineFacts found = facts->value_or(store::MachineFacts());
  return HoldsSourceState({found.applied, found.keys}, *source);
}

}  // namespace

void ShardCopy::Call(MachineId at, Method method, std::string body, const RpcReply& reply) {
  const auto answered = std::make_shared<bool>(false);
  const RpcReply once = [&client = client_, answered, reply](const RpcResponse& response) {
    if (!std::exchange(*answered, true)) client.After(0, [reply, response] { reply(response); });
  };
  Machine& machine = client_.cluster().node(at);
  if (!machine.started()) return once({.code = Errc::kUnavailable});
  client_.After(kCopyCallTimeout, [once] { once({.code = Errc::kUnavailable}); });
  // A split may overtake the checkpoint of a cut, which is too quick for that here. Naming the
  // present depth has the same effect.
  const Depth depth =
      frozen_.id == 0 ? shard_.depth : client_.cluster().ranges().DepthOf(shard_.id);
  machine.core().OnRequest(NodeId{}, {method, shard_.id, 1'000, std::move(body), {depth}},
                           [once, life = machine.life()](const RpcResponse& response) {
                             if (life->alive) once(response);
                           });
}

void ShardCopy::CallAny(std::vector<MachineId> machines, Method method, const std::string& body,
                        const Answered& answered, const Task& failed) {
  if (machines.empty()) return failed();
  std::swap(machines.back(), machines[client_.random().Below(machines.size())]);
  const MachineId at = machines.back();
  machines.pop_back();
  Call(at, method, body, [=, self = shared_from_this()](const RpcResponse& response) {
    if (response.code != Errc::kOk) return self->CallAny(machines, method, body, answered, failed);
    self->answered_by_ = at;
    answered(response.body);
  });
}

// CallAny keeps this object alive for its callbacks.
void ShardCopy::Freeze(const Task& done) {
  const Answered opened = [this, done](const std::string& body) {
    frozen_ = *Decode<FrozenShard>(body);
    done();
  };
  const Answered open = [this, opened, done](const std::string& body) {
    leader_slot_ = Decode<BackupSlot>(body)->slot;
    BackupOpen request{leader_slot_};
    if (two_steps_) request.cut.push_back(kNewCut);
    CallAny(client_.cluster().Up(), Method::kBackupOpen, Encode(request), opened, done);
  };
  CallAny(client_.cluster().Up(), Method::kBackupSlot, {}, open, done);
}

void ShardCopy::Read(const Task& done) {
  if (frozen_.id == 0) return done();
  const Task close = [this, done] {
    Call(answered_by_, Method::kBackupClose, Encode(BackupClose{frozen_.id}),
         [done](const RpcResponse&) { done(); });
  };
  if (!two_steps_) return ReadFrom(0, close);
  BackupOpen request;
  request.cut.push_back(frozen_.id);
  const Answered opened = [this, close](const std::string& body) {
    frozen_ = *Decode<FrozenShard>(body);
    ReadFrom(0, close);
  };
  CallAny({answered_by_}, Method::kBackupOpen, Encode(request), opened, close);
}

void ShardCopy::ReadFrom(std::size_t file, const Task& done) {
  complete_ = file == frozen_.files.size();
  if (complete_) return done();
  const std::string& name = frozen_.files[file].name;
  const Answered append = [this, file, done](const std::string& body) {
    std::string& bytes = files_[frozen_.files[file].name];
    bytes.append(body, kChunkHashBytes);
    const bool whole = body.size() == kChunkHashBytes || bytes.size() >= frozen_.files[file].bytes;
    ReadFrom(whole ? file + 1 : file, done);
  };
  CallAny({answered_by_}, Method::kBackupRead,
          Encode(BackupRead{frozen_.id, name, files_[name].size()}), append, done);
}

std::unique_ptr<store::RowView> ShardCopy::Rows() const {
  if (!complete_) return nullptr;
  store::MemFiles files = files_;
  const auto undo = files.extract(std::string(store::kUndoFile));
  const auto applied = files.extract(std::string(kAppliedFile));
  const Result<store::MemRows> unpacked = store::UnpackRows(files);
  if (!unpacked) return nullptr;
  store::RowBatch batch;
  for (const auto& [key, value] : *unpacked) batch.push_back({key, *value});
  const store::RowLayers checkpoint{{std::make_shared<store::RowTable>(store::ChangesOf(batch))}};
  if (applied.empty() || !HoldsStateIn(applied.mapped(), store::LayeredView(checkpoint, nullptr))) {
    client_.world().Fail("a backup of shard " + ToString(shard_.id) + " differs from its source");
    return nullptr;
  }
  auto rows = store::Undo(std::make_unique<store::LayeredView>(checkpoint, nullptr),
                          undo.empty() ? "" : undo.mapped());
  const auto facts = rows ? store::ReadFacts(**rows) : rows.error();
  if (facts && *facts && (*facts)->applied >= leader_slot_) return *std::move(rows);
  client_.world().Fail("a backup of shard " + ToString(shard_.id) + " lacks slots of its leader");
  return nullptr;
}

}  // namespace decree::sim
