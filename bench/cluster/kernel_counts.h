// What the kernel counts: processor time and memory of processes, bytes that a disk took.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace decree::cli {

// User and system time of all threads since the processes began, in microseconds, together. A
// process that is gone counts nothing.
double CpuUsOf(const std::vector<pid_t>& processes);
// 0 for a process that is gone.
std::uint64_t ResidentBytesOf(pid_t process);
// What the disk under this directory took since the machine started, from whatever program; 0: not
// known. A process's own count (/proc/PID/io) will not do: it has whole folios of the page cache,
// up to 2 MiB for a write of a few bytes.
std::uint64_t BytesWrittenUnder(const std::string& directory);

// From the text of /proc/PID/stat, in ticks.
std::uint64_t CpuTicksOf(std::string_view stat);
// From the text of /sys/dev/block/MAJOR:MINOR/stat.
std::uint64_t BytesWrittenOf(std::string_view stat);

}  // namespace decree::cli
