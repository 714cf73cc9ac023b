// Moves: one a shard at a time, made for an epoch, through the stages of docs/internals/moves.md.
#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

std::string NodeName(NodeId id) { return "node " + ToString(id); }
std::string ShardName(ShardId id) {
  return id == kPlacementShard ? "the placement group" : "shard " + ToString(id);
}

const ReplicaPlace* FindReplica(const ShardRecord& shard, ReplicaId id) {
  for (const ReplicaPlace& place : shard.entry.replicas) {
    if (place.replica == id) return &place;
  }
  return nullptr;
}

const ReplicaPlace* FindOnNode(const ShardRecord& shard, NodeId node) {
  for (const ReplicaPlace& place : shard.entry.replicas) {
    if (place.node == node) return &place;
  }
  return nullptr;
}

Error Impossible(std::string reason) { return Error(Errc::kImpossible, std::move(reason)); }

// With one digit after the point; whole numbers only, so that every replica writes the same.
std::string Tenths(std::uint64_t tenths) {
  return std::to_string(tenths / 10) + '.' + std::to_string(tenths % 10);
}

std::string MiBOf(std::uint64_t bytes) {
  constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;
  return Tenths((bytes * 10 + kMiB / 2) / kMiB) + " MiB";
}

}  // namespace

std::string Account(const MoveRecord& move) {
  const WallMs took = move.finished_ms - std::min(move.finished_ms, move.created_ms);
  std::string account = Tenths((took + 50) / 100) + " s";
  if (move.stage == Stage::kRolledBack) {
    account = "given up after " + account;
    return move.bytes_done == 0 ? account : account + " and " + MiBOf(move.bytes_done);
  }
  if (!move.sheds()) {
    account = MiBOf(move.bytes_total) + " in " + account;
  }
  if (move.switch_pause_ms) {
    account += ", writes waited " + std::to_string(*move.switch_pause_ms) + " ms";
  }
  return account;
}

bool IsLegalSuccessor(const MoveRecord& move, Stage next) {
  switch (next) {
    case Stage::kIntent:
      return false;
    case Stage::kAddLearner:
      return move.stage == Stage::kIntent && !move.sheds();
    case Stage::kSnapshot:
      return move.stage == Stage::kAddLearner;
    case Stage::kCatchUp:
      return move.stage == Stage::kSnapshot;
    case Stage::kVerify:
      return move.stage == Stage::kCatchUp;
    case Stage::kSeal:
      return move.stage == (move.sheds() ? Stage::kIntent : Stage::kVerify);
    case Stage::kActivate:
      return move.stage == Stage::kSeal;
    case Stage::kPublish:  // a fill-up that does not complete the set stays a learner: no Seal
      return move.stage == Stage::kActivate || (move.fills() && move.stage == Stage::kVerify);
    case Stage::kCleanUp:
      return move.source.replica && move.stage == Stage::kPublish;
    case Stage::kDone:
      return move.stage == (move.source.replica ? Stage::kCleanUp : Stage::kPublish);
    case Stage::kRolledBack:  // after the Seal there is only forward (Seal, step 13)
      return move.stage <= Stage::kSeal;
  }
  return false;
}

Result<Incarnation> PlacementState::ChooseDisk(const StartMove& change,
                                               const ReplicaPlace* source) const {
  const NodeRecord& node = nodes_.at(change.to);
  const bool same_node = source && source->node == change.to;
  // The disk of a stale replica works, and a small cluster has no other place for its successor.
  const bool in_place = (rules().repairs_in_place || DECREE_BUG(OLD_REPAIR_IN_PLACE)) &&
                        change.cause == MoveCause::kRepair && change.to_disk;
  for (const DiskRecord& disk : node.disks) {
    if (change.to_disk && disk.incarnation != change.to_disk) continue;
    if (same_node && disk.incarnation == source->disk && !in_place) {
      if (change.to_disk) return Impossible("the replica is on that disk already");
      continue;
    }
    // A stale replica must be replaced before it can be drained.
    const bool stays = same_node && disk.incarnation == source->disk;
    if (disk.takes_replicas() || (stays && disk.state == DiskState::kOk)) return disk.incarnation;
    if (change.to_disk && disk.use != DiskUse::kInUse) {
      return Impossible("that disk of " + NodeName(change.to) + " is drained or removed");
    }
    if (change.to_disk) return Impossible("that disk of " + NodeName(change.to) + " has failed");
  }
  if (change.to_disk) return Impossible(NodeName(change.to) + " has no such disk");
  return Impossible(NodeName(change.to) +
                    (same_node ? " has no other good disk" : " has no good disk"));
}

