// Finds the characters that would steer a terminal.
#pragma once

#include <cstddef>
#include <string_view>

namespace decree {

struct ControlCharacter {
  std::size_t bytes = 0;  // 0: not a control character
  unsigned code_point = 0;
};

// The control character with which `text`, which is not empty, begins.
inline ControlCharacter ControlAt(std::string_view text) {
  const auto byte = [text](std::size_t i) {
    return i < text.size() ? static_cast<unsigned>(static_cast<unsigned char>(text[i])) : 0U;
  };
  if (byte(0) < 0x20 || byte(0) == 0x7f) return {1, byte(0)};
  if (byte(0) == 0xC2 && byte(1) >= 0x80 && byte(1) <= 0x9F) return {2, byte(1)};
  if (byte(0) != 0xE2 || (byte(1) & 0xC0) != 0x80 || (byte(2) & 0xC0) != 0x80) return {};
  const unsigned point = 0x2000 | (byte(1) & 0x3F) << 6 | (byte(2) & 0x3F);
  const bool reorders =
      (point >= 0x202A && point <= 0x202E) || (point >= 0x2066 && point <= 0x2069);
  return reorders ? ControlCharacter{3, point} : ControlCharacter{};
}

}  // namespace decree
