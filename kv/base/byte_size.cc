#include "kv/base/byte_size.h"

#include <charconv>
#include <cmath>
#include <string>

#include "kv/base/c_locale.h"

namespace decree {
namespace {

constexpr std::uint64_t kMaxByteSize = std::uint64_t{1} << 62;

std::optional<double> BytesPerUnit(std::string unit) {
  unit = AsciiLower(std::move(unit));
  if (unit.empty() || unit == "b") return 1;
  const std::size_t prefix = std::string_view("kmgt").find(unit.front());
  const std::string suffix = unit.substr(1);
  const bool binary = suffix.empty() || suffix == "i" || suffix == "ib";
  if (prefix == std::string_view::npos || (!binary && suffix != "b")) return std::nullopt;
  return std::pow(binary ? 1024.0 : 1000.0, static_cast<double>(prefix + 1));
}

}  // namespace

std::optional<std::uint64_t> ParseByteSize(std::string_view text) {
  const std::string digits(text.substr(0, text.find_first_not_of("0123456789.")));
  std::string_view unit = text.substr(digits.size());
  if (unit.starts_with(' ')) unit.remove_prefix(1);
  double number = 0;
  const char* const end = digits.data() + digits.size();
  const auto parsed = std::from_chars(digits.data(), end, number);
  const std::optional<double> scale = BytesPerUnit(std::string(unit));
  if (parsed.ec != std::errc() || parsed.ptr != end || !scale) return std::nullopt;
  if (number * *scale >= static_cast<double>(kMaxByteSize)) return std::nullopt;
  return static_cast<std::uint64_t>(number * *scale);
}

}  // namespace decree
