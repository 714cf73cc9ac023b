// Text conversions that ignore the locale, which belongs to the program around the library.
#pragma once

#include <charconv>
#include <string>

namespace decree {

// As printf's "%.*f", or "%.*g" for chars_format::general.
std::string FormatDecimal(double value, int precision,
                          std::chars_format format = std::chars_format::fixed);

std::string AsciiLower(std::string text);

}  // namespace decree
