// Which planned moves may start now. A disk carries `moves_per_disk` moves in and as many out; a
// move counts by its size, since the limit protects foreground work: a shard of 64 MiB or more
// counts fully, a tiny one as a sixteenth (it costs round trips, hardly any bytes).
#include <algorithm>

#include "kv/base/mark.h"
#include "rebalance/planner/failed_moves.h"
#include "rebalance/planner/planner.h"

namespace decree::rebalance {
namespace {

constexpr std::uint64_t kWholeMove = 16;
constexpr std::uint64_t kBytesPerPart = std::uint64_t{4} << 20;
constexpr std::uint64_t kWholeMoveBytes = kWholeMove * kBytesPerPart;

std::uint64_t Parts(std::uint64_t bytes) {
  return std::clamp<std::uint64_t>(bytes / kBytesPerPart, 1, kWholeMove);
}

class Limits {
 public:
  explicit Limits(const ClusterView& view)
      : view_(view), limit_(view.state->settings().moves_per_disk * kWholeMove) {
    for (const MoveRecord* move : view.state->ActiveMoves()) {
      busy_.insert(move->shard);
      const bool brings_nothing =
          move->stage >= Stage::kPublish || move->paused || !move->target.replica;
      if (brings_nothing) continue;
      const bool asked = move->cause == MoveCause::kOperator && move->stage == Stage::kIntent;
      const bool repairs = view.state->WhyGone(move->source) && !move->fills();
      if (asked && !repairs && !move->cancelled) {
        asked_.push_back(move);
        continue;
      }
      const std::uint64_t parts = Parts(Bytes(move->shard));
      in_[move->target.disk] += parts;
      out_[SourceDisk(move->shard, move->source.disk)] += parts;
    }
  }

  // An operator's moves begin at once, but bring no rows before their disks have room; in their
  // order, as far as there is some. What keeps each of the others.
  std::map<MoveId, Turn> AdmitAsked() {
    std::map<MoveId, Turn> wait;
    for (const MoveRecord* move : asked_) {
      PlannedMove asked;
      asked.start.shard = move->shard;
      asked.start.to = move->target.node;
      asked.start.to_disk = move->target.disk;
      asked.from_disk = move->source.disk;
      asked.bytes = view_.loads.contains(move->shard) ? Bytes(move->shard) : kWholeMoveBytes;
      Turn& turn = wait[move->id];
      turn.waits = Admit(asked);
      if (!turn.waits) continue;
      turn.gives_way = LostVoter(*move);
      Reserve(asked);
    }
    asked_.clear();
    return wait;
  }

  bool IsBusy(ShardId shard) const { return busy_.contains(shard); }
  // Takes the move's share if it fits, else says why not. A disk that carries nothing takes any
  // move.
  std::optional<QueueWait> Admit(const PlannedMove& move) {
    if (!move.start.to) return {};  // no bytes
    const std::uint64_t parts = Parts(move.bytes);
    const Incarnation source = SourceDisk(move.start.shard, move.from_disk);
    std::uint64_t& in = in_[move.start.to_disk];
    std::uint64_t& out = out_[source];
    const std::uint64_t in_first = reserved_in_[move.start.to_disk];
    const std::uint64_t out_first = reserved_out_[source];
    if (in + in_first && in + in_first + parts > limit_) {
      return Full(move.start.to_disk, in, QueueWait::Cause::kMovesIn, parts, in_first);
    }
    if (out + out_first && out + out_first + parts > limit_) {
      return Full(source, out, QueueWait::Cause::kMovesOut, parts, out_first);
    }
    in += parts;
    out += parts;
    return {};
  }

