#include "tests/sim/checkers/damaged_move.h"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <map>
#include <set>
#include <utility>

#include "kv/base/frame.h"
#include "server/node/common/node_rpc.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/env/cluster.h"
#include "tests/sim/workload/damage_readers.h"

namespace decree::sim {
namespace {

constexpr ShardId kDamagedShard{0};
constexpr std::string_view kDamagedValue = "a value that some replicas get wrong";
constexpr std::size_t kChunkChecksumBytes = 8;

ClusterOptions DamagedMoveOptions() {
  ClusterOptions options;
  options.shards = 1;
  options.storage = Storage::kFiles;
  options.flush_bytes = 4'000;  // the log is trimmed, so the target needs a snapshot
  options.kept_log_bytes = 500;
  options.inline_snapshot_bytes = 0;
  options.snapshots_from_followers = false;
  return options;
}

class DamagedMove {
 public:
  DamagedMove(std::uint64_t seed, MoveDamage damage)
      : damage_(damage), world_(seed), cluster_(world_, DamagedMoveOptions()) {}

  std::string Check(rebalance::MoveVerify verify) {
    if (!Form(verify)) return "the cluster does not form";
    cluster_.network().on_send = [this](MachineId to, Frame& frame) { OnSend(to, frame); };
    if (damage_ == MoveDamage::kDivergedSender) cluster_.Put(leader_, "k", Value());
    if (damage_ == MoveDamage::kWrongSlot) KeepWriting();
    if (!StartMove()) return "the move does not start";
    const bool diverges = damage_ >= MoveDamage::kWrongSlot;
    const std::string problem = diverges ? ExpectRollback() : ExpectWholeCopy();
    cluster_.network().on_send = nullptr;
    return damaged_ == 0 ? "nothing was damaged" : problem;
  }

 private:
  static std::string Value() { return std::string(kDamagedValue); }

