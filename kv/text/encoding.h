// Recognizes the encoding of a text file and converts UTF-16 to UTF-8.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace decree::text {

// kUtf8 input is never validated or converted, so it also carries arbitrary bytes.
enum class Encoding { kUtf8, kUtf16Le, kUtf16Be };

std::string_view EncodingName(Encoding encoding);  // "UTF-16LE"
std::string_view ByteOrderMark(Encoding encoding);

// From a file's first bytes: its byte-order mark, or else the zero bytes of ASCII text in UTF-16.
Encoding DetectEncoding(std::string_view head);

// Converts a stream that arrives in pieces of any size.
class Decoder {
 public:
  explicit Decoder(Encoding encoding) : encoding_(encoding) {}

  // Appends UTF-8. Returns false at an unpaired surrogate, after appending the text before it.
  bool Append(std::string_view bytes, std::string& out);
  // Whether the input so far ends between two characters.
  bool complete() const { return !first_byte_ && high_surrogate_ == 0; }

 private:
  bool AppendUnit(std::uint32_t unit, std::string& out);

  Encoding encoding_;
  std::optional<std::uint32_t> first_byte_;
  std::uint32_t high_surrogate_ = 0;
};

}  // namespace decree::text
