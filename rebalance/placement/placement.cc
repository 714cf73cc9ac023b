#include "rebalance/placement/placement.h"

#include <algorithm>
#include <array>

#include "kv/base/bug.h"
#include "rebalance/move/move_members.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

// "repair off, moves_per_disk 4"
std::string SettingsAsked(const ChangeSettings& change) {
  std::string asked;
  const auto say = [&asked](const char* name, const auto& value) {
    if (!value) return;
    if (!asked.empty()) asked += ", ";
    asked += std::string(name) + ' ';
    if constexpr (std::is_same_v<decltype(value), const std::optional<bool>&>) {
      asked += *value ? "on" : "off";
    } else {
      asked += std::to_string(*value);
    }
  };
  say("rebalance", change.rebalance);
  say("repair", change.repair);
  say("drain", change.drain);
  say("replicas", change.replicas);
  say("threshold_percent", change.threshold_percent);
  say("move_rate_bytes_per_s", change.move_rate_bytes_per_s);
  say("moves_per_disk", change.moves_per_disk);
  say("dead_node_delay_s", change.dead_node_delay_s);
  say("switch_wait_ms", change.switch_wait_ms);
  say("move_stall_s", change.move_stall_s);
  return asked;
}

void Describe(const Bootstrap& change, DecreeRecord& record) {
  record.kind = "bootstrap";
  record.reason = "a new cluster of " + std::to_string(change.shards) + " shards";
}
void Describe(const RegisterNode& change, DecreeRecord& record) {
  const std::string at = change.node.rpc.empty() ? change.node.name : change.node.rpc;
  record.kind = change.node.id ? "node_update" : "node_join";
  record.reason = change.node.id ? "node " + ToString(change.node.id) + " at " + at : at;
}
void Describe(const BootstrapAtLevel& change, DecreeRecord& record) {
  Describe(change.bootstrap, record);
}
void Describe(const Founding& change, DecreeRecord& record) {
  Describe(Bootstrap{change.cluster, std::max(change.shards, 1U), change.replicas, {}}, record);
}
void Describe(const BootstrapToRestore& change, DecreeRecord& record) {
  std::visit([&record](const auto& bootstrap) { Describe(bootstrap, record); }, change.bootstrap);
}
void Describe(const BeginRestore& change, DecreeRecord& record) {
  record.kind = "restore_begin";
  record.reason = change.backup;
}
void Describe(const EndRestore& change, DecreeRecord& record) {
  record.kind = "restore_end";
  record.reason = change.complete ? "restored as generation " + std::to_string(change.generation)
                                  : "the store serves what it holds";
}
void Describe(const SetBackupSchedule& change, DecreeRecord& record) {
  record.kind = change.location.empty() ? "backups_off" : "backups_on";
  record.reason = change.location;
}
void Describe(const SetShutdown& change, DecreeRecord& record) {
  record.kind = change.phase == ShutdownPhase::kNone ? "shutdown_end" : "shutdown";
  record.reason = change.phase == ShutdownPhase::kNone    ? "every group has a quorum again"
                  : change.phase == ShutdownPhase::kSaved ? "a backup holds every write"
                                                          : "a stopping node ends a quorum";
}
void Describe(const JoinAtLevel& change, DecreeRecord& record) { Describe(change.join, record); }
void Describe(const RaiseFormatLevel& change, DecreeRecord& record) {
  record.kind = "format_level";
  record.reason = "level " + std::to_string(change.level);
}
void Describe(const SetNodeState& change, DecreeRecord& record) {
  constexpr std::array<const char*, 5> kKinds = {"node_up", "node_dead", "node_drain",
                                                 "node_drained", "node_remove"};
  record.kind = kKinds[static_cast<std::size_t>(change.state)];
  record.reason = "node " + ToString(change.node);
  if (!change.reason.empty()) record.reason += ": " + change.reason;
}
void Describe(const StartMove& change, DecreeRecord& record) {
  record.kind = "move_intent";
  record.shard = change.shard;
  record.reason = change.reason;
}
void Describe(const StartSplit& change, DecreeRecord& record) {
  record.kind = "move_intent";
  record.shard = change.shard;
  record.reason = change.reason;
}

