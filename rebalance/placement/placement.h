// The placement group's replicated state: nodes, disks, shards, moves, settings, tokens and the
// decree log.
// It changes only by commands chosen in the placement group's log; applying is deterministic.
// Reports, liveness and plans are not in it: those belong to the placement leader and are volatile.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "consensus/membership.h"
#include "kv/api/command.h"
#include "kv/api/shard_map.h"
#include "kv/base/codec.h"
#include "kv/base/format_level.h"
#include "kv/base/ids.h"
#include "kv/base/token_entry.h"
#include "rebalance/placement/gone.h"
#include "rebalance/placement/split_waits.h"

namespace decree::rebalance {

enum class NodeState : std::uint8_t { kUp, kDead, kDraining, kDrained, kRemoved, kMax = kRemoved };
enum class DiskState : std::uint8_t { kOk, kFailed, kMax = kFailed };

// Stages of a move, in order (openapi.yaml); kRolledBack is the other end.
enum class Stage : std::uint8_t {
  kIntent,
  kAddLearner,
  kSnapshot,
  kCatchUp,
  kVerify,
  kSeal,
  kActivate,
  kPublish,
  kCleanUp,
  kDone,
  kRolledBack,
  kMax = kRolledBack
};
std::string_view StageName(Stage stage);  // "add_learner"
inline bool IsFinal(Stage s) { return s == Stage::kDone || s == Stage::kRolledBack; }

struct DiskRecord {
  Incarnation incarnation;
  std::string path;
  std::uint64_t capacity_bytes = 0;
  DiskState state = DiskState::kOk;
  // Failed because its node has not named it since then; 0: the node has named it last time. It may
  // come back, so its copies are replaced only after the delay of a dead node.
  WallMs missing_since_ms = 0;
  bool operator==(const DiskRecord&) const = default;
  DECREE_FIELDS(incarnation, path, capacity_bytes, state, missing_since_ms)
};

struct NodeRecord {
  NodeId id;
  std::string name;
  std::string rpc;
  std::string http;
  std::string zone;
  NodeState state = NodeState::kUp;
  std::vector<DiskRecord> disks;  // index = disk id of openapi.yaml
  // When it was declared dead; 0: it is not. A node that dies while it is drained stays kDraining,
  // so that its drain goes on to its end; one that was up is kDead.
  WallMs dead_since_ms = 0;
  // Until then it is under maintenance: it gives up its leaderships and takes none, nor new copies,
  // and those it has are not replaced should it be away.
  WallMs maintained_until_ms = 0;
  bool dead() const { return dead_since_ms != 0; }
  bool maintained(WallMs now) const { return now < maintained_until_ms; }
  bool operator==(const NodeRecord&) const = default;
  DECREE_FIELDS(id, name, rpc, http, zone, state, disks, dead_since_ms, maintained_until_ms)
};

struct ShardRecord {
  ShardEntry entry;        // epoch and replicas as last published
  ReplicaId last_replica;  // highest replica id ever given out in this shard
  MoveId active_move;      // 0: none
  ShardId id = {};         // in the key of its row
  DECREE_FIELDS(entry, last_replica, active_move)
};

// Why a move was proposed; the queue order is repair, drain, balance.
enum class MoveCause : std::uint8_t {
  kFill,
  kRepair,
  kDrain,
  kBalance,
  kOperator,
  kMax = kOperator
};

struct SplitPlan {
  ShardRange range;                 // of the parent, before the split
  std::vector<ReplicaPlace> twins;  // one beside each member, stored under the child's id

