// What the project set out to reach, and whether a report of a benchmark reaches it. Every ratio
// compares figures of one run.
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

}  // namespace decree::cli
