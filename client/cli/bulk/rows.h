// Records, and the rows that `decree export` writes for them. client/cli/input reads them.
#pragma once

#include <boost/json.hpp>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/bulk/record.h"

namespace decree::cli {

using bulk::Record;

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

// Without the final line ending. TSV omits the expiry, and has a backslash before what a
// spreadsheet might take for the start of a formula.
std::string ToLine(RecordFormat format, const Record& record);

}  // namespace decree::cli
