// The placement state as rows: each record a row of its own, so that a command writes what it
// changed.
//   pc                    cluster id, map version, settings, last move id
//   pf                    format level; absent at the first
//   pn + node (4 bytes)   NodeRecord
//   ps + shard (4 bytes)  ShardRecord; the placement group's own under its shard number
//   pr                    the number of roots, once a shard has split
//   pl                    SplitSettings, once they were changed; from level 3 on
//   pm + move (8 bytes)   MoveRecord
//   pa + number (8 bytes) StartMove of an approved plan
//   ph                    the setting disk_high_percent, once it was set; from level 5 on
//   pe                    the setting follower_reads, likewise
//   pq + node (4 bytes), disk index (4 bytes)   DiskUse, once it was set; from level 5 on
//   pu + node (4 bytes)   true, while the node is ephemeral; from level 8 on
//   po                    StoreRecord, once the store awaited a restore; from level 8 on
//   pb                    BackupScheduleRecord, once it was set; from level 8 on
//   pg                    true, while all moves are paused; from level 8 on
//   pi + name             RememberAnswer
//   pt                    slot of the last change of a token
//   pt + name             TokenEntry
//   pv                    the setting move_verify; from level 3 on
//   pw                    SplitWaits, once there were any; from level 4 on
//   py                    MonitorHistory, once there was any; from level 6 on
//   px + shard (4 bytes)  how its replicas differ; from level 2 on
//   pz                    the setting leader_zones, once it was set; from level 3 on
//   pd + slot (8 bytes), position (4 bytes)   DecreeRecord
#include <algorithm>
#include <bit>
#include <utility>

#include "rebalance/placement/rebuilt_placement.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

constexpr char kTokensRow[] = "pt";
constexpr char kFormatLevelRow[] = "pf";
constexpr char kMoveVerifyRow[] = "pv";
constexpr char kLeaderZonesRow[] = "pz";
constexpr char kRootsRow[] = "pr";
constexpr char kSplitSettingsRow[] = "pl";
constexpr char kSplitWaitsRow[] = "pw";
constexpr char kMonitorHistoryRow[] = "py";
constexpr char kStoreRow[] = "po";
constexpr char kBackupScheduleRow[] = "pb";
constexpr char kMovesPausedRow[] = "pg";
constexpr char kDiskHighMarkRow[] = "ph";
constexpr char kFollowerReadsRow[] = "pe";

struct Head {
  ClusterId cluster;
  std::uint64_t version = 0;
  Settings settings;
  MoveId last_move;
  DECREE_FIELDS(cluster, version, settings, last_move)
};

std::string BigEndian(std::uint64_t value, int bytes) {
  std::string out;
  for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8) {
    out.push_back(static_cast<char>(value >> shift));
  }
  return out;
}

std::uint64_t FromBigEndian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (const char c : bytes) value = (value << 8) | static_cast<unsigned char>(c);
  return value;
}

NodeId NodeIn(std::string_view id) {
  return NodeId{static_cast<std::uint32_t>(FromBigEndian(id.substr(0, 4)))};
}

template <class T>
bool DecodeInto(T& record, const std::string& value) {
  Result<T> decoded = Decode<T>(value);
  if (!decoded) return false;
  record = std::move(*decoded);
  return true;
}

template <class Map, class Key>
std::optional<std::string> EncodeFound(const Map& map, const Key& key) {
  const auto found = map.find(key);
  if (found == map.end()) return std::nullopt;
  return Encode(found->second);
}

}  // namespace

std::string HeadRowKey() { return "pc"; }
std::string RowKey(NodeId id) { return "pn" + BigEndian(id.value, 4); }
std::string RowKey(ShardId id) { return "ps" + BigEndian(id.value, 4); }
std::string RowKey(MoveId id) { return "pm" + BigEndian(id.value, 8); }
std::string RowKey(const DecreeKey& key) {
  return "pd" + BigEndian(key.first, 8) + BigEndian(key.second, 4);
}

