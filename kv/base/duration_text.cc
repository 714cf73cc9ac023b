#include "kv/base/duration_text.h"

#include <charconv>
#include <cmath>
#include <limits>

namespace decree {
namespace {

std::optional<double> MillisecondsPer(std::string_view unit) {
  if (unit == "ms") return 1;
  if (unit == "s") return 1000;
  if (unit == "m") return 60'000;
  if (unit == "h") return 3'600'000;
  if (unit == "d") return 86'400'000;
  return std::nullopt;
}

}  // namespace

std::optional<double> ParseMilliseconds(std::string_view text) {
  double sum = 0;
  double last_scale = std::numeric_limits<double>::infinity();
  do {
    double number = 0;
    const auto [end, error] =
        std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
    if (error != std::errc() || !std::isfinite(number) || number < 0) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    const std::string_view unit = text.substr(0, text.find_first_of("0123456789."));
    const std::optional<double> scale = MillisecondsPer(unit);
    if (!scale || *scale >= last_scale) return std::nullopt;  // "1m30m" is a typing error
    last_scale = *scale;
    sum += number * *scale;
    text.remove_prefix(unit.size());
  } while (!text.empty());
  return sum;
}

}  // namespace decree