 private:
  // Smaller moves must not take the room for a larger one whenever a little gets free.
  void Reserve(const PlannedMove& move) {
    reserved_in_[move.start.to_disk] += Parts(move.bytes);
    reserved_out_[SourceDisk(move.start.shard, move.from_disk)] += Parts(move.bytes);
  }
  // A voter that is to be replaced now, by another move than this one.
  std::optional<Gone> LostVoter(const MoveRecord& move) const {
    for (const ReplicaPlace& place : view_.state->Shard(move.shard)->entry.replicas) {
      if (!place.voter || place.replica == move.source.replica || !IsDue(place)) continue;
      if (auto why = view_.state->WhyGone(place)) return why;
    }
    return {};
  }
  bool IsDue(const ReplicaPlace& place) const {
    const NodeRecord* node = view_.state->Node(place.node);
    if (!node || !node->dead()) return !view_.awaited_disks.contains(place.disk);
    const auto dead = view_.dead_for_good.find(place.node);
    return dead != view_.dead_for_good.end() && dead->second;
  }
  std::uint64_t Bytes(ShardId shard) const {
    const auto load = view_.loads.find(shard);
    return load == view_.loads.end() ? 0 : load->second.bytes;
  }
  // A fill-up's rows come from the leader, or from the first voter while none is known.
  Incarnation SourceDisk(ShardId id, Incarnation from) const {
    if (from) return from;
    const ShardRecord* shard = view_.state->Shard(id);
    const auto load = view_.loads.find(id);
    for (const ReplicaPlace& place : shard->entry.replicas) {
      if (load != view_.loads.end() && place.node == load->second.leader) return place.disk;
    }
    return shard->entry.replicas.front().disk;
  }
  QueueWait Full(Incarnation disk, std::uint64_t now, QueueWait::Cause cause, std::uint64_t parts,
                 std::uint64_t first) {
    const auto moves = [](std::uint64_t sixteenths) {
      return static_cast<double>(sixteenths) / static_cast<double>(kWholeMove);
    };
    QueueWait wait{cause, {}, 0, moves(now), moves(limit_), moves(parts), first > 0};
    for (const auto& [id, node] : view_.state->nodes()) {
      const auto found = std::ranges::find(node.disks, disk, &DiskRecord::incarnation);
      if (found == node.disks.end()) continue;
      wait.node = id;
      wait.disk = static_cast<std::size_t>(found - node.disks.begin());
      break;
    }
    return wait;
  }

  const ClusterView& view_;
  std::uint64_t limit_;
  std::map<Incarnation, std::uint64_t> in_, out_, reserved_in_, reserved_out_;
  std::set<ShardId> busy_;
  std::vector<const MoveRecord*> asked_;  // by an operator, and their turn has not come yet
};

bool Allowed(const Settings& settings, MoveCause cause) {
  switch (cause) {
    case MoveCause::kFill:
    case MoveCause::kRepair:
      return settings.repair;
    case MoveCause::kDrain:
      return settings.drain;
    case MoveCause::kBalance:
      return settings.rebalance;
    default:
      return true;
  }
}

PlannedMove FromApproved(const ClusterView& view, const StartMove& start) {
  PlannedMove move;
  move.start = start;
  if (const auto load = view.loads.find(start.shard); load != view.loads.end()) {
    move.bytes = load->second.bytes;
  }
  const ShardRecord* shard = view.state->Shard(start.shard);
  if (!shard) return move;
  for (const ReplicaPlace& place : shard->entry.replicas) {
    if (place.replica != start.source) continue;
    move.from = place.node;
    move.from_disk = place.disk;
  }
  return move;
}

// Sorts moves, the most urgent first, into those that start and those that wait.
class Starter {
 public:
  explicit Starter(const ClusterView& view)
      : view_(view), failed_(FailedMovesOf(*view.state)), limits_(view) {}

  void Offer(const PlannedMove& move) {
    if (view_.state->moves_paused()) return Block(move, "switched_off", kMovesArePaused);
    if (IsBehind(move)) return;
    if (limits_.IsBusy(move.start.shard)) {
      return Block(move, "in_flight", "another move of its shard is in flight");
    }
    if (const std::string rest = Rest(move); !rest.empty()) {
      SOMETIMES(placement_rests_after_failed_moves);
      return Block(move, "resting", rest);
    }
    if (move.fills_new_disk) out_.for_new_disks.insert(move.start.shard);
    if (const auto full = limits_.Admit(move)) {
      waits_for_room_ = true;
      return Block(move, "in_flight_limit", Describe(*full));
    }
    first_[move.start.shard] = {move.start.cause, ""};
    out_.start.push_back(move);
  }
  // The moves of a shard go in their order: behind one that may not start, none does.
  void Block(const PlannedMove& move, const std::string& rule, const std::string& reason) {
    if (IsBehind(move)) return;
    first_[move.start.shard] = {move.start.cause, reason};
    Wait(move, rule, reason);
  }
  void Wait(const PlannedMove& move, std::string rule, std::string reason) {
    out_.waiting.push_back({move, std::move(rule), std::move(reason)});
  }
  void LetAskedGoFirst() { limits_.AdmitAsked(); }
  // Something starts, or will as soon as a disk has room for it. What cannot start for another
  // reason, perhaps for long, holds nothing else back.
  bool Busy() const { return waits_for_room_ || !out_.start.empty(); }
  Startable Take() { return std::move(out_); }

