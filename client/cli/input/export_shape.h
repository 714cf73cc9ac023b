// Tells whether `decree export` could have written a file as TSV. Such a file has no header and
// holds raw bytes, which may resemble any other format.
#pragma once

#include <string_view>

namespace decree::cli::input {

// Whether every line is a key, one tab and a value, with valid escapes and no CR.
bool HasExportShape(std::string_view content, bool complete);

}  // namespace decree::cli::input
