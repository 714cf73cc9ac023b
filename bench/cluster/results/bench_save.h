// Reports of benchmarks as files: JSON for programs, a page for people.
#pragma once

#include <string>
#include <string_view>

#include "client/cli/output.h"
#include "decree/result.h"

namespace decree::cli {

// Of bench/report, without a report in it: written by embed.cmake there.
extern const std::string_view kBenchPage;

// Fails as SaveReport would, but changes nothing. An empty name is no file.
Status CheckWritable(const std::string& file);
// Writes those that are named; kIo names one that cannot be written.
Status SaveReport(const json::object& report, const std::string& json_file,
                  const std::string& html_file);
// One page of several reports of one benchmark: medians and spread, and two of them side by side.
Status SavePage(const std::vector<std::string>& json_files, const std::string& html_file);

}  // namespace decree::cli
