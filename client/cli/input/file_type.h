// Recognizes files that do not hold records, so that they are refused before the first write.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/cli/input/record_source.h"

namespace decree::cli::input {

bool IsGzip(std::string_view head);
bool IsTar(std::string_view head);
// Whether it is UTF-8 without control characters other than tabs and line endings.
bool IsPlainText(std::string_view bytes);

// Each error names the type of the file, and how to get records out of it.
Status RejectKnownBinaryFile(std::string_view head);
Status RejectOtherBinaryFile(std::string_view head);  // must not be UTF-16
// Text that happens to contain separators. The first `skip` lines are not inspected.
Status RejectOtherText(const Sample& sample, std::uint64_t skip);

}  // namespace decree::cli::input
