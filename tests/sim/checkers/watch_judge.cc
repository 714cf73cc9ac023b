#include "tests/sim/checkers/watch_judge.h"

#include <algorithm>

#include "kv/api/shard_map.h"

namespace decree::sim {
namespace {

std::string Words(const DoneWrite& write) {
  return (write.put ? "the put of " : "the delete of ") + write.key + " at version " +
         std::to_string(write.version);
}

bool MayExpire(const std::string& key) {
  return key.starts_with("ttl") || key.ends_with("-ttl") || key == "lock";
}

}  // namespace

void WatchJudge::Wrote(ShardId shard, const DoneWrite& write) {
  writes_[shard].emplace(write.version, write);
}

void WatchJudge::AsksForValues(Reader& reader) const {
  for (const auto& [shard, writes] : writes_) {
    if (!writes.empty()) reader.replaced[shard] = writes.rbegin()->first;
  }
}

void WatchJudge::Begins(Reader& reader) const {
  reader.there.clear();
  reader.syncing = reader.initial;
  reader.initial_versions.clear();
  reader.absent_since.clear();
  for (std::uint32_t i = 0; i < shards_; ++i) {
    const auto writes = writes_.find(ShardId{i});
    const bool any = writes != writes_.end() && !writes->second.empty();
    reader.told[ShardId{i}] = any ? writes->second.rbegin()->first : 0;
  }
}

const DoneWrite* WatchJudge::FirstOwed(const Reader& reader, ShardId shard,
                                       std::uint64_t below) const {
  const auto writes = writes_.find(shard);
  if (writes == writes_.end() || reader.told.empty()) return nullptr;
  auto write = writes->second.upper_bound(reader.told.at(shard));
  for (; write != writes->second.end() && write->first < below; ++write) {
    const std::string& key = write->second.key;
    const auto absent = reader.absent_since.find(key);
    if (absent != reader.absent_since.end() && write->first <= absent->second) continue;
    if (reader.Wants(key) && write->first > reader.InitialVersionOf(key)) return &write->second;
  }
  return nullptr;
}

std::string WatchJudge::Owed(const Reader& reader) const {
  if (reader.syncing) return "the end of its initial values";
  for (const auto& [shard, writes] : writes_) {
    if (const DoneWrite* owed = FirstOwed(reader, shard, UINT64_MAX)) return Words(*owed);
  }
  return {};
}

// A write from before the watch began may be missing from the values only if its event follows.
void WatchJudge::Synced(Reader& reader) {
  if (!reader.syncing) return world_.Fail("the watch of " + reader.name + " was synced twice");
  reader.syncing = false;
  for (const auto& [shard, writes] : writes_) {
    std::uint64_t& told = reader.told[shard];
    std::map<std::string, std::uint64_t> missing;  // the first such write of each key
    for (const auto& [version, write] : writes) {
      const std::uint64_t seen = reader.InitialVersionOf(write.key);
      if (!reader.Wants(write.key) || version <= seen) continue;
      if (seen == 0 && (!write.put || MayExpire(write.key))) {
        missing.erase(write.key);  // explains its absence
        reader.absent_since[write.key] = version;
      } else {
        missing.emplace(write.key, version);
      }
    }
    for (const auto& [key, version] : missing) told = std::min(told, version - 1);
  }
}

void WatchJudge::Took(Reader& reader, const WatchItem& item) {
  if (item.kind == WatchItemKind::kReset) return Begins(reader);
  if (item.kind == WatchItemKind::kSynced) return Synced(reader);
  ++judged_;
  const ShardId shard = ShardOf(item.key, shards_);
  const bool put = item.kind == WatchItemKind::kPut;
  const std::string who = "the watch of " + reader.name;
  const auto write = writes_[shard].find(item.version);
  const bool known = write != writes_[shard].end();
  if (known && write->second.hash != HashOfWrite(put, item.key, item.value)) {
    world_.Fail(who + " was told something else than " + Words(write->second));
  }
  if (!reader.Wants(item.key)) world_.Fail(who + " was told of the foreign key " + item.key);
  if (known && item.expiry.expired)
    world_.Fail(who + " took for an expiry " + Words(write->second));
  if (!known && (put || !MayExpire(item.key))) {
    world_.Fail(who + " was told of a write of " + item.key + " that nobody made");
  }
  if (reader.syncing) {
    if (!put || !reader.initial_versions.emplace(item.key, item.version).second) {
      world_.Fail(who + " got a change of " + item.key + " among its initial values");
    }
    return;
  }
  if (item.version <= std::max(reader.InitialVersionOf(item.key), reader.replaced[shard])) {
    world_.Fail(who + " went back behind the initial value of " + item.key);
  }
  if (item.version <= reader.told[shard]) return;  // again
  if (const DoneWrite* owed = FirstOwed(reader, shard, item.version)) {
    world_.Fail(who + " was not told of " + Words(*owed));
  }
  reader.told[shard] = item.version;
  reader.absent_since.erase(item.key);
  const auto there = reader.there.find(item.key);
  if (known && put && write->second.created && there != reader.there.end() && there->second) {
    world_.Fail(who + " was not told that " + item.key + " expired before version " +
                std::to_string(item.version));
  }
  reader.there[item.key] = put;
}

}  // namespace decree::sim
