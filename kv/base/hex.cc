#include "kv/base/hex.h"

#include <boost/algorithm/hex.hpp>
#include <iterator>

namespace decree {

std::string ToHex(std::string_view bytes) {
  std::string text(2 * bytes.size(), '0');
  boost::algorithm::hex_lower(bytes.begin(), bytes.end(), text.begin());
  return text;
}

void AppendHex64(std::string& text, std::uint64_t number) {
  boost::algorithm::hex_lower(&number, &number + 1, std::back_inserter(text));
}

std::string ToHex64(std::uint64_t number) {
  std::string text;
  AppendHex64(text, number);
  return text;
}

}  // namespace decree