void Describe(const AdvanceMove& change, DecreeRecord& record) {
  record.kind = "move_" + std::string(StageName(change.stage));
  record.move = change.move;
  record.reason = change.note;
}
void Describe(const CancelMove& change, DecreeRecord& record) {
  record.kind = "move_cancel";
  record.move = change.move;
  record.reason = change.reason;
}
void Describe(const ChangeSettings& change, DecreeRecord& record) {
  record.kind = "settings";
  record.reason = SettingsAsked(change);
}
void Describe(const ChangeLevel3Settings& change, DecreeRecord& record) {
  Describe(change.others, record);
  const auto add = [&](const std::string& text) {
    record.reason += (record.reason.empty() ? "" : ", ") + text;
  };
  if (change.move_verify) add("move_verify " + std::string(MoveVerifyName(*change.move_verify)));
  const ChangeSplitSettings& split = *change.split;
  if (split.automatic) add(*split.automatic ? "split on" : "split off");
  if (split.bytes) add("split_bytes " + std::to_string(*split.bytes));
  if (split.ops_per_s) add("split_ops_per_s " + std::to_string(*split.ops_per_s));
  if (!change.leader_zones) return;
  add(change.leader_zones->empty() ? "leader_zones cleared" : "leader_zones");
  for (const std::string& zone : *change.leader_zones) record.reason += " " + zone;
}
void Describe(const ChangeLevel5Settings& change, DecreeRecord& record) {
  Describe(change.others, record);
  const auto add = [&](const std::string& text) {
    record.reason += (record.reason.empty() ? "" : ", ") + text;
  };
  if (const auto mark = change.disk_high_percent) add("disk_high_percent " + std::to_string(*mark));
  if (const auto on = change.follower_reads) add(*on ? "follower_reads on" : "follower_reads off");
}
void Describe(const SetDiskUse& change, DecreeRecord& record) {
  constexpr std::array<const char*, 3> kKinds = {"disk_undrain", "disk_drain", "disk_remove"};
  record.kind = kKinds[static_cast<std::size_t>(change.use)];
  record.reason = "disk " + std::to_string(change.disk) + " of node " + ToString(change.node);
}
void Describe(const SetEphemeral& change, DecreeRecord& record) {
  record.kind = "node_ephemeral";
  record.reason =
      "node " + ToString(change.node) + (change.ephemeral ? " is ephemeral" : " is permanent");
}
void Describe(const Maintain& change, DecreeRecord& record) {
  record.kind = "node_maintain";
  record.reason = "node " + ToString(change.node) + " for " + std::to_string(change.for_ms) + " ms";
  if (!change.reason.empty()) record.reason += ": " + change.reason;
}
void Describe(const ApprovePlan& change, DecreeRecord& record) {
  record.kind = "plan_execute";
  record.reason = "plan " + std::to_string(change.plan) + " of " +
                  std::to_string(change.moves.size()) + " moves";
  if (change.transfers > 0) {
    record.reason += " and " + std::to_string(change.transfers) + " transfers of leaders";
  }
}
void Describe(const RememberAnswer& /*change*/, DecreeRecord& /*record*/) {}  // never recorded
void Describe(const SetSplitWaits& /*change*/, DecreeRecord& /*record*/) {}   // likewise
void Describe(const MonitorHistory& /*change*/, DecreeRecord& /*record*/) {}  // likewise
void Describe(const NoteTransfer& change, DecreeRecord& record) {
  record.kind = "leader_transfer";
  record.shard = change.shard;
  record.reason =
      "node " + ToString(change.from) + " to node " + ToString(change.to) + ": " + change.reason;
}
void Describe(const FollowLog& change, DecreeRecord& record) {
  record.kind = change.members.epoch ? "shard_recovered" : "shard_lost";
  record.shard = change.shard;
  if (!change.members.epoch) {
    record.reason = "a survivor knows of the split that created it, but none of its voters leads";
    return;
  }
  for (const ReplicaPlace& place : change.members.replicas) {
    record.reason += (record.reason.empty() ? "node " : ", node ") + ToString(place.node);
  }
  record.reason += change.members.replicas.size() == 1
                       ? " goes on alone: its majority was given up as lost, writes may be missing"
                       : " hold it, as its log says; the map was an old one";
}
void Describe(const NoteComparison& change, DecreeRecord& record) {
  record.kind = change.difference.empty() ? "replicas_equal" : "replicas_differ";
  record.shard = change.shard;
  record.reason = change.difference;
}
// Who may do what now; never the hash.
void Describe(const SetToken& change, DecreeRecord& record) {
  const Access& access = change.token.access;
  record.kind = "token_set";
  record.reason = change.token.name + " has the role " + std::string(RoleName(access.role));
  if (!access.prefix.empty()) record.reason += ", for keys that begin with '" + access.prefix + "'";
}
void Describe(const DropToken& change, DecreeRecord& record) {
  record.kind = "token_drop";
  record.reason = change.name;
}
void Describe(const PauseAllMoves& change, DecreeRecord& record) {
  record.kind = change.paused ? "moves_pause" : "moves_resume";
  record.reason = "asked for by an operator";
}
void Describe(const PauseMove& change, DecreeRecord& record) {
  record.kind = change.paused ? "move_pause" : "move_resume";
  record.move = change.move;
  record.reason = change.reason;
}

