// Records, and the rows that `decree export` writes for them. client/cli/input reads them.
#pragma once

#include <boost/json.hpp>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/cli/bulk/cluster_time.h"

namespace decree::cli {

struct Record {
  std::string key;
  std::string value;
  // At most one of these is set; zero means that the record never expires.
  std::int64_t expires_at_ms = 0;    // since 1970
  std::chrono::milliseconds ttl{0};  // from the time of the write
};

// The TTL to write the record with now. Zero: none. Negative: it has expired.
std::chrono::milliseconds RemainingTtl(const Record& record, const ClusterTime& time);

// {"key","value"}; fields that are not UTF-8 are base64 under the name with the suffix.
boost::json::object KeyValueJson(const std::string& key, const std::string& value,
                                 const std::string& suffix);

// Tabs, line ends and backslashes become \t, \n, \r and \\.
std::string EscapeTsv(std::string_view bytes);

// Whether a spreadsheet might evaluate the cell, were it not for apostrophes at its start. A CSV
// export adds one apostrophe to each such cell that is not a plain number, which is reversible.
bool LooksLikeFormula(std::string_view cell);

enum class RecordFormat { kJsonLines, kTsv, kCsv };

inline constexpr std::string_view kCsvHeader = "key,value,expires_at,enc\n";

// Without the final line ending. TSV omits the expiry.
std::string ToLine(RecordFormat format, const Record& record);

}  // namespace decree::cli
