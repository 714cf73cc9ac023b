#include "client/cli/bench_machine.h"

#include <fcntl.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <fstream>
#include <thread>

#include "client/cli/child_process.h"

namespace decree::cli {
namespace {

using Clock = std::chrono::steady_clock;

std::string ProcessorName() {
  std::ifstream info("/proc/cpuinfo");
  for (std::string line; std::getline(info, line);) {
    if (line.starts_with("model name")) return line.substr(line.find(':') + 2);
  }
  return "unknown";
}

}  // namespace

json::object MachineJson(std::optional<double> sync_us) {
  utsname name{};
  uname(&name);
  return {{"cpus", std::thread::hardware_concurrency()},
          {"processor", ProcessorName()},
          {"kernel", name.release},
          {"rocksdb", DECREE_ROCKSDB_BUILD},
          {"fdatasync_4k_median_us", ToJson(sync_us)}};
}

double MeasureSync(const std::string& directory) {
  constexpr int kTimes = 51;
  const std::string path = directory + "/sync-probe";
  const int file = open(path.c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0600);
  if (file < 0) return 0;
  const std::string block(4096, 's');
  std::vector<double> took;
  for (int i = 0; i < kTimes; ++i) {
    const auto began = Clock::now();
    const ssize_t written = pwrite(file, block.data(), block.size(), i * 4096);
    if (written < 0 || fdatasync(file) != 0) break;
    took.push_back(std::chrono::duration<double, std::micro>(Clock::now() - began).count());
  }
  close(file);
  unlink(path.c_str());
  std::sort(took.begin(), took.end());
  return Median(took);
}

json::object DaemonConfig(std::vector<std::string> command, const std::string& path) {
  constexpr std::string_view kTold[] = {"leases",          "heartbeat-ms",    "election-min-ms",
                                        "lease-ms",        "lease-drift-ppm", "sleep-after-ms",
                                        "election-max-ms", "workers",         "compare-every-s"};
  command.emplace_back("--print-config");
  auto process = ChildProcess::Start(command, path);
  if (!process) return {};
  for (int i = 0; i < 500 && process->Running(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  json::object config;
  std::ifstream lines(path);
  for (std::string line; std::getline(lines, line);) {
    const std::size_t equals = line.find(" = ");
    const std::size_t end = line.find("  # ");  // where the value came from
    if (equals == std::string::npos || end == std::string::npos || end < equals) continue;
    const std::string name = line.substr(0, equals);
    if (std::find(std::begin(kTold), std::end(kTold), name) == std::end(kTold)) continue;
    boost::system::error_code bad;
    const std::string value = line.substr(equals + 3, end - equals - 3);
    config[name] = json::parse(value, bad);
    if (bad) config[name] = value;
  }
  return config;
}

double Median(const std::vector<double>& sorted) {
  return sorted.empty() ? 0 : sorted[sorted.size() / 2];
}

std::string Digits(std::optional<double> value, int digits) {
  return value ? std::format("{:.{}f}", *value, digits) : "-";
}

}  // namespace decree::cli
