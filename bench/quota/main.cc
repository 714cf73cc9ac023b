// decree-bench-quota CORES PID...
//
// Makes running processes share a CPU quota, as `decree bench --node-cpu` does for its nodes.
// Prints "limited", and removes the cgroup when its input ends. The processes must have ended by
// then.
#include <cmath>
#include <iostream>
#include <limits>
#include <string>
#include <vector>

#include "bench/cluster/cpu_groups.h"

namespace {

using decree::cli::CpuGroups;

decree::Status Limit(double cores, const std::vector<std::string>& processes) {
  if (std::isnan(cores) || cores < CpuGroups::kMinCores || cores > CpuGroups::kMaxCores) {
    return decree::Error(decree::Errc::kInvalidArgument, "CORES must be from 0.05 to 1024");
  }
  const auto groups = CpuGroups::Create({cores});
  if (!groups) return groups.error();
  for (const std::string& process : processes) {
    if (decree::Status added = (*groups)->Add(0, process); !added) return added;
  }
  std::cout << "limited\n" << std::flush;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  try {
    const std::vector<std::string> arguments(argv, argv + argc);
    const double cores = std::stod(arguments.at(1));
    const decree::Status done = Limit(cores, {arguments.begin() + 2, arguments.end()});
    if (!done) std::cerr << done.error().detail() << '\n';
    return done ? 0 : 1;
  } catch (const std::exception& error) {
    std::cerr << "usage: decree-bench-quota CORES PID...: " << error.what() << '\n';
    return 2;
  }
}
