// What one search covers: the clients and their requests, and how much may go wrong.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/shard_ranges.h"
#include "kv/api/transaction.h"

namespace decree::txn::model {

inline constexpr std::size_t kShards = 3;  // each has one key, at least after the split
inline constexpr std::size_t kParent = 0;  // of a scope's split
inline constexpr std::size_t kChild = 2;
inline constexpr Depth kSplitDepth = 2;
inline constexpr std::size_t kMaxClients = 4;
inline constexpr std::size_t kMaxBatchClients = 2;
inline constexpr unsigned kMaxAttempts = 4;

const std::string& KeyOf(std::size_t index);  // "a...", "b..." and "c...", in the order of hashes
inline std::size_t IndexOfKey(std::string_view key) {
  return static_cast<std::size_t>(key[0] - 'a');
}

// Sends one batch across shards until it has an answer.
struct BatchClient {
  std::vector<BatchOp> ops;
  unsigned attempts = 1;          // of all its coordinators together
  std::uint64_t lifetime_ms = 0;  // the deadline passes at the home's next tick, or so many later
  bool keyed = false;             // it has an idempotency key, and a new session for every retry
  HomeRule home_rule = HomeRule::kHighestShard;
  std::optional<std::uint32_t> first_value_limit = std::nullopt;
};

// A rule that the model's driver breaks on purpose, to show that the search notices.
enum class Flaw : std::uint8_t {
  kNone,
  kReleasesWithoutAsking,
  kReadIgnoresLocks,
  kForgetsUnresolvedCommit,
  kRefusedDecideIsApplied,
  kRetriesWithoutSession,
  kReusesLogPosition,
  kNeverQueries,
  kHidesLastVersion,
  kSplitsWithIntents,
  kIgnoresDepth,
  kSnapshotIgnoresVersion,
  kSnapshotChecksLocksAtPin,
  kSnapshotConfirmsEarly,
};

struct Scope {
  std::string name;
  std::string about;
  std::vector<BatchOp> initial;  // puts
  std::vector<BatchClient> batches;
  std::vector<std::vector<BatchOp>> plain;  // for each client, single-key requests in their order
  // Crashes, lost calls and answers, duplicates, delayed queries and concurrent retries together.
  // Reordering, delays, aborts by a query, recovery and ticks are not counted.
  unsigned faults = 0;
  unsigned ticks = 0;   // of each shard's clock
  bool splits = false;  // keys a and b begin in one shard, which may split between them at any step
  bool snapshot = false;  // one more client takes a read snapshot of all shards, which do not split
  Flaw flaw = Flaw::kNone;
  bool small = false;  // the unit test searches it

  ShardRanges Ranges(bool has_split) const;
  ShardId LastOwnerOf(std::string_view key) const { return Ranges(true).Locate(key); }
};

const std::vector<Scope>& Scopes();
const Scope* FindScope(std::string_view name);

// The planted bugs (kv/base/bug_list.h) that the model finds, and a scope that shows each.
struct PlantedCase {
  std::string_view bug;
  std::string_view scope;
};
const std::vector<PlantedCase>& PlantedCases();

}  // namespace decree::txn::model
