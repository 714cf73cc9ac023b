#include "kv/base/c_locale.h"

#include <array>

#include "kv/base/check.h"

namespace decree {

std::string FormatDecimal(double value, int precision, std::chars_format format) {
  std::array<char, 352> text{};  // the largest double has 309 digits
  const auto [end, error] = std::to_chars(text.begin(), text.end(), value, format, precision);
  DECREE_CHECK(error == std::errc());
  return {text.begin(), end};
}

std::string AsciiLower(std::string text) {
  for (char& c : text) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return text;
}

}  // namespace decree
