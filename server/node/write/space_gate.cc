#include "server/node/write/space_gate.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "kv/api/implicit_session.h"
#include "kv/api/limits.h"
#include "kv/api/no_space.h"
#include "kv/api/payload.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"
#include "kv/state/spilled_sessions.h"

namespace decree::node {
namespace {

// Free space is read again after this time or this much data, whichever comes first.
constexpr Duration kSpaceSampleInterval = 100ms;
constexpr std::size_t kSpaceSampleBytes = std::size_t{256} << 10;

const std::vector<consensus::Decree>* CarriedDecrees(const consensus::Message& message) {
  if (const auto* accept = std::get_if<consensus::Accept>(&message)) return &accept->decrees;
  if (const auto* learned = std::get_if<consensus::Learned>(&message)) return &learned->decrees;
  return nullptr;
}

bool DecreeAddsData(const consensus::Decree& decree) {
  if (decree.kind != consensus::DecreeKind::kCommandBatch) return false;
  const DecodedPayload payload(decree.payload);
  return payload.batch() != nullptr && std::ranges::any_of(payload.batch()->commands, AddsData);
}

// Also true after a failed read, which applying the command then reports.
bool MayRememberAnswer(const ReplicaHost& host, const CommandView& command) {
  const auto may_exist = [&host](const std::string& key) {
    const store::StoredRow row = host.rows().Get(key);
    return !row || row->has_value();
  };
  if (command.once) return may_exist(store::OnceKey(*command.once));
  return may_exist(store::ResultKey(command.session.client, command.session.sequence)) ||
         may_exist(store::SpilledSessions::RowKey(command.session));
}

RpcResponse GateResponse(const ReplicaHost& host, NodeId node, Errc code, std::string detail) {
  RpcResponse response;
  response.code = code;
  response.detail = std::move(detail);
  response.served_by = node;
  response.epoch = host.replica().config().epoch;
  return response;
}

}  // namespace

bool AddsData(const CommandView& command) {
  const auto adds = [](const BatchOpView& op) {
    return TraitsOf(op.kind).effect != BatchOpTraits::Effect::kDeletes && Writes(op.kind);
  };
  return command.kind == CommandKind::kPut || std::ranges::any_of(command.ops, adds);
}

void SpaceGate::SetClusterSpace(ClusterSpace cluster) {
  cluster_ = std::move(cluster);
  given_up_.clear();
}

void SpaceGate::Write(ShardReplica& shard, PendingWrite&& write) {
  ReplicaHost& host = shard.host();
  const auto pass = [&] { shard.Write(std::move(write)); };
  const consensus::Role role = host.replica().role();
  // Without a leader, a follower may hold the write and then win the election.
  const bool redirects = role == consensus::Role::kFollower && host.replica().leader();
  if (redirects || !AddsData(*write.command)) return pass();
  const std::optional<Instant> settled_at =
      Sample(host.disk(), SizeBound(*write.command)).settled_at;
  const bool full_here = settled_at.has_value();
  if (!full_here && cluster_.shortage.full_disks.empty()) return pass();
  const OtherVoters others = CountOtherVoters(host);
  if (!full_here && (others.full == 0 || others.with_space + 1 >= others.majority)) return pass();
  if (role != consensus::Role::kLeader) return write.reply.Send(host.context().Refusal());

  const NodeId node = worker_.node();
  std::string detail = full_here ? "the disk of node " + ToString(node) + " is full"
                                 : "too few replicas of shard " + ToString(host.key().shard) +
                                       " have free disk space";
  if (full_here && Now() < *settled_at) {
    return write.reply.Send(GateResponse(host, node, Errc::kBusy, std::move(detail)));
  }
  // Until the placement leader names this disk as full, leadership would come straight back.
  if (full_here && others.with_space >= others.majority && IsKnownFull(host.disk().incarnation())) {
    SOMETIMES(leadership_given_up_on_a_full_disk);
    host.GiveUpLeadership();
    return write.reply.Send(GateResponse(host, node, Errc::kBusy, std::move(detail)));
  }
  // This node would never hear that space was freed, but another may. Only once, because the
  // placement group may be down for all. A quick retry may arrive before the transfer has ended.
  const bool gives_up =
      !full_here && cluster_.outdated && given_up_.insert(host.key().shard).second;
  if (gives_up) host.GiveUpLeadership();
  if (gives_up || (!full_here && host.replica().HandingOver())) {
    return write.reply.Send(GateResponse(host, node, Errc::kBusy, std::move(detail)));
  }
  Refuse(shard, std::move(write), std::move(detail));
}

// A write that repeats an idempotency key or the sequence number of an HTTP session only fetches
// its first answer, and a refusal would deny that it was applied. So that answer is looked up
// first, with the guarantee of a linearizable read.
void SpaceGate::Refuse(ShardReplica& shard, PendingWrite&& write, std::string detail) {
  SOMETIMES(write_refused_for_space);
  detail += "; reads and deletes still work, and writes resume when space is freed";
  RpcResponse refusal = AsNoSpaceRefusal(
      GateResponse(shard.host(), worker_.node(), Errc::kNoSpace, std::move(detail)));
  const bool repeatable = write.command->once || IsImplicit(write.command->session.opened);
  if (!repeatable || DECREE_BUG(FULL_DISK_REFUSES_REPEAT)) {
    return write.reply.Send(std::move(refusal));
  }
  shard.ReadSlot(
      [&shard, write = std::move(write), refusal = std::move(refusal)](RpcResponse read) mutable {
        if (read.code != Errc::kOk) return write.reply.Send(std::move(read));
        if (!MayRememberAnswer(shard.host(), *write.command))
          return write.reply.Send(std::move(refusal));
        shard.Write(std::move(write));
      });
}

bool SpaceGate::AdmitReplication(const ReplicaHost& host, const consensus::Message& message) {
  const std::vector<consensus::Decree>* decrees = CarriedDecrees(message);
  if (decrees == nullptr || host.key().shard == kPlacementShard) return true;
  std::size_t bytes = 0;
  for (const consensus::Decree& decree : *decrees) bytes += View(decree.payload).size();
  DiskState& disk = Sample(host.disk(), bytes);
  if (!DropsData(host, disk) || std::ranges::none_of(*decrees, DecreeAddsData)) return true;
  SOMETIMES(replication_dropped_for_space);
  if (std::holds_alternative<consensus::Learned>(message)) disk.page_dropped_at[host.key()] = Now();
  return false;
}

bool SpaceGate::MayAskForLog(const ReplicaHost& host) {
  constexpr Duration kAskAgainAfter = 10s;
  const DiskState& disk = Sample(host.disk(), 0);
  const auto dropped = disk.page_dropped_at.find(host.key());
  return dropped == disk.page_dropped_at.end() || Now() - dropped->second >= kAskAgainAfter ||
         !DropsData(host, disk);
}

// If the shard needs this vote, what was proposed before the leader knew has to be accepted, or no
// delete could follow it.
bool SpaceGate::DropsData(const ReplicaHost& host, const DiskState& disk) const {
  if (disk.pressure != store::SpacePressure::kCritical) return false;
  const OtherVoters others = CountOtherVoters(host);
  return others.with_space >= others.majority || Now() < *disk.settled_at;
}

SpaceGate::DiskState& SpaceGate::Sample(const store::Disk& disk, std::size_t bytes) {
  DiskState& state = disks_[&disk];
  const Instant now = Now();
  state.bytes_since_sample += bytes;
  if (now < state.sample_at && state.bytes_since_sample < kSpaceSampleBytes) return state;
  state.pressure = disk.space().pressure;
  state.sample_at = now + kSpaceSampleInterval;
  state.bytes_since_sample = 0;
  if (state.pressure < store::SpacePressure::kFull) {
    state.settled_at.reset();
    state.page_dropped_at.clear();
  } else if (!state.settled_at) {
    // One interval until every node has reported, and one until every node has had an answer.
    state.settled_at = now + 2 * worker_.config().report_every + kSpaceSampleInterval;
  }
  return state;
}

SpaceGate::OtherVoters SpaceGate::CountOtherVoters(const ReplicaHost& host) const {
  OtherVoters others;
  const auto map = worker_.router().map();
  const ShardEntry* shard = map ? map->Find(host.key().shard) : nullptr;
  if (shard == nullptr) return others;
  std::size_t voters = 0;
  for (const ReplicaPlace& place : shard->replicas) {
    if (!place.voter) continue;
    ++voters;
    if (place.disk == host.disk().incarnation() && place.node == worker_.node()) continue;
    if (IsOutOfService(host.key().shard, place)) continue;
    ++(IsKnownFull(place.disk) ? others.full : others.with_space);
  }
  others.majority = voters / 2 + 1;
  return others;
}

bool SpaceGate::IsOutOfService(ShardId shard, const ReplicaPlace& place) const {
  const SpaceShortage& shortage = cluster_.shortage;
  return std::ranges::contains(cluster_.silent_nodes, place.node) ||
         std::ranges::contains(shortage.unusable_disks, place.disk) ||
         std::ranges::binary_search(shortage.stale_replicas, ReplicaKey{shard, place.replica});
}

bool SpaceGate::IsKnownFull(Incarnation disk) const {
  return std::ranges::contains(cluster_.shortage.full_disks, disk);
}

Instant SpaceGate::Now() const { return worker_.executor().Now(); }

}  // namespace decree::node