  ShardId child() const { return range.Upper().shard; }
  bool operator==(const SplitPlan&) const = default;
  DECREE_FIELDS(range, twins)
};

// A move brings `target` to the shard and, if `source` is set, takes that replica away in the same
// Seal. Without a source it fills up: the target stays a learner until enough are caught up for an
// odd number of voters; the move that completes the set seals it (1 -> 3 is one Seal). Without a
// target it sheds a copy too many, or one that is gone and had no vote: nothing is brought, its
// Seal comes first. A split has neither: it brings twins, and its Split takes the place of the
// Seal.
struct MoveRecord {
  MoveId id;
  ShardId shard;
  Epoch epoch;          // compare-and-set: the epoch the intent was made for
  ReplicaPlace source;  // replica 0: fill-up
  ReplicaPlace target;
  Stage stage = Stage::kIntent;
  bool cancelled = false;  // an operator or a rule asked for rollback; the shard's log decides
  bool paused = false;     // rests until it is resumed or cancelled, if its switch is not decided
  MoveCause cause = MoveCause::kBalance;
  std::string reason;
  std::string error;
  std::uint64_t bytes_total = 0;
  std::uint64_t bytes_done = 0;
  std::optional<std::uint64_t> switch_pause_ms;  // none: not known
  std::string digest;
  WallMs created_ms = 0;
  WallMs finished_ms = 0;
  bool approved = false;   // of an approved plan
  bool keep_rows = false;  // as in CancelMove
  std::string alarm;       // copies of the shard differ, and this move went on; somebody must look
  Trailing<SplitPlan> split = {};  // format level 3
  bool splits() const { return !split->twins.empty(); }
  bool fills() const { return !source.replica && !splits(); }
  bool sheds() const { return !target.replica && !splits(); }
  DECREE_FIELDS(id, shard, epoch, source, target, stage, cancelled, paused, cause, reason, error,
                bytes_total, bytes_done, switch_pause_ms, digest, created_ms, finished_ms, approved,
                keep_rows, alarm, split)
};

struct DecreeRecord {
  std::uint64_t slot = 0;
  WallMs time_ms = 0;
  std::string kind;  // "move_intent", "node_join"...
  std::optional<ShardId> shard;
  MoveId move;
  NodeId proposer;
  std::string reason;
  std::string outcome;  // "ok" or why it was refused
  DECREE_FIELDS(slot, time_ms, kind, shard, move, proposer, reason, outcome)
};

// How a move compares its target with the other replicas (docs/backup-and-recovery.md).
enum class MoveVerify : std::uint8_t { kFull, kChecksums, kMax = kChecksums };
std::string_view MoveVerifyName(MoveVerify verify);  // "checksums"

// What lets the planner split shards (X21, X25). An operator can split one regardless.
struct SplitSettings {
  bool automatic = false;
  std::uint64_t bytes = std::uint64_t{2} << 30;
  std::uint64_t ops_per_s = 10'000;
  bool operator==(const SplitSettings&) const = default;
  DECREE_FIELDS(automatic, bytes, ops_per_s)
};

struct Settings {
  bool rebalance = true;
  bool repair = true;
  bool drain = true;
  std::uint32_t replicas = 3;
  std::uint32_t threshold_percent = 5;
  std::uint64_t move_rate_bytes_per_s = std::uint64_t{64} << 20;
  std::uint32_t moves_per_disk = 2;
  std::uint64_t dead_node_delay_s = 300;
  std::uint64_t switch_wait_ms = 200;
  std::uint64_t move_stall_s = 60;  // a move without progress for so long is given up
  // It has a row of its own. Reaching format level 3 changes it to kChecksums.
  MoveVerify move_verify = MoveVerify::kFull;
  std::vector<std::string> leader_zones;  // has a row of its own, from format level 3 on
  SplitSettings split;                    // likewise
  bool operator==(const Settings&) const = default;
  DECREE_FIELDS(rebalance, repair, drain, replicas, threshold_percent, move_rate_bytes_per_s,
                moves_per_disk, dead_node_delay_s, switch_wait_ms, move_stall_s)
};

// ---- commands ----

// First decree of a cluster: node 1 holds one replica (id 1, epoch 1) of every shard and of
// placement.
struct Bootstrap {
  ClusterId cluster;
  std::uint32_t shards = 64;
  std::uint32_t replicas = 3;
  NodeRecord first;
  DECREE_FIELDS(cluster, shards, replicas, first)
};
// A node that joins (id 0: one is given; the same first disk incarnation gets the same id again) or
// comes back with new addresses or disks. Answer: the node id in `version`.
struct RegisterNode {
  NodeRecord node;
  DECREE_FIELDS(node)
};
struct SetNodeState {
  NodeId node;
  NodeState state = NodeState::kUp;
  std::string reason;
  DECREE_FIELDS(node, state, reason)
};
// Maintenance for so long, by replicated time; 0 ends it.
struct Maintain {
  NodeId node;
  std::uint64_t for_ms = 0;
  std::string reason;
  DECREE_FIELDS(node, for_ms, reason)
};
// Compare-and-set on the epoch; one active move a shard. The target replica id is given out here. A
// fill-up to a node that holds a learner of the shard already promotes that learner: no new
// replica. Answer: the move id in `version`.
struct StartMove {
  ShardId shard;
  Epoch epoch;
  ReplicaId source;     // 0: fill-up
  NodeId to;            // 0: sheds `source`: a copy too many, or one without a vote that is gone
  Incarnation to_disk;  // 0: the node's first good disk
  MoveCause cause = MoveCause::kOperator;
  std::string reason;
  bool operator==(const StartMove&) const = default;
  DECREE_FIELDS(shard, epoch, source, to, to_disk, cause, reason)
};
// Level 3. Like StartMove, it takes the shard's one move by compare-and-set on the epoch.
struct StartSplit {
  ShardId shard;
  Epoch epoch;
  MoveCause cause = MoveCause::kOperator;
  std::string reason;
  DECREE_FIELDS(shard, epoch, cause, reason)
};

// The move reached `stage`; refused unless it is a legal successor of the present one, and a repeat
// changes nothing. kPublish, and kRolledBack of a promotion, carry what the shard's own log says
// its members are now.
struct AdvanceMove {
  MoveId move;
  Stage stage = Stage::kIntent;
  std::string note;  // error for kRolledBack; digest for kSeal, or for kPublish of a learner
  std::uint64_t bytes_total = 0;
  std::uint64_t bytes_done = 0;  // kRolledBack: what had come by then
  std::optional<std::uint64_t> switch_pause_ms;
  std::optional<consensus::Config> members;
  std::string alarm;  // as in MoveRecord
  Trailing<std::optional<consensus::Config>> child = {};  // kPublish of a split
  DECREE_FIELDS(move, stage, note, bytes_total, bytes_done, switch_pause_ms, members, alarm, child)
};
struct CancelMove {
  MoveId move;
  std::string reason;
  bool keep_rows = false;  // the target's rows are evidence: they are put aside, not removed
  DECREE_FIELDS(move, reason, keep_rows)
};
// A paused move takes no further step and no further rows until it is resumed; a cancel ends the
// pause, too.
struct PauseMove {
  MoveId move;
  bool paused = true;  // false: resume
  std::string reason;
  DECREE_FIELDS(move, paused, reason)
};
// A plan that was shown shall run as such, whatever the planner is allowed by the settings: each
// move starts when there is room, if its shard is still in the epoch it was planned for. It takes
// the place of an earlier plan; one without moves ends it.
struct ApprovePlan {
  std::uint64_t plan = 0;  // its number, for the audit log
  std::vector<StartMove> moves;
  std::uint64_t transfers = 0;  // of leaders, which are handed over at once, each noted
  DECREE_FIELDS(plan, moves, transfers)
};
// A shard's leadership was handed over, for a reason that the audit log is to keep. Changes
// nothing: who leads is the shard's own affair.
struct NoteTransfer {
  ShardId shard;
  NodeId from;
  NodeId to;
  std::string reason;
  DECREE_FIELDS(shard, from, to, reason)
};
// A shard is in an epoch that no move of this map has begun: a person gave its lost majority up
// (consensus/alone.h), or that of the placement group, and the map is an old one. It follows the
// shard's log, as it does after a move. One that is running ends by it, unless the epoch may be its
// own: then this is refused. The next child of a shard that has no move is added to the map.
struct FollowLog {
  ShardId shard;
  ShardEntry members;
  DECREE_FIELDS(shard, members)
};
// What an administrative request was answered that came with an Idempotency-Key: whoever sends it
// again gets that for an hour, from the next leader, too. No change of placement, so not in the
// audit log.
struct RememberAnswer {
  std::string name;     // a hash of method, path and key
  std::string request;  // a hash of what was asked
  std::uint32_t status = 200;
  std::string location;
  std::string body;
  WallMs time_ms = 0;  // set as it is applied
  DECREE_FIELDS(name, request, status, location, body, time_ms)
};
// Only the fields that are named change, so that two changes of different fields never undo each
// other.
struct ChangeSettings {
  std::optional<bool> rebalance = {};
  std::optional<bool> repair = {};
  std::optional<bool> drain = {};
  std::optional<std::uint32_t> replicas = {};
  std::optional<std::uint32_t> threshold_percent = {};
  std::optional<std::uint64_t> move_rate_bytes_per_s = {};
  std::optional<std::uint32_t> moves_per_disk = {};
  std::optional<std::uint64_t> dead_node_delay_s = {};
  std::optional<std::uint64_t> switch_wait_ms = {};
  std::optional<std::uint64_t> move_stall_s = {};
  DECREE_FIELDS(rebalance, repair, drain, replicas, threshold_percent, move_rate_bytes_per_s,
                moves_per_disk, dead_node_delay_s, switch_wait_ms, move_stall_s)
};
// Whoever shows a token with this hash may do what it says, at all nodes. It takes the place of
// one of the same name. Answer: `created` unless there was one.
struct SetToken {
  TokenEntry token;
  DECREE_FIELDS(token)
};
struct DropToken {
  std::string name;
  DECREE_FIELDS(name)
};
// Bootstrap, for a cluster that starts above the first format level.
struct BootstrapAtLevel {
  Bootstrap bootstrap;
  FormatLevel level = kFirstFormatLevel;
  Trailing<bool> split = {};  // the setting, from level 3 on
  DECREE_FIELDS(bootstrap, level, split)
};
// Level 5: the first decree of a cluster whose shards start with all their voters (founding.h).
struct Founding {
  ClusterId cluster;
  std::uint32_t shards = 0;  // 0: one that splits
  std::uint32_t replicas = 0;
  FormatLevel level = 0;
  std::vector<NodeRecord> nodes;  // the founders, which get the ids 1, 2... in this order
  bool operator==(const Founding&) const = default;
  DECREE_FIELDS(cluster, shards, replicas, level, nodes)
};
// RegisterNode, for a node that joins a cluster above the first format level. Refused (kConflict)
// if the cluster is at another level by now.
struct JoinAtLevel {
  RegisterNode join;
  FormatLevel level = kFirstFormatLevel;
  DECREE_FIELDS(join, level)
};
// F3: `members` have durably raised their data directories to the level. Refused (kConflict) unless
// they are exactly the nodes that are not removed.
struct RaiseFormatLevel {
  FormatLevel level = kFirstFormatLevel;
  std::vector<NodeId> members;
  DECREE_FIELDS(level, members)
};
// Level 2: a comparison found that the replicas of a shard differ, or are equal again.
struct NoteComparison {
  ShardId shard;
  std::string difference;  // empty: none
  DECREE_FIELDS(shard, difference)
};
struct ChangeSplitSettings {
  std::optional<bool> automatic = {};
  std::optional<std::uint64_t> bytes = {};
  std::optional<std::uint64_t> ops_per_s = {};
  bool operator==(const ChangeSplitSettings&) const = default;
  DECREE_FIELDS(automatic, bytes, ops_per_s)
};

// ChangeSettings, together with the settings that format level 3 adds.
struct ChangeLevel3Settings {
  ChangeSettings others;
  std::optional<MoveVerify> move_verify = {};
  std::optional<std::vector<std::string>> leader_zones = {};
  Trailing<ChangeSplitSettings> split = {};
  DECREE_FIELDS(others, move_verify, leader_zones, split)
};
using PlacementChange =
    std::variant<Bootstrap, RegisterNode, SetNodeState, StartMove, AdvanceMove, CancelMove,
                 ChangeSettings, PauseMove, Maintain, ApprovePlan, NoteTransfer, RememberAnswer,
                 FollowLog, SetToken, DropToken, BootstrapAtLevel, JoinAtLevel, RaiseFormatLevel,
                 NoteComparison, ChangeLevel3Settings, StartSplit, SetSplitWaits, Founding>;
struct PlacementCommand {
  NodeId proposer;
  PlacementChange change;
  DECREE_FIELDS(proposer, change)
};

// Which tokens a node knows. Later ones are above earlier ones, also where the placement group was
// recovered with an old state (consensus/alone.h): its slots come again, its epochs do not.
struct TokensVersion {
  Epoch epoch;             // of the placement group, as the map has it
  std::uint64_t slot = 0;  // of the last change; 0: there was none
  auto operator<=>(const TokensVersion&) const = default;
  DECREE_FIELDS(epoch, slot)
};

struct TokenList {
  TokensVersion version;
  std::vector<TokenEntry> tokens;
  DECREE_FIELDS(version, tokens)
};

inline constexpr std::size_t kMostTokens = 1'000;
inline constexpr std::size_t kKeptAnswers = 1'000;
inline constexpr WallMs kAnswerLifeMs = 3600 * 1000;
inline constexpr std::size_t kKeptMoves = 10'000;
inline constexpr std::uint64_t kLongestMaintenanceMs = 24ull * 3600 * 1000;
inline constexpr std::size_t kKeptDecrees = 100'000;
inline constexpr std::size_t kMostApproved = 10'000;
inline constexpr std::uint32_t kPlacementCopies = 3;

// What a move that has ended came to: "12.3 MiB in 4.1 s, writes waited 3 ms".
std::string Account(const MoveRecord& move);
// True if a move may go from its present stage to `next` (docs/rebalancing.md has the table).
bool IsLegalSuccessor(const MoveRecord& move, Stage next);
// Where a decree stands in the audit log: a slot may hold several commands.
using DecreeKey = std::pair<std::uint64_t, std::uint32_t>;  // slot, position among its commands

class PlacementState {
 public:
  // Applies one chosen command. The result is deterministic; refusals are results too and are
  // logged.
  CommandResult Apply(Slot slot, WallMs time_ms, const PlacementCommand& command);