Status PlacementState::ChoosePlaces(const StartMove& change, const ShardRecord& shard,
                                    MoveRecord& move) const {
  if (change.source) {
    const ReplicaPlace* source = FindReplica(shard, change.source);
    if (!source) {
      return Impossible(ShardName(change.shard) + " has no replica " + ToString(change.source));
    }
    move.source = *source;
  }
  if (change.to) return ChooseTarget(change, shard, move);
  if (!change.source) return Impossible("a move without a source names a node");
  const std::uint32_t wanted = WantedCopies(change.shard);
  if (shard.entry.replicas.size() > wanted) return {};
  if (!move.source.voter && WhyGone(move.source)) return {};
  return Impossible(ShardName(change.shard) + " has no more than its " + std::to_string(wanted) +
                    " copies");
}

Status PlacementState::ChooseTarget(const StartMove& change, const ShardRecord& shard,
                                    MoveRecord& move) const {
  const ReplicaPlace* source = change.source ? FindReplica(shard, change.source) : nullptr;
  const NodeRecord* node = Node(change.to);
  if (!node) return Impossible("no " + NodeName(change.to));
  if (node->state == NodeState::kRemoved) return Impossible(NodeName(change.to) + " was removed");
  if (node->state != NodeState::kUp && !(source && source->node == change.to)) {
    return Impossible(NodeName(change.to) +
                      (node->state == NodeState::kDead ? " is dead" : " is being drained"));
  }
  const ReplicaPlace* held = FindOnNode(shard, change.to);
  if (held && !source && !held->voter) {  // a learner that waits for its vote: promote it
    SOMETIMES(placement_learner_promoted);
    move.target = *held;
    return {};
  }
  if (held && held != source) {
    return Impossible(NodeName(change.to) + " already holds a replica of " +
                      ShardName(change.shard));
  }
  if (!source && shard.entry.replicas.size() >= WantedCopies(change.shard)) {
    return Impossible(ShardName(change.shard) + " has all its copies");
  }
  const Result<Incarnation> disk = ChooseDisk(change, source);
  if (!disk) return disk.error();
  move.target = {NextReplicaOf(shard), change.to, *disk, true};
  return {};
}

CommandResult PlacementState::On(const ApprovePlan& change, const Moment&) {
  if (change.moves.size() > kMostApproved) {
    return Refuse(Errc::kInvalidArgument,
                  "a plan has at most " + std::to_string(kMostApproved) + " moves");
  }
  for (const StartMove& move : change.moves) {
    if (Shard(move.shard)) continue;
    return Refuse(Errc::kInvalidArgument, "no " + ShardName(move.shard));
  }
  for (const auto& [number, move] : approved_) TouchApproved(number);
  approved_.clear();
  for (const StartMove& move : change.moves) {
    TouchApproved(approved_.size());
    approved_.emplace(approved_.size(), move);
  }
  return Accept(change.plan);
}

bool PlacementState::ForgetApproved(const StartMove& change) {
  const auto forgotten = std::erase_if(approved_, [&](const auto& item) {
    if (item.second != change) return false;
    TouchApproved(item.first);
    return true;
  });
  return forgotten > 0;
}

// A plan may have several moves of one shard: the next one is meant for the epoch that its
// predecessor brings, and for no other.
void PlacementState::FollowEpoch(const MoveRecord& move, Epoch next) {
  if (!move.approved) return;
  for (auto& [number, later] : approved_) {
    if (later.shard != move.shard || later.epoch != move.epoch) continue;
    later.epoch = next;
    TouchApproved(number);
  }
}

