// Opens a command's FILE argument: a path, or - for standard input.
#pragma once

#include <cstddef>
#include <iosfwd>
#include <memory>
#include <string>

#include "decree/result.h"
#include "kv/text/byte_source.h"

namespace decree::cli::input {

// The name for messages: the path, or "standard input".
std::string InputName(const std::string& file);

Result<std::unique_ptr<text::ByteSource>> OpenInput(const std::string& file,
                                                    std::istream& standard_input);

// All bytes of the input. kTooLarge as soon as it exceeds `max_bytes`.
Result<std::string> ReadInput(const std::string& file, std::istream& standard_input,
                              std::size_t max_bytes);

}  // namespace decree::cli::input