  ClusterId cluster() const { return cluster_; }
  bool bootstrapped() const { return static_cast<bool>(cluster_); }
  // Slot of the last change of the shard map. Slots come again after the placement group was
  // recovered: the epoch in which it went on then stands above them.
  std::uint64_t version() const { return version_; }
  bool recovered() const { return version_ >= kSlotsOfAVersion; }
  FormatLevel format_level() const { return format_level_; }
  std::vector<NodeId> Members() const;  // the nodes that are not removed, in order
  const Settings& settings() const { return settings_; }
  const std::map<NodeId, NodeRecord>& nodes() const { return nodes_; }
  const std::vector<ShardRecord>& shards() const { return shards_; }  // by id; ids may have gaps
  const ShardRanges& ranges() const { return ranges_; }
  // kImpossible or kConflict if StartSplit would be refused.
  Status CheckSplit(ShardId shard) const;
  const SplitWaits& split_waits() const { return split_waits_; }
  bool IsSplitting(ShardId id) const;
  bool IsNextChild(ShardId id) const;  // the id that the next split of its parent creates
  const ShardRecord& placement() const { return placement_; }
  const ShardRecord* Shard(ShardId id) const;  // placement too
  const std::map<MoveId, MoveRecord>& moves() const { return moves_; }
  std::vector<const MoveRecord*> ActiveMoves() const;
  bool Moving() const;  // some move is active and not paused
  // No move, drain, maintenance, dead node or failed disk: nothing that time alone could change.
  bool Steady() const;
  // Moves of an approved plan that were neither started nor refused yet, in its order.
  const std::map<std::uint64_t, StartMove>& approved() const { return approved_; }
  const std::map<DecreeKey, DecreeRecord>& decrees() const { return decrees_; }
  const std::map<std::string, TokenEntry>& tokens() const { return tokens_; }  // by their names
  // The shards whose replicas differed at their last comparison.
  const std::map<ShardId, std::string>& differences() const { return differences_; }
  MoveVerify VerificationOf(ShardId shard) const;  // for its next move
  TokensVersion tokens_version() const { return {placement_.entry.epoch, tokens_slot_}; }
  // Null: none of that name, or it is older than an hour.
  const RememberAnswer* Answer(const std::string& name, WallMs now) const;
  ShardMap Map() const;
  TokenList Tokens() const;