CommandResult PlacementState::On(const StartMove& change, const Moment& now) {
  ShardRecord* shard = MutableShard(change.shard);
  if (!shard) return Refuse(Errc::kImpossible, "no " + ShardName(change.shard));
  if (shard->active_move && !DECREE_BUG(SECOND_MOVE_TAKEN)) {
    SOMETIMES(placement_second_move_refused);
    return Refuse(Errc::kConflict, "move " + ToString(shard->active_move) + " of " +
                                       ShardName(change.shard) + " is running");
  }
  if (moves_paused_ && !DECREE_BUG(MOVE_STARTS_WHILE_PAUSED)) {
    return Refuse(Errc::kConflict, kMovesArePaused);
  }
  const bool approved = ForgetApproved(change);  // started or refused: its turn is over
  if (shard->entry.epoch != change.epoch) {
    SOMETIMES(placement_move_for_an_old_epoch_refused);
    return Refuse(Errc::kConflict, ShardName(change.shard) + " is in epoch " +
                                       ToString(shard->entry.epoch) + ", not " +
                                       ToString(change.epoch));
  }
  return Start(change, *shard, approved, now);
}

CommandResult PlacementState::Start(const StartMove& change, ShardRecord& shard, bool approved,
                                    const Moment& now) {
  MoveRecord move;
  if (const Status chosen = ChoosePlaces(change, shard, move); !chosen) {
    return Refuse(chosen.error());
  }
  const NodeRecord* leaves = Node(move.source.node);
  const bool drains = IsDraining(move.source);
  if (change.cause == MoveCause::kDrain && leaves && !drains) {  // planned before it was ended
    return Refuse(Errc::kConflict, "node " + ToString(leaves->id) + " is not being drained");
  }
  move.epoch = change.epoch;
  move.cause = change.cause;
  move.reason = change.reason;
  move.approved = approved;
  if (!DECREE_BUG(REPLICA_ID_REUSED)) {
    shard.last_replica = std::max(shard.last_replica, move.target.replica);
  }
  return AddMove(std::move(move), shard, now);
}

CommandResult PlacementState::AddMove(MoveRecord move, ShardRecord& shard, const Moment& now) {
  if (!DECREE_BUG(MOVE_ID_REUSED) || !last_move_) last_move_ = last_move_.Next();
  move.id = last_move_;
  move.shard = shard.id;
  move.created_ms = now.time_ms;
  shard.active_move = move.id;
  active_.insert(move.id);
  moves_.emplace(move.id, std::move(move));
  TouchMove(last_move_);
  TouchShard(shard.id);
  TouchHead();
  ForgetOldMoves();
  return Accept(last_move_.value);
}

void PlacementState::ForgetOldMoves() {
  for (auto it = moves_.begin(); moves_.size() > kKeptMoves && it != moves_.end();) {
    if (!IsFinal(it->second.stage)) {
      ++it;
      continue;
    }
    TouchMove(it->first);
    it = moves_.erase(it);
  }
}

// The shard's log names members and nodes; which disk holds one is known from the moves.
ReplicaPlace PlacementState::PlaceOf(const ShardRecord& shard, const MoveRecord& move,
                                     const consensus::Member& member) const {
  if (const ReplicaPlace* known = FindReplica(shard, member.id)) return *known;
  if (move.target.replica == member.id) return move.target;
  for (const ReplicaPlace& twin : move.split->twins) {
    if (twin.replica == member.id) return twin;
  }
  for (const auto& [id, other] : moves_) {
    if (other.shard == move.shard && other.target.replica == member.id) return other.target;
  }
  return {member.id, member.node, Incarnation{}, true};
}