void PlacementState::TouchHead() { changed_.insert(HeadRowKey()); }
void PlacementState::SetFormatLevel(FormatLevel level) {
  if (level <= format_level_) return;
  const bool gains_hash =
      !rules().verifies_by_checksums && upgrade::RulesOfPlacement(level).verifies_by_checksums;
  if (gains_hash) SetMoveVerify(MoveVerify::kChecksums);
  format_level_ = level;
  changed_.insert(kFormatLevelRow);
}
void PlacementState::SetMoveVerify(MoveVerify verify) {
  settings_.move_verify = verify;
  changed_.insert(kMoveVerifyRow);
}
void PlacementState::SetLeaderZones(std::vector<std::string> zones) {
  settings_.leader_zones = std::move(zones);
  changed_.insert(kLeaderZonesRow);
}
void PlacementState::SetSplitSettings(const SplitSettings& split) {
  if (std::exchange(settings_.split, split) != split) changed_.insert(kSplitSettingsRow);
}
void PlacementState::SetFollowerReads(bool on) {
  settings_.follower_reads = on;
  changed_.insert(kFollowerReadsRow);
}

void PlacementState::TouchDiskHighMark() { changed_.insert(kDiskHighMarkRow); }
void PlacementState::TouchDiskUse(NodeId node, std::uint32_t disk) {
  changed_.insert("pq" + BigEndian(node.value, 4) + BigEndian(disk, 4));
}
void PlacementState::TouchEphemeral(NodeId node) {
  changed_.insert("pu" + BigEndian(node.value, 4));
}
void PlacementState::TouchMovesPaused() { changed_.insert(kMovesPausedRow); }
void PlacementState::TouchRoots() { changed_.insert(kRootsRow); }
void PlacementState::TouchSplitWaits() { changed_.insert(kSplitWaitsRow); }
void PlacementState::TouchMonitorHistory() { changed_.insert(kMonitorHistoryRow); }
void PlacementState::TouchStore() { changed_.insert(kStoreRow); }
void PlacementState::TouchBackupSchedule() { changed_.insert(kBackupScheduleRow); }
void PlacementState::TouchNode(NodeId id) { changed_.insert(RowKey(id)); }
void PlacementState::TouchShard(ShardId id) { changed_.insert(RowKey(id)); }
void PlacementState::TouchMove(MoveId id) { changed_.insert(RowKey(id)); }
void PlacementState::TouchApproved(std::uint64_t number) {
  changed_.insert("pa" + BigEndian(number, 8));
}
void PlacementState::TouchDifference(ShardId id) { changed_.insert("px" + BigEndian(id.value, 4)); }
void PlacementState::TouchMap(const Moment& now) {
  version_ = version_ - version_ % kSlotsOfAVersion + now.slot.value;
  TouchHead();
}
void PlacementState::TouchToken(const std::string& name, const Moment& now) {
  tokens_slot_ = now.slot.value;
  changed_.insert(kTokensRow);
  changed_.insert(kTokensRow + name);
}

std::optional<std::string> PlacementState::EncodeRow(const std::string& key) const {
  const std::string_view id = std::string_view(key).substr(2);
  switch (key[1]) {
    case 'c':
      return Encode(Head{cluster_, version_, settings_, last_move_});
    case 'f':
      return Encode(format_level_);
    case 'v':
      return Encode(settings_.move_verify);
    case 'z':
      return Encode(settings_.leader_zones);
    case 'l':
      return Encode(settings_.split);
    case 'w':
      return Encode(split_waits_);
    case 'y':
      return Encode(monitor_history_);
    case 'o':
      return Encode(store_);
    case 'b':
      return Encode(backup_schedule_);
    case 'g':
      return moves_paused_ ? std::optional(Encode(true)) : std::nullopt;
    case 'e':
      return Encode(settings_.follower_reads);
    case 'h':
      if (!settings_.disk_high_percent_is_set) return std::nullopt;
      return Encode(settings_.disk_high_percent);
    case 'q': {
      const NodeRecord* node = Node(NodeIn(id));
      if (node == nullptr) return std::nullopt;
      return Encode(node->disks.at(FromBigEndian(id.substr(4))).use);
    }
    case 'u': {
      const NodeRecord* node = Node(NodeIn(id));
      return node != nullptr && node->ephemeral ? std::optional(Encode(true)) : std::nullopt;
    }
    case 'r':
      return Encode(ranges_.roots());
    case 'n':
      return EncodeFound(nodes_, NodeIn(id));
    case 's': {
      const ShardRecord* shard = Shard(ShardId{static_cast<std::uint32_t>(FromBigEndian(id))});
      return shard ? std::optional(Encode(*shard)) : std::nullopt;
    }
    case 'm':
      return EncodeFound(moves_, MoveId{FromBigEndian(id)});
    case 'a':
      return EncodeFound(approved_, FromBigEndian(id));
    case 'i':
      return EncodeFound(answers_, std::string(id));
    case 'x':
      return EncodeFound(differences_, ShardId{static_cast<std::uint32_t>(FromBigEndian(id))});
    case 't':
      return id.empty() ? Encode(tokens_slot_) : EncodeFound(tokens_, std::string(id));
    default:
      return EncodeFound(decrees_,
                         DecreeKey{FromBigEndian(id.substr(0, 8)),
                                   static_cast<std::uint32_t>(FromBigEndian(id.substr(8)))});
  }
}