  // When the node's latest drain began. Not stored: a restart or a snapshot forgets it.
  std::optional<WallMs> DrainBegan(NodeId id) const;
  const MoveRecord* Move(MoveId id) const;
  const NodeRecord* Node(NodeId id) const;
  std::optional<Gone> WhyGone(const ReplicaPlace& place) const;  // none: it may answer
  // Copies a shard should have: the setting; the placement group has 3, or one on each node if
  // fewer stay. `leaving`: a node that is counted as if it were being drained; 0: none.
  std::uint32_t WantedCopies(ShardId shard, NodeId leaving = {}) const;
  // Why a drain of this node could not end well; empty if it can.
  std::string DrainProblem(NodeId id) const;
  // A replica of some shard lives there, or a move is bringing one.
  bool HoldsReplicas(NodeId id) const;

  // ---- rows: the state is stored as rows of the placement replica's engine ----
  // Rows changed since the last call, key -> encoded value (none: deleted). Keys start with "p".
  std::vector<std::pair<std::string, std::optional<std::string>>> TakeChangedRows();
  // Rebuilds from rows; kCorruption on a row that does not decode.
  static Result<PlacementState> FromRows(
      const std::vector<std::pair<std::string, std::string>>& rows);

 private:
  static constexpr std::uint64_t kSlotsOfAVersion = 10'000'000'000;

