// Backslash escapes in TSV: those of `decree export`, and those that databases write.
#pragma once

#include <string>
#include <string_view>

#include "decree/result.h"

namespace decree::cli::input {

inline constexpr std::string_view kNullCell = "\\N";  // of PostgreSQL's COPY and of MySQL

Status DecodeEscapes(std::string& cell);

}  // namespace decree::cli::input
