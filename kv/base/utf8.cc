#include "kv/base/utf8.h"

#include <boost/locale/utf.hpp>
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

// Bytes of the character that `bytes`, not empty, starts with; 0: it starts with none.
std::size_t CharacterAt(std::string_view bytes) {
  namespace utf = boost::locale::utf;
  const char* next = bytes.data();
  const utf::code_point point = utf::utf_traits<char>::decode(next, bytes.data() + bytes.size());
  if (point == utf::illegal || point == utf::incomplete) return 0;
  return static_cast<std::size_t>(next - bytes.data());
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