  struct Moment {
    Slot slot;
    WallMs time_ms = 0;
  };
  CommandResult On(const Bootstrap& change, const Moment& now);
  CommandResult On(const RegisterNode& change, const Moment& now);
  CommandResult On(const SetNodeState& change, const Moment& now);
  CommandResult On(const StartMove& change, const Moment& now);
  CommandResult On(const AdvanceMove& change, const Moment& now);
  CommandResult On(const CancelMove& change, const Moment& now);
  CommandResult On(const ChangeSettings& change, const Moment& now);
  CommandResult On(const PauseMove& change, const Moment& now);
  CommandResult On(const Maintain& change, const Moment& now);
  CommandResult On(const ApprovePlan& change, const Moment& now);
  CommandResult On(const NoteTransfer& change, const Moment& now);
  CommandResult On(const RememberAnswer& change, const Moment& now);
  CommandResult On(const FollowLog& change, const Moment& now);
  CommandResult On(const SetToken& change, const Moment& now);
  CommandResult On(const DropToken& change, const Moment& now);
  CommandResult On(const BootstrapAtLevel& change, const Moment& now);
  CommandResult On(const JoinAtLevel& change, const Moment& now);
  CommandResult On(const RaiseFormatLevel& change, const Moment& now);
  CommandResult On(const NoteComparison& change, const Moment& now);
  CommandResult On(const ChangeLevel3Settings& change, const Moment& now);
  CommandResult On(const StartSplit& change, const Moment& now);
  CommandResult On(const SetSplitWaits& change, const Moment& now);
  CommandResult On(const Founding& change, const Moment& now);
  void PlaceFirstReplicas();
  CommandResult Register(const RegisterNode& change, const Moment& now);
  CommandResult Start(const StartMove& change, ShardRecord& shard, bool approved,
                      const Moment& now);
  bool ForgetApproved(const StartMove& change);  // whether it was approved
  void FollowEpoch(const MoveRecord& move, Epoch next);

