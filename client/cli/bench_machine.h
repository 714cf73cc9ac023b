// What every report of a benchmark says of the machine, and how figures are written.
#pragma once

#include <string>
#include <vector>

#include "client/cli/output.h"

namespace decree::cli {

json::object MachineJson(std::optional<double> sync_us);
// Median fdatasync of 4 KiB into a new file in this directory, in microseconds; 0: not possible.
double MeasureSync(const std::string& directory);
// What decides how a node of this command behaves beside the cluster's settings: leases, times and
// the like, as it says itself. Its output goes to a file of that path. Empty: it did not say.
json::object DaemonConfig(std::vector<std::string> command, const std::string& path);
double Median(const std::vector<double>& sorted);  // 0 of nothing
std::string Digits(std::optional<double> value, int digits = 2);  // "-" of nothing

}  // namespace decree::cli