std::vector<std::pair<std::string, std::optional<std::string>>> PlacementState::TakeChangedRows() {
  std::vector<std::pair<std::string, std::optional<std::string>>> rows;
  for (const std::string& key : changed_) rows.emplace_back(key, EncodeRow(key));
  changed_.clear();
  return rows;
}

bool PlacementState::DecodeRow(const std::string& key, const std::string& value) {
  if (key == HeadRowKey()) {
    Head head;
    if (!DecodeInto(head, value)) return false;
    cluster_ = head.cluster;
    version_ = head.version;
    settings_ = head.settings;
    last_move_ = head.last_move;
    return true;
  }
  if (key == kTokensRow) return DecodeInto(tokens_slot_, value);
  if (key == kFormatLevelRow) return DecodeInto(format_level_, value);
  if (key == kMoveVerifyRow) return DecodeInto(settings_.move_verify, value);
  if (key == kLeaderZonesRow) return DecodeInto(settings_.leader_zones, value);
  if (key == kSplitSettingsRow) return DecodeInto(settings_.split, value);
  if (key == kSplitWaitsRow) return DecodeInto(split_waits_, value);
  if (key == kMonitorHistoryRow) return DecodeInto(monitor_history_, value);
  if (key == kStoreRow) return DecodeInto(store_, value);
  if (key == kBackupScheduleRow) return DecodeInto(backup_schedule_, value);
  if (key == kMovesPausedRow) return DecodeInto(moves_paused_, value);
  if (key == kDiskHighMarkRow) {
    settings_.disk_high_percent_is_set = true;
    return DecodeInto(settings_.disk_high_percent, value);
  }
  if (key == kFollowerReadsRow) return DecodeInto(settings_.follower_reads, value);
  if (key.size() < 3 || key[0] != 'p') return false;
  const std::string_view id = std::string_view(key).substr(2);
  if (key[1] == 't') return DecodeInto(tokens_[std::string(id)], value);
  const auto small = static_cast<std::uint32_t>(FromBigEndian(id.substr(0, 4)));
  if (key[1] == 'n' && id.size() == 4) return DecodeInto(nodes_[NodeId{small}], value);
  if (key[1] == 'x' && id.size() == 4) return DecodeInto(differences_[ShardId{small}], value);
  if (key[1] == 'q' && id.size() == 8) {  // after the node's row
    std::vector<DiskRecord>& disks = nodes_[NodeId{small}].disks;
    const std::uint64_t disk = FromBigEndian(id.substr(4));
    return disk < disks.size() && DecodeInto(disks[disk].use, value);
  }
  if (key[1] == 'u' && id.size() == 4) {  // likewise
    return nodes_.contains(NodeId{small}) && DecodeInto(nodes_[NodeId{small}].ephemeral, value);
  }
  if (key[1] == 'm' && id.size() == 8) {
    return DecodeInto(moves_[MoveId{FromBigEndian(id)}], value);
  }
  if (key[1] == 'a' && id.size() == 8) return DecodeInto(approved_[FromBigEndian(id)], value);
  if (key[1] == 'i') return DecodeInto(answers_[std::string(id)], value);
  if (key[1] == 'd' && id.size() == 12) {
    const auto position = static_cast<std::uint32_t>(FromBigEndian(id.substr(8)));
    return DecodeInto(decrees_[{FromBigEndian(id.substr(0, 8)), position}], value);
  }
  if (key[1] != 's' || id.size() != 4) return false;
  ShardRecord& shard = ShardId{small} == kPlacementShard ? placement_ : shards_.emplace_back();
  if (!DecodeInto(shard, value)) return false;
  shard.id = ShardId{small};
  return true;
}

