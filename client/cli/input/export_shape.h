// Tells whether `decree export` could have written a file as TSV. Such a file has no header and
// holds raw bytes, which may resemble any other format.
#pragma once

#include <string_view>

namespace decree::cli::input {

// Whether every line is a key, one tab and a value, with valid escapes and no CR.
bool HasExportShape(std::string_view content, bool complete);

// Whether the line is "key" and "value" in another case, order or quoting. It is then taken for a
// header, so an export must not start with it.
bool RespellsKeyAndValue(std::string_view line);

// Whether content of an export's shape starts with such a line, and neither binary data nor the
// order of its keys shows that it is an export.
bool StartsWithHeader(std::string_view content);

}  // namespace decree::cli::input