  bool Form(rebalance::MoveVerify verify) {
    for (int i = 0; i < 4; ++i) {
      cluster_.Add();
      if (!cluster_.WaitReady(10 * kSeconds)) return false;
    }
    const boost::json::object settings{{"rebalance", "off"},
                                       {"move_verify", rebalance::MoveVerifyName(verify)}};
    const auto set = cluster_.Admin(1, "PATCH", "/v1/admin/settings", serialize(settings));
    std::string problem;
    if (!set || set->status != 200 || !cluster_.WaitSettled(60 * kSeconds, &problem)) return false;
    for (int i = 0; i < 12; ++i) cluster_.Put(1, "k" + std::to_string(i), std::string(1'000, 'v'));
    world_.RunFor(1 * kSeconds);
    leader_ = cluster_.LeaderOf(kDamagedShard).value_or(0);
    const auto status = leader_ == 0 ? std::nullopt : cluster_.Status(leader_, kDamagedShard);
    if (!status) return false;
    std::set<MachineId> free{1, 2, 3, 4};
    for (const consensus::Member& voter : status->config.voters) free.erase(voter.node.value);
    target_ = *free.begin();
    return free.size() == 1;
  }

  void KeepWriting() {
    cluster_.Start(leader_, {.kind = OperationKind::kPut, .key = "k", .value = Value()},
                   [](const OperationResult&) {});
    if (damaged_ < 20) world_.After(1 * kMillis, [this] { KeepWriting(); });
  }

  bool StartMove() {
    const boost::json::object move{{"shard", 0}, {"from", leader_}, {"to", target_}};
    const auto answer = cluster_.Admin(leader_, "POST", "/v1/admin/moves", serialize(move));
    if (answer) move_ = answer->location;
    return answer && answer->status == 202;
  }

  std::string Field(const char* name) {
    const auto answer = cluster_.Admin(leader_, "GET", move_);
    if (!answer || answer->status != 200) return "unknown";
    const boost::json::value move = boost::json::parse(answer->body);
    return move.at(name).is_string() ? move.at(name).as_string().c_str() : "";
  }

  std::string AwaitEnd() {
    std::string stage;
    for (int i = 0; i < 50 && stage != "done" && stage != "rolled_back"; ++i) {
      world_.RunFor(200 * kMillis);
      stage = Field("stage");
    }
    return stage;
  }

  std::string ExpectRollback() {
    const std::string stage = AwaitEnd();
    if (stage != "rolled_back") return "a move to a diverged replica reached the stage " + stage;
    const std::string error = Field("error");
    return error.starts_with("the digests differ") ? "" : "the move failed with: " + error;
  }

  std::string ExpectWholeCopy() {
    if (damage_ != MoveDamage::kBitInTransit) {
      world_.RunFor(1 * kSeconds);
      const std::string stage = Field("stage");
      if (stage != "snapshot") return "a move of a damaged snapshot reached the stage " + stage;
      cluster_.network().on_send = nullptr;
    }
    if (const std::string stage = AwaitEnd(); stage != "done") return "the move stays at " + stage;
    // The stages alone do not tell, because a repair replaces damaged rows a moment later.
    if (CountRepairs(cluster_, target_) > 0) return "the damaged files were installed";
    CheckDigests(cluster_, 10 * kSeconds);
    return world_.failures().empty() ? "" : world_.failures().front();
  }

  // ---- the damage, which is done after a node has sent a frame ----

  void OnSend(MachineId to, Frame& frame) {
    if (frame.kind == FrameKind::kEnvelopes) return DamageValues(to, frame.bytes);
    if (frame.kind == FrameKind::kRequest && frame.bulk && frame.from == target_) {
      requests_[frame.call] = Decode<RpcRequest>(frame.bytes).value();
    }
    const auto request = requests_.find(frame.call);
    if (frame.kind != FrameKind::kResponse || to != target_ || request == requests_.end()) return;
    RpcResponse response = Decode<RpcResponse>(frame.bytes).value();
    if (response.code != Errc::kOk) return;
    if (request->second.method == Method::kSnapshotOpen) DropTable(response.body);
    if (request->second.method == Method::kSnapshotRead) {
      DamageChunk(Decode<node::SnapshotRead>(request->second.body).value(), response.body);
    }
    frame.bytes = Encode(response);
  }

  // If both followers get another value, it is the leader that differs from the majority.
  void DamageValues(MachineId to, std::string& bytes) {
    const bool victim = (damage_ == MoveDamage::kWrongSlot && to == target_) ||
                        (damage_ == MoveDamage::kDivergedSender && to != leader_ && to != target_);
    if (!victim) return;
    for (auto at = bytes.find(kDamagedValue); at != std::string::npos;
         at = bytes.find(kDamagedValue, at)) {
      bytes[at] ^= 1;
      ++damaged_;
    }
  }

  void DropTable(std::string& body) {
    if (damage_ != MoveDamage::kMissingFile) return;
    node::SnapshotInfo info = Decode<node::SnapshotInfo>(body).value();
    const auto table = std::ranges::find_if(
        info.files, [](const store::SnapshotFile& file) { return file.name.ends_with(".sst"); });
    if (table == info.files.end()) return;
    info.files.erase(table);
    body = Encode(info);
    ++damaged_;
  }

  // Damage on the sender's disk is there before the chunk's checksum is computed, and stays.
  void DamageChunk(const node::SnapshotRead& read, std::string& body) {
    if (!read.file.ends_with(".sst") || read.offset != 0 || read.size == 0) return;
    const bool on_disk = damage_ == MoveDamage::kBitOnSendersDisk;
    const bool in_transit =
        damage_ == MoveDamage::kBitInTransit && sent_.emplace(read.id, read.file).second;
    if (!on_disk && !in_transit) return;
    body.at(kChunkChecksumBytes + 20) ^= 1;  // in the first data block, which opening does not read
    ++damaged_;
    if (in_transit) return;
    const std::uint64_t sum = Hash64(std::string_view(body).substr(kChunkChecksumBytes));
    for (std::size_t i = 0; i < kChunkChecksumBytes; ++i) body[i] = static_cast<char>(sum >> 8 * i);
  }

  const MoveDamage damage_;
  World world_;
  Cluster cluster_;
  MachineId leader_ = 0;
  MachineId target_ = 0;
  std::string move_;                                      // its location in the admin API
  std::map<std::uint64_t, RpcRequest> requests_;          // the target's, by call
  std::set<std::pair<std::uint64_t, std::string>> sent_;  // snapshot and file
  std::uint64_t damaged_ = 0;
};

}  // namespace

std::string CheckDamagedMove(std::uint64_t seed, MoveDamage damage, rebalance::MoveVerify verify) {
  constexpr std::array<const char*, kMoveDamages> kDamageNames = {
      "a flipped bit on the sender's disk", "a flipped bit in transit", "a missing file",
      "a wrongly applied slot", "a diverged sender"};
  const std::string problem = DamagedMove(seed, damage).Check(verify);
  if (problem.empty()) return {};
  return std::string("a damaged move with ") + kDamageNames.at(static_cast<std::size_t>(damage)) +
         ": " + problem;
}

}  // namespace decree::sim
