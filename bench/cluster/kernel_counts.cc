#include "bench/cluster/kernel_counts.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <fstream>
#include <iterator>
#include <sstream>

namespace decree::cli {
namespace {

constexpr std::uint64_t kSectorBytes = 512;  // whatever the disk's own are

std::string ReadText(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

// Word number `index`, from 0; 0 if there is none.
std::uint64_t NumberAt(std::string_view text, int index) {
  std::istringstream words{std::string(text)};
  std::string skipped;
  for (int i = 0; i < index; ++i) words >> skipped;
  std::uint64_t number = 0;
  words >> number;
  return words ? number : 0;
}

}  // namespace

// The program's name in brackets may hold anything; behind it come the state, ten numbers, the user
// time and the system time.
std::uint64_t CpuTicksOf(std::string_view stat) {
  const std::size_t name_end = stat.rfind(')');
  if (name_end == std::string_view::npos) return 0;
  const std::string_view numbers = stat.substr(name_end + 1);
  return NumberAt(numbers, 11) + NumberAt(numbers, 12);
}

std::uint64_t BytesWrittenOf(std::string_view stat) { return NumberAt(stat, 6) * kSectorBytes; }

std::uint64_t ResidentBytesOf(pid_t process) {
  const std::string statm = ReadText("/proc/" + std::to_string(process) + "/statm");
  return NumberAt(statm, 1) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

double CpuUsOf(const std::vector<pid_t>& processes) {
  std::uint64_t ticks = 0;
  for (const pid_t process : processes) {
    ticks += CpuTicksOf(ReadText("/proc/" + std::to_string(process) + "/stat"));
  }
  return static_cast<double>(ticks) * 1e6 / static_cast<double>(sysconf(_SC_CLK_TCK));
}

std::uint64_t BytesWrittenUnder(const std::string& directory) {
  struct stat info {};
  if (stat(directory.c_str(), &info) != 0) return 0;
  return BytesWrittenOf(ReadText("/sys/dev/block/" + std::to_string(major(info.st_dev)) + ":" +
                                 std::to_string(minor(info.st_dev)) + "/stat"));
}

}  // namespace decree::cli
