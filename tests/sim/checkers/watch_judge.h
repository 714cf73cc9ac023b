// What those who watch are told, held against what was applied: every put and delete of their keys
// comes, in the order of its shard, and nothing else does. What comes again says the same.
//
// No result tells of keys that expire. But one that is put where there is none was deleted before.
//
// Initial values stand in for the writes up to their versions. Any write that they do not reflect
// is owed, however early it was. No event is older than they are, not even after a resume.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "kv/routing/watch/watch_page.h"
#include "tests/sim/checkers/applied_checker.h"
#include "tests/sim/env/world.h"

namespace decree::sim {

class WatchJudge {
 public:
  WatchJudge(World& world, std::uint32_t shards) : world_(world), shards_(shards) {}

  struct Reader {
    std::string name;
    std::string prefix;
    std::map<ShardId, std::uint64_t> told;  // versions up to these; none: it has not begun
    std::map<std::string, bool> there;      // keys, as far as it was told
    bool exact = false;                     // the prefix is a key
    bool initial = false;                   // it asks for initial values
    bool syncing = false;                   // they are arriving
    std::map<std::string, std::uint64_t> initial_versions = {};
    std::map<ShardId, std::uint64_t> replaced = {};  // by the initial values: versions up to these
    // For keys that the values lack and that have had no event since: the write that explains it.
    std::map<std::string, std::uint64_t> absent_since = {};

    bool Wants(const std::string& key) const {
      return exact ? key == prefix : key.starts_with(prefix);
    }
    std::uint64_t InitialVersionOf(const std::string& key) const {
      const auto found = initial_versions.find(key);
      return found == initial_versions.end() ? 0 : found->second;
    }
  };

  void Wrote(ShardId shard, const DoneWrite& write);
  // Before it asks for initial values: they will reflect all writes so far.
  void AsksForValues(Reader& reader) const;
  // The watch has begun, or was told to begin anew: what is written from now on is owed to it.
  void Begins(Reader& reader) const;
  void Took(Reader& reader, const WatchItem& item);
  // The first write that it was not told of; nothing: there is none.
  std::string Owed(const Reader& reader) const;
  std::uint64_t judged() const { return judged_; }  // events

 private:
  void Synced(Reader& reader);
  const DoneWrite* FirstOwed(const Reader& reader, ShardId shard, std::uint64_t below) const;

  World& world_;
  const std::uint32_t shards_;
  std::map<ShardId, std::map<std::uint64_t, DoneWrite>> writes_;  // by version
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