  CommandResult DeclareDead(NodeRecord& node, const Moment& now);
  void EndDrain(NodeRecord& node);
  void Cancel(MoveRecord& move, const std::string& why);
  CommandResult AddNode(const NodeRecord& node, const Moment& now);
  CommandResult UpdateNode(NodeRecord& known, const NodeRecord& told, const Moment& now);
  NodeRecord* FindRegistered(const NodeRecord& told);
  Status ChoosePlaces(const StartMove& change, const ShardRecord& shard, MoveRecord& move) const;
  Status ChooseTarget(const StartMove& change, const ShardRecord& shard, MoveRecord& move) const;
  Result<Incarnation> ChooseDisk(const StartMove& change, const ReplicaPlace* source) const;
  Status Publish(const MoveRecord& move, const consensus::Config& members, const Moment& now);
  ReplicaPlace PlaceOf(const ShardRecord& shard, const MoveRecord& move,
                       const consensus::Member& member) const;
  std::size_t CopiesOf(const ShardRecord& shard) const;  // one that a fill-up brings too
  void EndMove(MoveRecord& move, const Moment& now);
  CommandResult AddMove(MoveRecord move, ShardRecord& shard, const Moment& now);
  ShardEntry EntryOf(const MoveRecord& move, const consensus::Config& members) const;
  ReplicaId NextReplicaOf(const ShardRecord& shard) const;
  void AddChild(ShardId id, ShardEntry entry, const Moment& now);
  void Record(DecreeRecord record);
  void ForgetOldMoves();

