#include "tests/sim/checkers/watch_judge.h"

#include "kv/api/shard_map.h"

namespace decree::sim {
namespace {

std::string Words(const DoneWrite& write) {
  return (write.put ? "the put of " : "the delete of ") + write.key + " at version " +
         std::to_string(write.version);
}

}  // namespace

void WatchJudge::Wrote(ShardId shard, const DoneWrite& write) {
  writes_[shard].emplace(write.version, write);
}

void WatchJudge::Begins(Reader& reader) const {
  reader.there.clear();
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
    if (write->second.key.starts_with(reader.prefix)) return &write->second;
  }
  return nullptr;
}

std::string WatchJudge::Owed(const Reader& reader) const {
  for (const auto& [shard, writes] : writes_) {
    if (const DoneWrite* owed = FirstOwed(reader, shard, UINT64_MAX)) return Words(*owed);
  }
  return {};
}

void WatchJudge::Took(Reader& reader, const WatchItem& item) {
  if (item.kind == WatchItemKind::kReset) return Begins(reader);
  ++judged_;
  const ShardId shard = ShardOf(item.key, shards_);
  const bool put = item.kind == WatchItemKind::kPut;
  const std::string who = "the watch of " + reader.name;
  const auto write = writes_[shard].find(item.version);
  const bool known = write != writes_[shard].end();
  if (known && write->second.hash != HashOfWrite(put, item.key, item.value)) {
    world_.Fail(who + " was told something else than " + Words(write->second));
  }
  const bool expires = item.key.starts_with("ttl") || item.key == "lock";
  if (!known && (put || !expires)) {
    world_.Fail(who + " was told of a write of " + item.key + " that nobody made");
  }
  if (item.version <= reader.told[shard]) return;  // again
  if (const DoneWrite* owed = FirstOwed(reader, shard, item.version)) {
    world_.Fail(who + " was not told of " + Words(*owed));
  }
  reader.told[shard] = item.version;
  const auto there = reader.there.find(item.key);
  if (known && put && write->second.created && there != reader.there.end() && there->second) {
    world_.Fail(who + " was not told that " + item.key + " expired before version " +
                std::to_string(item.version));
  }
  reader.there[item.key] = put;
}

}  // namespace decree::sim