ShardEntry PlacementState::EntryOf(const MoveRecord& move, const consensus::Config& members) const {
  const ShardRecord& shard = *Shard(move.shard);
  ShardEntry entry;
  entry.epoch = members.epoch;
  for (const consensus::Member& voter : members.voters) {
    entry.replicas.push_back(PlaceOf(shard, move, voter));
    entry.replicas.back().voter = true;
  }
  for (const consensus::Member& learner : members.learners) {
    entry.replicas.push_back(PlaceOf(shard, move, learner));
    entry.replicas.back().voter = false;
  }
  return entry;
}

// The map follows the shard's own log, never the other way round.
Status PlacementState::Publish(const MoveRecord& move, const consensus::Config& members,
                               const Moment& now) {
  ShardRecord& shard = *MutableShard(move.shard);
  if (members.voters.empty() || members.epoch < shard.entry.epoch) {
    return Error(Errc::kConflict, "the members told are older than those published");
  }
  if (members.epoch > move.epoch.Next()) return {};  // no move did that: FollowLog will tell
  ShardEntry entry = EntryOf(move, members);
  FollowEpoch(move, entry.epoch);
  if (entry == shard.entry) return {};
  shard.entry = std::move(entry);
  TouchShard(move.shard);
  TouchMap(now);
  return {};
}

CommandResult PlacementState::On(const FollowLog& change, const Moment& now) {
  ShardRecord* shard = MutableShard(change.shard);
  if (IsNextChild(change.shard) && !IsSplitting(ParentOf(change.shard)) &&
      !change.members.replicas.empty()) {
    AddChild(change.shard, change.members, now);
    return Accept();
  }
  if (!shard) return Refuse(Errc::kImpossible, "no " + ShardName(change.shard));
  MoveRecord* move = shard->active_move ? &moves_.at(shard->active_move) : nullptr;
  if (move && change.members.epoch <= move->epoch.Next()) {
    return Refuse(Errc::kConflict, "move " + ToString(shard->active_move) + " is running");
  }
  if (change.members.replicas.empty() || change.members.epoch <= shard->entry.epoch) {
    return Refuse(Errc::kConflict, "the map knows better");
  }
  if (move) {
    move->stage = Stage::kRolledBack;
    move->paused = false;
    move->error = "the shard was recovered meanwhile";
    if (move->splits()) move->error += "; it has split if any survivor knew of the Split";
    EndMove(*move, now);
    TouchMove(move->id);
  }
  if (change.shard == kPlacementShard) {  // others may know of maps and moves that were lost
    constexpr std::uint64_t kLostMoves = 1'000'000;
    version_ = change.members.epoch.value * kSlotsOfAVersion;
    last_move_.value += kLostMoves;
  }
  shard->entry = change.members;
  for (const ReplicaPlace& place : change.members.replicas) {  // ids that the map never gave out
    shard->last_replica = std::max(shard->last_replica, place.replica);
  }
  TouchShard(change.shard);
  TouchMap(now);
  return Accept();
}

void PlacementState::EndMove(MoveRecord& move, const Moment& now) {
  move.finished_ms = now.time_ms;
  if (move.stage == Stage::kDone) move.bytes_done = move.bytes_total;
  MutableShard(move.shard)->active_move = {};
  active_.erase(move.id);
  TouchShard(move.shard);
}