Settings Merged(Settings settings, const ChangeSettings& change) {
  const auto take = [](auto& field, const auto& patch) { field = patch.value_or(field); };
  take(settings.rebalance, change.rebalance);
  take(settings.repair, change.repair);
  take(settings.drain, change.drain);
  take(settings.replicas, change.replicas);
  take(settings.threshold_percent, change.threshold_percent);
  take(settings.move_rate_bytes_per_s, change.move_rate_bytes_per_s);
  take(settings.moves_per_disk, change.moves_per_disk);
  take(settings.dead_node_delay_s, change.dead_node_delay_s);
  take(settings.switch_wait_ms, change.switch_wait_ms);
  take(settings.move_stall_s, change.move_stall_s);
  return settings;
}

// "node 1 to node 3"; disks are told where one node has both.
std::string WayOf(const MoveRecord& move) {
  const auto name = [](const ReplicaPlace& place) { return "node " + ToString(place.node); };
  if (move.splits()) return "split off shard " + ToString(move.split->child());
  if (move.sheds()) return "off " + name(move.source);
  if (move.fills()) return "to " + name(move.target);
  const bool same_node = move.source.node == move.target.node;
  if (same_node && move.source.disk == move.target.disk) return "in place on " + name(move.source);
  if (same_node) return "between disks of " + name(move.source);
  return name(move.source) + " to " + name(move.target);
}

std::string Outcome(const CommandResult& result) {
  if (result.code != Errc::kOk) return Error(result.code, result.detail).ToString();
  return result.detail.empty() ? "ok" : "ok: " + result.detail;
}

}  // namespace

std::string_view StageName(Stage stage) {
  constexpr std::array<std::string_view, 11> kNames = {
      "intent",   "add_learner", "snapshot", "catch_up", "verify",     "seal",
      "activate", "publish",     "clean_up", "done",     "rolled_back"};
  return kNames[static_cast<std::size_t>(stage)];
}

std::string_view MoveVerifyName(MoveVerify verify) {
  return verify == MoveVerify::kFull ? "full" : "checksums";
}

// The placement group keeps no apply hash. Replicas that are known to differ may do so in a way
// that the hash cannot show, and a move must not spread that.
MoveVerify PlacementState::VerificationOf(ShardId shard) const {
  const bool full = shard == kPlacementShard || differences_.contains(shard);
  return full ? MoveVerify::kFull : settings_.move_verify;
}

// The group tolerates as many failures as a shard.
std::uint32_t PlacementState::PlacementCopies() const {
  const bool grows = rules().grows_with_replicas || DECREE_BUG(OLD_PLACEMENT_GROWS);
  if (!grows || DECREE_BUG(PLACEMENT_STAYS_AT_THREE)) return kPlacementCopies;
  return std::max(kPlacementCopies, static_cast<std::uint32_t>(VotesOf(settings_.replicas)));
}

// A dead node may come back, and counts until somebody drains it.
std::uint32_t PlacementState::WantedCopies(ShardId shard, const std::set<NodeId>& leaving) const {
  // The replicas of an ephemeral node go with it, whether or not another node can take them. Fewer
  // voters are then better than as many of which one is gone for good.
  const bool shrinks = std::ranges::any_of(nodes_, [&](const auto& item) {
    return item.second.ephemeral && (item.second.drains() || leaving.contains(item.first));
  });
  if (shard != kPlacementShard && !shrinks) return settings_.replicas;
  const auto stay = std::count_if(nodes_.begin(), nodes_.end(), [&](const auto& item) {
    const NodeState state = item.second.state;
    const bool may_return = state == NodeState::kDead && !(shrinks && item.second.ephemeral);
    return !leaving.contains(item.first) && (state == NodeState::kUp || may_return);
  });
  const std::uint32_t most = shard == kPlacementShard ? PlacementCopies() : settings_.replicas;
  return static_cast<std::uint32_t>(std::clamp<std::ptrdiff_t>(stay, 1, most));
}

