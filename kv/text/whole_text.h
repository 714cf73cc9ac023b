// Reads small inputs whole: configuration, token and batch files, and values. Errors do not name
// the input; the caller does.
#pragma once

#include <cstddef>
#include <istream>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/text/byte_source.h"

namespace decree::text {

// kTooLarge as soon as the input exceeds `max_bytes`, without reading the rest.
Result<std::string> ReadBytes(ByteSource& source, std::size_t max_bytes);

// UTF-8 without a byte-order mark, from UTF-8 or from the encoding that such a mark declares. In a
// text without any LF, each CR becomes one, so callers need to handle only LF and CRLF.
Result<std::string> DecodeText(std::string_view bytes);

// ReadBytes, then DecodeText.
Result<std::string> ReadText(std::istream& in, std::size_t max_bytes);

// The number of the line that contains `offset`, from 1.
std::size_t LineAt(std::string_view text, std::size_t offset);

// "8 MiB", "64 KiB" or "100 bytes".
std::string LimitText(std::size_t bytes);

}  // namespace decree::text
