#include "server/node/control/state/catalog.h"

#include <string>

#include "kv/base/check.h"
#include "kv/upgrade/old_levels.h"

namespace decree::node {
namespace {

constexpr const char* kIdentityKey = "identity";
constexpr const char* kFormatLevelKey = "format";
constexpr const char* kMapKey = "map";
constexpr const char* kTokensKey = "tokens";
constexpr const char* kHistoryKey = "history";
constexpr const char* kClaimKey = "claim";
constexpr const char* kRemovedKey = "removed";
constexpr const char* kNewNodeKey = "new_node";
constexpr const char* kShellPrefix = "replica/";

std::string ShellKey(ReplicaKey key) { return kShellPrefix + ToString(key); }
std::string TombstoneKey(ShardId shard) { return "tombstone/" + ToString(shard); }

Error CorruptMetadata(const store::Disk& disk, const std::string& key) {
  return {Errc::kCorruption, disk.path() + ": metadata record '" + key + "' is corrupt"};
}

template <class T>
Result<std::optional<T>> LoadFact(store::Disk& disk, const std::string& key) {
  auto bytes = disk.GetMeta(key);
  if (!bytes) return bytes.error();
  if (!*bytes) return std::optional<T>();
  Result<T> fact = Decode<T>(**bytes);
  if (!fact) return CorruptMetadata(disk, key);
  return std::optional<T>(std::move(*fact));
}

}  // namespace

Result<std::optional<Identity>> Catalog::LoadIdentity() {
  return LoadFact<Identity>(*disk_, kIdentityKey);
}

Status Catalog::SaveIdentity(const Identity& identity) {
  return disk_->PutMeta(kIdentityKey, Encode(identity));
}

Result<std::optional<ClusterId>> Catalog::LoadClaim() {
  return LoadFact<ClusterId>(*disk_, kClaimKey);
}

Status Catalog::SaveClaim(ClusterId by) { return disk_->PutMeta(kClaimKey, Encode(by)); }

bool Catalog::WasRemoved() {
  const auto removed = LoadFact<bool>(*disk_, kRemovedKey);
  return removed && removed->has_value();
}

Status Catalog::SaveRemoval() { return disk_->PutMeta(kRemovedKey, Encode(true)); }

bool Catalog::IsNewNode() {
  const auto is_new = LoadFact<bool>(*disk_, kNewNodeKey);
  return is_new && is_new->has_value();
}

Status Catalog::SaveNewNode(bool is_new) {
  return is_new ? disk_->PutMeta(kNewNodeKey, Encode(true)) : disk_->DeleteMeta(kNewNodeKey);
}

Status Catalog::DropClaim() { return disk_->DeleteMeta(kClaimKey); }

Result<FormatLevel> Catalog::LoadFormatLevel() {
  const auto level = LoadFact<FormatLevel>(*disk_, kFormatLevelKey);
  if (!level) return level.error();
  return level->value_or(kUnrecordedLevel);
}

Status Catalog::SaveFormatLevel(FormatLevel level) {
  if (Status raised = disk_->RaiseFormatLevel(level); !raised) return raised;
  disk_->UseFormatLevel(level);
  const Result<FormatLevel> saved = LoadFormatLevel();
  if (!saved) return saved.error();
  return *saved == level ? Status() : disk_->PutMeta(kFormatLevelKey, Encode(level));
}

Result<std::vector<ReplicaShell>> Catalog::LoadShells() {
  auto facts = disk_->ListMeta(kShellPrefix);
  if (!facts) return facts.error();
  std::vector<ReplicaShell> shells;
  for (const auto& [key, bytes] : *facts) {
    Result<ReplicaShell> shell = Decode<ReplicaShell>(bytes);
    if (!shell) return CorruptMetadata(*disk_, key);
    shells.push_back(std::move(*shell));
  }
  return shells;
}

Result<std::optional<ReplicaShell>> Catalog::LoadShell(ReplicaKey key) {
  return LoadFact<ReplicaShell>(*disk_, ShellKey(key));
}

Status Catalog::SaveShell(const ReplicaShell& shell) {
  return disk_->PutMeta(ShellKey(shell.key), Encode(shell));
}

Status Catalog::SaveShells(const std::vector<ReplicaShell>& shells) {
  store::Disk::MetaBatch batch;
  for (const ReplicaShell& shell : shells) batch.emplace_back(ShellKey(shell.key), Encode(shell));
  return disk_->PutMetaBatch(batch);
}

Status Catalog::SaveShellAndTombstone(const ReplicaShell& shell) {
  DECREE_CHECK(shell.removed);
  const Result<ReplicaId> former = LoadTombstone(shell.key.shard);
  store::Disk::MetaBatch batch = {{ShellKey(shell.key), Encode(shell)}};
  if (former && *former < shell.key.replica) {  // SaveTombstone reports an unreadable one
    batch.emplace_back(TombstoneKey(shell.key.shard), Encode(shell.key.replica));
  }
  return disk_->PutMetaBatch(batch);
}

Status Catalog::DropShell(ReplicaKey key) { return disk_->DeleteMeta(ShellKey(key)); }

Result<ReplicaId> Catalog::LoadTombstone(ShardId shard) {
  auto removed = LoadFact<ReplicaId>(*disk_, TombstoneKey(shard));
  if (!removed) return removed.error();
  return removed->value_or(ReplicaId{});
}

Status Catalog::SaveTombstone(ShardId shard, ReplicaId removed) {
  auto former = LoadTombstone(shard);
  if (!former) return former.error();
  if (*former >= removed) return {};
  return disk_->PutMeta(TombstoneKey(shard), Encode(removed));
}

Result<std::optional<ShardMap>> Catalog::LoadMap() { return LoadFact<ShardMap>(*disk_, kMapKey); }

Status Catalog::SaveMap(const ShardMap& map) { return disk_->PutMeta(kMapKey, Encode(map)); }

Result<std::optional<rebalance::TokenList>> Catalog::LoadTokens() {
  return LoadFact<rebalance::TokenList>(*disk_, kTokensKey);
}

Status Catalog::SaveTokens(const rebalance::TokenList& tokens) {
  return disk_->PutMeta(kTokensKey, Encode(tokens));
}

Result<DiskHistory> Catalog::LoadHistory() {
  const auto history = LoadFact<DiskHistory>(*disk_, kHistoryKey);
  if (!history) return history.error();
  return history->value_or(DiskHistory{});
}

Status Catalog::SaveHistory(const DiskHistory& history) {
  return disk_->PutMeta(kHistoryKey, Encode(history));
}

}  // namespace decree::node
