// Checks transactions over append-only lists for strict serializability, as Elle does (Kingsbury
// and Alvaro, 2020). Every element is unique, so the longest read of a key gives the order of its
// writes, and with it the dependencies between transactions: write-write, write-read, read-write
// and real-time order. They must have no cycle.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace decree::linearizability {

using List = std::vector<std::uint64_t>;

enum class Outcome : std::uint8_t { kUnknown, kCommitted, kAborted };

// A transaction with an unknown outcome counts as committed if one of its elements was read. It may
// have taken effect at any time after its call.
struct ListTransaction {
  std::string name;
  Outcome outcome = Outcome::kUnknown;
  std::uint64_t called = 0;
  std::uint64_t answered = 0;                    // only if it committed
  std::map<std::string, List> reads;             // before its own appends; void unless it commits
  std::map<std::string, std::uint64_t> appends;  // by key
};

// The first anomaly, in words. Empty: there is none.
std::string FindListAnomaly(const std::vector<ListTransaction>& history);

}  // namespace decree::linearizability
