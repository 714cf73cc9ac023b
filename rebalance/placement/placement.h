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
#include <vector>

#include "kv/upgrade/old_levels.h"
#include "kv/upgrade/placement_rules.h"
#include "rebalance/placement/gone.h"
#include "rebalance/placement/placement_commands.h"

namespace decree::rebalance {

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
inline constexpr std::uint32_t kPlacementCopies = 3;  // at least
inline constexpr std::uint32_t kMinDiskHighPercent = 10;
inline constexpr char kMovesArePaused[] = "all moves are paused; run `decree move resume --all`";

// What a move that has ended came to: "12.3 MiB in 4.1 s, writes waited 3 ms".
std::string Account(const MoveRecord& move);
// True if a move may go from its present stage to `next` (docs/internals/moves.md has the table).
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
  const MonitorHistory& monitor_history() const { return monitor_history_; }
  const StoreRecord& store() const { return store_; }
  const BackupScheduleRecord& backup_schedule() const { return backup_schedule_; }
  std::string SaveSettings(bool with_tokens) const;  // for a backup; see EndRestore
  bool IsSplitting(ShardId id) const;
  bool IsNextChild(ShardId id) const;  // the id that the next split of its parent creates
  const ShardRecord& placement() const { return placement_; }
  const ShardRecord* Shard(ShardId id) const;  // placement too
  const std::map<MoveId, MoveRecord>& moves() const { return moves_; }
  std::vector<const MoveRecord*> ActiveMoves() const;
  bool moves_paused() const { return moves_paused_; }  // see PauseAllMoves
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
  // Copies a shard should have: the setting; the placement group has PlacementCopies, or one on
  // each node if fewer stay. `leaving`: nodes that count as if they were being drained.
  std::uint32_t WantedCopies(ShardId shard, const std::set<NodeId>& leaving = {}) const;
  std::uint32_t PlacementCopies() const;
  // Why a drain of these nodes could not end well; empty if it can.
  std::string DrainProblem(const std::set<NodeId>& leaving) const;
  // Such nodes go in any case, so their drain saves the replicas that it can.
  bool AreEphemeral(const std::set<NodeId>& nodes) const;
  // A replica of some shard lives there, or a move is bringing one. `disk` 0: on any of its disks.
  bool HoldsReplicas(NodeId id, Incarnation disk = {}) const;
  const DiskRecord* Disk(const ReplicaPlace& place) const;
  bool IsDraining(const ReplicaPlace& place) const;  // its node or its disk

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
  CommandResult On(const PauseAllMoves& change, const Moment& now);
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
  CommandResult On(const ChangeLevel5Settings& change, const Moment& now);
  CommandResult On(const SetDiskUse& change, const Moment& now);
  CommandResult On(const MonitorHistory& change, const Moment& now);
  CommandResult On(const BootstrapToRestore& change, const Moment& now);
  CommandResult On(const BeginRestore& change, const Moment& now);
  CommandResult On(const EndRestore& change, const Moment& now);
  CommandResult On(const SetBackupSchedule& change, const Moment& now);
  CommandResult On(const SetEphemeral& change, const Moment& now);
  void ForgetOldEphemeralNodes();
  CommandResult On(const SetShutdown& change, const Moment& now);
  void SetShutdownPhase(ShutdownPhase phase, const Moment& now);
  void RestartShutdown(const Moment& now);
  CommandResult RestoreSettings(const std::string& encoded, const Moment& now);
  void SetRestorePhase(RestorePhase phase, const Moment& now);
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
  void TouchDiskHighMark();
  void SetFollowerReads(bool on);
  void TouchEphemeral(NodeId node);
  void TouchDiskUse(NodeId node, std::uint32_t disk);
  void TouchMovesPaused();
  void TouchRoots();
  void TouchSplitWaits();
  void TouchMonitorHistory();
  void TouchStore();
  void TouchBackupSchedule();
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
  upgrade::PlacementRules rules() const { return upgrade::RulesOfPlacement(format_level_); }

  ClusterId cluster_;
  std::uint64_t version_ = 0;
  FormatLevel format_level_ = kUnrecordedLevel;
  Settings settings_;
  std::map<NodeId, NodeRecord> nodes_;
  std::vector<ShardRecord> shards_;
  ShardRanges ranges_;
  SplitWaits split_waits_;
  MonitorHistory monitor_history_;
  StoreRecord store_;
  BackupScheduleRecord backup_schedule_;
  ShardRecord placement_;
  std::map<MoveId, MoveRecord> moves_;
  MoveId last_move_;
  bool moves_paused_ = false;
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