bool PlacementState::Settle(std::optional<std::uint32_t> roots) {
  if (!roots && !shards_.empty()) {
    // Rows come in key order. The planner's tools also try counts that no store can have.
    if (shards_.back().id.value + 1 != shards_.size()) return false;
    ranges_ = ShardRanges(std::bit_ceil(static_cast<std::uint32_t>(shards_.size())));
  } else if (roots) {
    if (!std::has_single_bit(*roots) || *roots > kMaxShards) return false;
    ranges_ = ShardRanges(*roots);
    for (const ShardRecord& shard : shards_) ranges_.Learn({shard.id, BirthDepthOf(shard.id)});
    // Every split that an id implies must have its row.
    if (!std::ranges::equal(ranges_.All(), shards_, {}, &ShardAtDepth::id, &ShardRecord::id)) {
      return false;
    }
  }
  for (const auto& [id, move] : moves_) {
    if (!IsFinal(move.stage)) active_.insert(id);
  }
  const bool rows_of_a_cluster = !nodes_.empty() && !shards_.empty() && placement_.entry.epoch;
  const bool no_rows_of_one = nodes_.empty() && shards_.empty() && moves_.empty();
  return bootstrapped() ? rows_of_a_cluster : no_rows_of_one;
}

Result<PlacementState> PlacementState::FromRows(
    const std::vector<std::pair<std::string, std::string>>& rows) {
  PlacementState state;
  std::optional<std::uint32_t> roots;
  for (const auto& [key, value] : rows) {
    if (key == kRootsRow ? !DecodeInto(roots.emplace(), value) : !state.DecodeRow(key, value)) {
      return Error(Errc::kCorruption,
                   "malformed placement record of kind '" + key.substr(0, 2) + "'");
    }
  }
  if (!state.Settle(roots)) return Error(Errc::kCorruption, "the placement data is incomplete");
  return state;
}

std::vector<std::pair<std::string, std::string>> RowsOf(const RebuiltPlacement& rebuilt) {
  const ShardMap& map = rebuilt.map;
  Settings settings;
  settings.replicas = rebuilt.replicas;
  std::map<std::string, std::string> rows;
  rows[HeadRowKey()] = Encode(Head{map.cluster, map.version, settings, rebuilt.last_move});
  rows[RowKey(rebuilt.node.id)] = Encode(rebuilt.node);
  rows[RowKey(DecreeKey{rebuilt.first_decree.slot, 0})] = Encode(rebuilt.first_decree);
  std::vector<ShardId> shards = map.Ids();
  shards.push_back(kPlacementShard);
  for (const ShardId id : shards) {
    rows[RowKey(id)] = Encode(ShardRecord{*map.Find(id), rebuilt.last_replica, {}, id});
  }
  if (!map.children.empty()) rows[kRootsRow] = Encode(map.ranges().roots());
  const upgrade::PlacementRules rules = upgrade::RulesOfPlacement(rebuilt.format_level);
  if (rules.records_level) rows[kFormatLevelRow] = Encode(rebuilt.format_level);
  if (rules.verifies_by_checksums) rows[kMoveVerifyRow] = Encode(MoveVerify::kChecksums);
  if (map.store != StoreStatus()) rows[kStoreRow] = Encode(StoreRecord{map.store});
  if (rebuilt.splits) rows[kSplitSettingsRow] = Encode(SplitSettings{.automatic = true});
  if (rebuilt.tokens.version.slot != 0) rows[kTokensRow] = Encode(rebuilt.tokens.version.slot);
  for (const TokenEntry& token : rebuilt.tokens.tokens) {
    rows[kTokensRow + token.name] = Encode(token);
  }
  return {rows.begin(), rows.end()};
}

}  // namespace decree::rebalance