CommandResult PlacementState::On(const AdvanceMove& change, const Moment& now) {
  const auto found = moves_.find(change.move);
  if (found == moves_.end()) return Refuse(Errc::kNotFound, "no move " + ToString(change.move));
  MoveRecord& move = found->second;
  if (move.stage == change.stage) {
    SOMETIMES(placement_stage_reached_twice);
    return Accept(change.move.value, "it was there already");
  }
  if (!IsLegalSuccessor(move, change.stage)) {
    return Refuse(Errc::kConflict,
                  "move " + ToString(change.move) + " is at " + std::string(StageName(move.stage)));
  }
  if (move.cancelled && change.stage != Stage::kRolledBack && move.stage < Stage::kSeal) {
    return Refuse(Errc::kConflict, "move " + ToString(change.move) + " was cancelled");
  }
  if (move.paused && move.stage < Stage::kSeal) {
    SOMETIMES(placement_paused_move_stays);
    return Refuse(Errc::kConflict, "move " + ToString(change.move) + " is paused");
  }
  const std::optional<consensus::Config>& child = *change.child;
  if (change.stage == Stage::kPublish && (!change.members || move.splits() != child.has_value())) {
    return Refuse(Errc::kInvalidArgument, "publishing needs the members");
  }
  if (change.members) {
    const Status published = Publish(move, *change.members, now);
    if (!published) return Refuse(published.error());
  }
  if (change.stage == Stage::kPublish && child) {
    AddChild(move.split->child(), EntryOf(move, *child), now);  // X8: both halves in one decree
  }
  if (change.stage == Stage::kRolledBack && move.error.empty()) move.error = change.note;
  const bool verified = change.stage == Stage::kSeal ||
                        (change.stage == Stage::kPublish && move.stage == Stage::kVerify);
  if (verified) move.digest = change.note;
  if (!change.alarm.empty()) move.alarm = change.alarm;
  if (change.bytes_total) move.bytes_total = change.bytes_total;
  if (change.bytes_done) move.bytes_done = change.bytes_done;
  if (change.switch_pause_ms) move.switch_pause_ms = change.switch_pause_ms;
  if (change.stage == Stage::kActivate && move.cancelled) {  // the shard's log decided for the move
    SOMETIMES(placement_cancel_overruled_by_the_log);
    move.cancelled = false;
    move.error.clear();
  }
  move.stage = change.stage;
  if (move.stage > Stage::kSeal) move.paused = false;  // its switch came first
  if (IsFinal(move.stage)) EndMove(move, now);
  TouchMove(move.id);
  return Accept(change.move.value);
}

CommandResult PlacementState::On(const CancelMove& change, const Moment&) {
  const auto found = moves_.find(change.move);
  if (found == moves_.end()) return Refuse(Errc::kNotFound, "no move " + ToString(change.move));
  MoveRecord& move = found->second;
  if (move.cancelled) return Accept(change.move.value, "it was cancelled already");
  if (IsFinal(move.stage)) {
    return Refuse(Errc::kConflict, "move " + ToString(change.move) + " has ended");
  }
  if (move.stage > Stage::kSeal) {
    return Refuse(Errc::kConflict, "the switch of move " + ToString(change.move) + " is decided");
  }
  move.keep_rows = change.keep_rows;
  Cancel(move, change.reason.empty() ? "cancelled" : change.reason);
  return Accept(change.move.value);
}

void PlacementState::Cancel(MoveRecord& move, const std::string& why) {
  if (move.cancelled) return;
  move.cancelled = true;
  move.paused = false;
  move.error = why;
  TouchMove(move.id);
}

CommandResult PlacementState::On(const PauseMove& change, const Moment&) {
  const auto found = moves_.find(change.move);
  if (found == moves_.end()) return Refuse(Errc::kNotFound, "no move " + ToString(change.move));
  MoveRecord& move = found->second;
  if (IsFinal(move.stage)) {
    return Refuse(Errc::kConflict, "move " + ToString(change.move) + " has ended");
  }
  if (move.paused == change.paused) {
    return Accept(change.move.value, change.paused ? "it was paused already" : "it was not paused");
  }
  if (move.stage > Stage::kSeal) {
    return Refuse(Errc::kConflict, "the switch of move " + ToString(change.move) + " is decided");
  }
  if (move.cancelled) {
    return Refuse(Errc::kConflict, "move " + ToString(change.move) + " was cancelled");
  }
  move.paused = change.paused;
  TouchMove(move.id);
  return Accept(change.move.value);
}

// A move that refuses the pause is past its cutover or cancelled, and ends by itself.
CommandResult PlacementState::On(const PauseAllMoves& change, const Moment& now) {
  moves_paused_ = change.paused;
  TouchMovesPaused();
  for (const MoveId id : active_) On(PauseMove{id, change.paused}, now);
  return Accept();
}

}  // namespace decree::rebalance
