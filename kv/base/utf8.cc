#include "kv/base/utf8.h"

#include <cstdint>
#include <cstring>
#include <utility>

namespace decree {
namespace {

constexpr std::size_t kWordBytes = sizeof(std::uint64_t);

bool StartsWithAsciiWord(std::string_view bytes) {
  if (bytes.size() < kWordBytes) return false;
  std::uint64_t word = 0;
  std::memcpy(&word, bytes.data(), kWordBytes);
  return (word & 0x8080'8080'8080'8080) == 0;
}

// Length of the sequence that starts with this byte, 0 if none does, and its least code point.
std::size_t SequenceLength(unsigned char first, std::uint32_t* least) {
  if (first < 0x80) return *least = 0, 1;
  if (first >= 0xC2 && first < 0xE0) return *least = 0x80, 2;
  if (first >= 0xE0 && first < 0xF0) return *least = 0x800, 3;
  if (first >= 0xF0 && first < 0xF5) return *least = 0x10000, 4;
  return 0;
}

// Bytes of the character that `bytes`, not empty, starts with; 0: it starts with none.
std::size_t CharacterAt(std::string_view bytes) {
  std::uint32_t least = 0;
  const auto first = static_cast<unsigned char>(bytes[0]);
  const std::size_t length = SequenceLength(first, &least);
  if (length == 0 || length > bytes.size()) return 0;
  std::uint32_t point = length == 1 ? first : first & (0xFFu >> (length + 1));
  for (std::size_t i = 1; i < length; ++i) {
    const auto next = static_cast<unsigned char>(bytes[i]);
    if ((next & 0xC0) != 0x80) return 0;
    point = (point << 6) | (next & 0x3Fu);
  }
  const bool surrogate = point >= 0xD800 && point <= 0xDFFF;
  return point < least || point > 0x10FFFF || surrogate ? 0 : length;
}

}  // namespace

bool IsUtf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t length = StartsWithAsciiWord(bytes) ? kWordBytes : CharacterAt(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

std::string ToUtf8(std::string bytes) {
  for (std::size_t at = 0; at < bytes.size();) {
    const std::size_t length = CharacterAt(std::string_view(bytes).substr(at));
    if (length == 0) bytes[at] = '?';
    at += length == 0 ? 1 : length;
  }
  return bytes;
}

std::string EscapeLineSeparators(std::string json) {
  constexpr std::pair<std::string_view, std::string_view> kEscapes[] = {
      {"\xC2\x85", "\\u0085"}, {"\xE2\x80\xA8", "\\u2028"}, {"\xE2\x80\xA9", "\\u2029"}};
  for (const auto& [raw, escape] : kEscapes) {
    std::string escaped;
    std::size_t from = 0;
    for (std::size_t at = json.find(raw); at != std::string::npos; at = json.find(raw, from)) {
      escaped.append(json, from, at - from).append(escape);
      from = at + raw.size();
    }
    if (from != 0) json = escaped.append(json, from);
  }
  return json;
}

}  // namespace decree
