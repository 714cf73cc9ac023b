// The file in which an unfinished import, export or backup keeps what a resume must know:
//
//   0 1                          the position if there are no options; it is not used
//   decree job 1
//   cluster 9f3c0a1b2d4e5f60
//   position 1200 7716372817263  of an import: the line and the digest up to it
//   option --prefix 752f         with its value in hex
//   check 0123456789abcdef       XXH3 of all earlier lines
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "decree/result.h"

namespace decree::cli {

// Values by long name, such as "--prefix". A flag has the value "true".
using JobOptions = std::map<std::string, std::string>;

// How far an import came: the lines up to here are written.
struct ImportPosition {
  std::uint64_t line = 0;
  std::uint64_t digest = 0;  // of all these lines, so that another file is not taken for this one
};

struct JobState {
  JobOptions options;
  std::uint64_t cluster = 0;  // 0: the job has done nothing yet, so any option may still change
  ImportPosition position;
};

// Returns nothing if there is no file. kCorruption: it is damaged, oversized or special.
Result<std::optional<JobState>> ReadJobState(const std::string& path);

// Replaces the file atomically and durably.
Status WriteJobState(const std::string& path, const JobState& state);
void RemoveJobState(const std::string& path);

}  // namespace decree::cli
