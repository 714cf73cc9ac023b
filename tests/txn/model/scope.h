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
#include "kv/api/shard_map.h"
#include "kv/api/transaction.h"

namespace decree::txn::model {

inline constexpr std::size_t kShards = 3;  // each has one key
inline constexpr std::size_t kMaxClients = 4;
inline constexpr std::size_t kMaxBatchClients = 2;
inline constexpr unsigned kMaxAttempts = 4;

const ShardMap& Map();
const std::string& KeyOf(std::size_t shard);  // "a...", "b..." and "c..."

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
  unsigned ticks = 0;  // of each shard's clock
  Flaw flaw = Flaw::kNone;
  bool small = false;  // the unit test searches it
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
