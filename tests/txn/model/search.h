// Breadth-first search of all states of a scope, so that a trace to a violation is a shortest one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "tests/txn/model/scope.h"

namespace decree::txn::model {

struct SearchResult {
  std::size_t states = 0;
  std::uint64_t transitions = 0;
  bool complete = false;  // every reachable state was checked
  std::set<std::string> outcomes;
  std::string violation;  // empty: none
  std::string trace;      // to the violation: each action, and the shards after it
};

// A state takes about 140 bytes.
inline constexpr std::size_t kDefaultMaxStates = 30'000'000;

SearchResult Search(const Scope& scope, std::size_t max_states = kDefaultMaxStates);

}  // namespace decree::txn::model