  ShardRecord* MutableShard(ShardId id);
  void TouchHead();
  void SetFormatLevel(FormatLevel level);
  void SetMoveVerify(MoveVerify verify);
  void SetLeaderZones(std::vector<std::string> zones);
  void SetSplitSettings(const SplitSettings& split);
  void TouchRoots();
  void TouchSplitWaits();
  void TouchNode(NodeId id);
  void TouchShard(ShardId id);
  void TouchMove(MoveId id);
  void TouchApproved(std::uint64_t number);
  void TouchDifference(ShardId id);
  void TouchMap(const Moment& now);
  void TouchToken(const std::string& name, const Moment& now);
  std::optional<std::string> EncodeRow(const std::string& key) const;
  bool DecodeRow(const std::string& key, const std::string& value);
  // After all rows are decoded: derived facts. False if rows are missing.
  bool Settle(std::optional<std::uint32_t> roots);

  ClusterId cluster_;
  std::uint64_t version_ = 0;
  FormatLevel format_level_ = kFirstFormatLevel;
  Settings settings_;
  std::map<NodeId, NodeRecord> nodes_;
  std::vector<ShardRecord> shards_;
  ShardRanges ranges_;
  SplitWaits split_waits_;
  ShardRecord placement_;
  std::map<MoveId, MoveRecord> moves_;
  MoveId last_move_;
  std::map<std::uint64_t, StartMove> approved_;
  std::map<DecreeKey, DecreeRecord> decrees_;
  std::map<std::string, RememberAnswer> answers_;
  std::map<std::string, TokenEntry> tokens_;
  std::map<ShardId, std::string> differences_;
  std::uint64_t tokens_slot_ = 0;  // of the last change
  std::set<MoveId> active_;        // derived: moves that have not ended
  std::map<NodeId, WallMs> drains_began_;
  std::set<std::string> changed_;
};

}  // namespace decree::rebalance