CommandResult PlacementState::Apply(Slot slot, WallMs time_ms, const PlacementCommand& command) {
  if (const auto* answer = std::get_if<RememberAnswer>(&command.change)) {
    return On(*answer, {slot, time_ms});
  }
  if (const auto* waits = std::get_if<SetSplitWaits>(&command.change)) {
    return On(*waits, {slot, time_ms});
  }
  if (const auto* history = std::get_if<MonitorHistory>(&command.change)) {
    return On(*history, {slot, time_ms});
  }
  // The decree log does not get a line for each backup.
  const auto* schedule = std::get_if<SetBackupSchedule>(&command.change);
  if (schedule && schedule->location == backup_schedule_.location) {
    return On(*schedule, {slot, time_ms});
  }
  // Nor for each node that joins a shutdown.
  const bool shuts_down = store_.status.shutdown != ShutdownPhase::kNone;
  const auto* shutdown = std::get_if<SetShutdown>(&command.change);
  if (shutdown && shuts_down && shutdown->phase == ShutdownPhase::kReadOnly) {
    return On(*shutdown, {slot, time_ms});
  }
  DecreeRecord record;
  record.slot = slot.value;
  record.time_ms = time_ms;
  record.proposer = command.proposer;
  const Moment now{slot, time_ms};
  const std::string saved_settings = shuts_down ? SaveSettings(/*with_tokens=*/true) : "";
  CommandResult result = std::visit(
      [&](const auto& change) {
        Describe(change, record);
        using Change = std::decay_t<decltype(change)>;
        const bool first =
            std::is_same_v<Change, Bootstrap> || std::is_same_v<Change, BootstrapAtLevel> ||
            std::is_same_v<Change, Founding> || std::is_same_v<Change, BootstrapToRestore>;
        if (!first && !bootstrapped()) return Refuse(Errc::kUnavailable, "there is no cluster yet");
        return On(change, now);
      },
      command.change);
  // Operators may need these changes during a shutdown, but its last backup lacks them.
  if (shuts_down && SaveSettings(/*with_tokens=*/true) != saved_settings) RestartShutdown(now);
  // F2: an older node may have joined just before. It ignores this command, and its rows must
  // remain equal to ours.
  if (std::holds_alternative<RaiseFormatLevel>(command.change) && result.code != Errc::kOk) {
    return result;
  }
  if (std::holds_alternative<StartMove>(command.change) ||
      std::holds_alternative<StartSplit>(command.change)) {
    record.move = MoveId{result.version};
    if (const MoveRecord* move = Move(record.move))
      record.reason = WayOf(*move) + ": " + record.reason;
  }
  record.outcome = Outcome(result);
  if (const MoveRecord* move = Move(record.move)) {
    record.shard = move->shard;
    const bool news = IsFinal(move->stage) && record.outcome == "ok";
    if (news) record.reason += (record.reason.empty() ? "" : "; ") + Account(*move);
  }
  Record(std::move(record));
  return result;
}

CommandResult PlacementState::On(const ChangeSettings& change, const Moment&) {
  const Settings wanted = Merged(settings_, change);
  if (wanted.replicas < 1 || wanted.replicas > 5) {
    return Refuse(Errc::kInvalidArgument, "replicas must be 1 to 5");
  }
  if (wanted.threshold_percent < 1 || wanted.threshold_percent > 100) {
    return Refuse(Errc::kInvalidArgument, "threshold_percent must be 1 to 100");
  }
  if (wanted.moves_per_disk < 1 || wanted.moves_per_disk > 64) {
    return Refuse(Errc::kInvalidArgument, "moves_per_disk must be 1 to 64");
  }
  if (settings_ == wanted) return Accept();
  settings_ = wanted;
  TouchHead();
  return Accept();
}

CommandResult PlacementState::On(const ChangeLevel3Settings& change, const Moment& now) {
  CommandResult result = On(change.others, now);
  if (result.code != Errc::kOk) return result;
  if (change.move_verify) SetMoveVerify(*change.move_verify);
  if (change.leader_zones) SetLeaderZones(*change.leader_zones);
  const SplitSettings& split = settings_.split;
  SetSplitSettings({change.split->automatic.value_or(split.automatic),
                    change.split->bytes.value_or(split.bytes),
                    change.split->ops_per_s.value_or(split.ops_per_s)});
  return result;
}

CommandResult PlacementState::On(const ChangeLevel5Settings& change, const Moment& now) {
  const bool resets = change.disk_high_percent == 0U &&
                      (rules().resets_disk_high_mark || DECREE_BUG(OLD_HIGH_MARK_RESET));
  const std::uint32_t mark = resets
                                 ? Settings().disk_high_percent
                                 : change.disk_high_percent.value_or(settings_.disk_high_percent);
  if (mark < kMinDiskHighPercent || mark > 100) {
    return Refuse(Errc::kInvalidArgument, "disk_high_percent must be from 10 to 100");
  }
  CommandResult result = On(change.others, now);
  if (result.code != Errc::kOk) return result;
  if (change.disk_high_percent || !rules().keeps_unnamed_high_mark) {
    settings_.disk_high_percent = mark;
    settings_.disk_high_percent_is_set = !resets;
    TouchDiskHighMark();
  }
  if (change.follower_reads) SetFollowerReads(*change.follower_reads);
  return result;
}