 private:
  struct First {
    MoveCause cause = MoveCause::kBalance;
    std::string waits_for;  // empty: it starts
  };
  bool IsBehind(const PlannedMove& move) {
    const auto first = first_.find(move.start.shard);
    if (first == first_.end()) return false;
    const auto& [cause, waits_for] = first->second;
    const bool repair = cause == MoveCause::kRepair || cause == MoveCause::kFill;
    const std::string what = repair ? "its shard's repair" : "an earlier move of its shard";
    Wait(move, repair ? "behind_repair" : "in_turn",
         what + " comes first" + (waits_for.empty() ? "" : ", and that waits: " + waits_for));
    return true;
  }
  std::string Rest(const PlannedMove& move) const {
    const auto failed = failed_.find(move.start.shard);
    if (failed == failed_.end() || view_.time_ms == 0) return {};
    const WallMs until = RestsUntil(failed->second, move.start.cause, move.bytes);
    return view_.time_ms < until ? Describe(failed->second, until, view_.time_ms) : "";
  }

  const ClusterView& view_;
  const std::map<ShardId, FailedMoves> failed_;
  Limits limits_;
  std::map<ShardId, First> first_;
  Startable out_;
  bool waits_for_room_ = false;
};

}  // namespace

Startable StartableNow(const ClusterView& view, const Plan& plan) {
  if (!view.state || !view.state->bootstrapped()) return {};
  const Settings& settings = view.state->settings();
  Starter starter(view);
  // Repair and drain go before what an operator approved, that before balance; and a balance that
  // was planned besides an approved plan knows nothing of it.
  for (const PlannedMove& move : plan.moves) {
    const MoveCause cause = move.start.cause;
    if (cause == MoveCause::kBalance) continue;
    if (Allowed(settings, cause)) {
      starter.Offer(move);
    } else {
      starter.Block(
          move, "switched_off",
          std::string(cause == MoveCause::kDrain ? "drain" : "repair") + " is switched off");
    }
  }
  const bool urgent = starter.Busy();
  if (urgent) SOMETIMES(plan_balance_waits_for_repair);
  starter.LetAskedGoFirst();
  for (const auto& [number, approved] : view.state->approved()) {
    starter.Offer(FromApproved(view, approved));
  }
  for (const PlannedMove& move : plan.moves) {
    if (move.start.cause != MoveCause::kBalance) continue;
    if (!settings.rebalance) {
      starter.Block(move, "switched_off", "rebalance is switched off");
    } else if (move.awaits_room) {
      starter.Block(move, "awaits_room", "other replicas must leave its target first");
    } else if (move.goal == Goal::kSpace) {  // writes would fail if it waited
      starter.Offer(move);
    } else if (urgent) {
      starter.Block(move, "urgent_first", "repairs, fill-ups and drains go before balance");
    } else if (!view.state->approved().empty()) {
      starter.Block(move, "approved_first", "an approved plan has not had all its turns");
    } else if (view.shrinking.contains(move.start.shard) && !move.fills_new_disk) {
      starter.Block(move, "split_first", "the shard moves once it has split and is compacted");
    } else {
      starter.Offer(move);
    }
  }
  Startable startable = starter.Take();
  startable.urgent =
      urgent || std::ranges::count(startable.start, Goal::kSpace, &PlannedMove::goal) > 0;
  return startable;
}

std::map<MoveId, Turn> WaitingTurns(const ClusterView& view) { return Limits(view).AdmitAsked(); }

double SecondsFor(std::uint64_t bytes, const Settings& settings) {
  const double passes = settings.move_verify == MoveVerify::kFull ? 2 : 1;
  return passes * static_cast<double>(bytes) / static_cast<double>(settings.move_rate_bytes_per_s);
}

Plan PlanToShow(const ClusterView& view, std::size_t most) {
  constexpr std::size_t kWhole = static_cast<std::size_t>(-1);
  Plan plan = MakePlan(view, kWhole);
  for (std::size_t i = most; i < plan.moves.size(); ++i) {
    ++plan.more;
    plan.more_bytes += plan.moves[i].bytes;
  }
  plan.moves.resize(plan.moves.size() - plan.more);
  for (WaitingMove& waiting : StartableNow(view, plan).waiting) {
    const PlannedMove& move = waiting.move;
    plan.rejected.push_back({move.start.shard, move.from, move.start.to, std::move(waiting.rule),
                             std::move(waiting.reason)});
  }
  if (!view.state || view.state->settings().rebalance) return plan;
  for (const PlannedTransfer& transfer : plan.transfers) {
    if (transfer.cause == TransferCause::kLeaves) continue;
    plan.rejected.push_back({transfer.shard, transfer.from, transfer.to, "switched_off",
                             "rebalance is switched off: no leader hands over for evenness"});
  }
  return plan;
}

}  // namespace decree::rebalance
