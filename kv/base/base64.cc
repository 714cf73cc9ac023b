#include "kv/base/base64.h"

#include <array>
#include <cstdint>

namespace decree {
namespace {

constexpr std::string_view kAlphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::uint8_t kNoDigit = 64;
constexpr auto kDigitOfByte = [] {
  std::array<std::uint8_t, 256> digits{};
  digits.fill(kNoDigit);
  for (std::uint8_t digit = 0; digit < kNoDigit; ++digit) {
    digits[static_cast<unsigned char>(kAlphabet[digit])] = digit;
  }
  return digits;
}();

}  // namespace

std::string ToBase64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4, '=');
  char* out = text.data();
  const auto encode = [&out](std::string_view three, std::size_t digits) {
    std::uint32_t group = 0;
    for (std::size_t j = 0; j < 3; ++j) {
      group = (group << 8) | (j + 1 < digits ? static_cast<unsigned char>(three[j]) : 0u);
    }
    for (std::size_t j = 0; j < digits; ++j) *out++ = kAlphabet[(group >> (18 - 6 * j)) & 63];
  };
  for (; bytes.size() >= 3; bytes.remove_prefix(3)) encode(bytes, 4);
  if (!bytes.empty()) encode(bytes, bytes.size() + 1);
  return text;
}

std::optional<std::string> FromBase64(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  for (int padding = 0; padding < 2 && text.ends_with('='); ++padding) text.remove_suffix(1);
  std::string bytes;
  bytes.reserve(text.size() / 4 * 3 + 2);
  std::uint32_t group = 0;
  int bits = 0;
  for (const char c : text) {
    const std::uint8_t digit = kDigitOfByte[static_cast<unsigned char>(c)];
    if (digit == kNoDigit) return std::nullopt;
    group = (group << 6) | digit;
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    bytes.push_back(static_cast<char>((group >> bits) & 0xFF));
  }
  return bytes;
}

}  // namespace decree