CommandResult PlacementState::On(const NoteTransfer& change, const Moment&) {
  return Shard(change.shard) ? Accept() : Refuse(Errc::kImpossible, "no such shard");
}

CommandResult PlacementState::On(const NoteComparison& change, const Moment&) {
  if (!Shard(change.shard)) return Refuse(Errc::kImpossible, "no such shard");
  if (change.difference.empty()) {
    differences_.erase(change.shard);
  } else {
    differences_[change.shard] = change.difference;
  }
  TouchDifference(change.shard);
  return Accept();
}

const RememberAnswer* PlacementState::Answer(const std::string& name, WallMs now) const {
  const auto answer = answers_.find(name);
  const bool fresh = answer != answers_.end() && now < answer->second.time_ms + kAnswerLifeMs;
  return fresh ? &answer->second : nullptr;
}

// The oldest go first; those of the same moment by their names.
CommandResult PlacementState::On(const RememberAnswer& change, const Moment& now) {
  if (!bootstrapped()) return Refuse(Errc::kUnavailable, "there is no cluster yet");
  RememberAnswer& answer = answers_[change.name];
  answer = change;
  answer.time_ms = now.time_ms;
  changed_.insert("pi" + change.name);
  const auto older = [](const auto& a, const auto& b) {
    return a.second.time_ms < b.second.time_ms;
  };
  while (true) {
    const auto oldest = std::min_element(answers_.begin(), answers_.end(), older);
    const bool over = oldest->second.time_ms + kAnswerLifeMs <= now.time_ms;
    if (!over && answers_.size() <= kKeptAnswers) return Accept();
    changed_.insert("pi" + oldest->first);
    answers_.erase(oldest);
  }
}

// The audit log: in order, bounded, one record a command.
void PlacementState::Record(DecreeRecord record) {
  DecreeKey key{record.slot, 0};
  if (!decrees_.empty() && decrees_.rbegin()->first.first == record.slot) {
    key.second = decrees_.rbegin()->first.second + 1;
  }
  changed_.insert(RowKey(key));
  decrees_.emplace(key, std::move(record));
  while (decrees_.size() > kKeptDecrees) {
    changed_.insert(RowKey(decrees_.begin()->first));
    decrees_.erase(decrees_.begin());
  }
}

// ---- facts ----

const ShardRecord* PlacementState::Shard(ShardId id) const {
  return const_cast<PlacementState*>(this)->MutableShard(id);
}

ShardRecord* PlacementState::MutableShard(ShardId id) {
  if (id == kPlacementShard) return bootstrapped() ? &placement_ : nullptr;
  if (id.value < shards_.size() && shards_[id.value].id == id) return &shards_[id.value];
  const auto found = std::ranges::lower_bound(shards_, id, {}, &ShardRecord::id);
  return found != shards_.end() && found->id == id ? &*found : nullptr;
}

const MoveRecord* PlacementState::Move(MoveId id) const {
  const auto found = moves_.find(id);
  return found == moves_.end() ? nullptr : &found->second;
}

const NodeRecord* PlacementState::Node(NodeId id) const {
  const auto found = nodes_.find(id);
  return found == nodes_.end() ? nullptr : &found->second;
}

std::vector<const MoveRecord*> PlacementState::ActiveMoves() const {
  std::vector<const MoveRecord*> active;
  for (const MoveId id : active_) active.push_back(&moves_.at(id));
  return active;
}

bool PlacementState::Moving() const {
  return std::any_of(active_.begin(), active_.end(),
                     [this](MoveId id) { return !moves_.at(id).paused; });
}

ShardMap PlacementState::Map() const {
  ShardMap map;
  map.cluster = cluster_;
  map.version = version_;
  map.placement = placement_.entry;
  map.store = store_.status;
  for (const ShardRecord& shard : shards_) {
    if (shard.id.value < ranges_.roots()) {
      map.shards.push_back(shard.entry);
    } else {
      map.children.emplace(shard.id, shard.entry);
    }
  }
  for (const auto& [id, node] : nodes_) {
    if (node.state != NodeState::kRemoved) map.nodes.push_back({id, node.rpc, node.http});
  }
  return map;
}

}  // namespace decree::rebalance
