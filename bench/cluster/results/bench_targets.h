// What the project set out to reach, and whether a report of a benchmark reaches it. Ratios of one
// run on one machine but for those to Redis, which was measured on the same kind of machine.
#pragma once

#include <string>
#include <vector>

#include "client/cli/output.h"

namespace decree::cli {

struct Target {
  std::string name;
  std::string wanted;   // "<= 1.3"
  json::value reached;  // null: nothing was measured
  bool met = false;
  std::string label = {};  // for display; `name` identifies the target in JSON and plain output
};

std::vector<Target> RebalanceTargets(const json::object& report);
std::vector<Target> MoveTargets(const json::object& report);
json::array TargetsJson(const std::vector<Target>& targets);
Table TargetsTable(const std::vector<Target>& targets, Format format = Format::kTable);
bool AllMet(const std::vector<Target>& targets);

// Resharding of 103 MiB in a Redis 7 cluster of three masters and three replicas on a machine with
// two cores, in MiB/s: under 40 % of its full load, and its best, idle with a pipeline of 100 keys
// (the table in docs/benchmarks.md).
inline constexpr double kRedisLoadedMibPerS = 5.9;
inline constexpr double kRedisIdleMibPerS = 28.8;

}  // namespace decree::cli
