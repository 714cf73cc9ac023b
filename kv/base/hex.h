// Bytes and numbers as lower-case hexadecimal digits.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace decree {

inline constexpr std::size_t kHex64Digits = 16;

std::string ToHex(std::string_view bytes);
void AppendHex64(std::string& text, std::uint64_t number);
std::string ToHex64(std::uint64_t number);

// Takes exactly 16 digits, in either case.
inline std::optional<std::uint64_t> ParseHex64(std::string_view text) {
  if (text.size() != kHex64Digits) return std::nullopt;
  std::uint64_t number = 0;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data(), text.data() + text.size(), number, 16).ptr != end)
    return std::nullopt;
  return number;
}

}  // namespace decree
