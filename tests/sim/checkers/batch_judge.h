// Pairs of keys with one {tag}, written by batches only: both put to one common value, or both
// deleted. So whoever sees both at one moment, as a page of their shard does, sees them equal:
// anything else is a batch of which a part was done.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/routing/operation.h"
#include "tests/sim/env/world.h"

namespace decree::sim {

class BatchJudge {
 public:
  explicit BatchJudge(World& world) : world_(world) {}

  static std::string TagOf(std::uint64_t pair) { return "{pair" + std::to_string(pair) + "}"; }
  static std::vector<std::string> KeysOf(const std::string& tag) { return {tag + "a", tag + "b"}; }

  // Looks at pages of a whole pair, and at nothing else.
  void Answered(const Operation& operation, const OperationResult& result);
  std::uint64_t judged() const { return judged_; }  // pairs

 private:
  World& world_;
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
