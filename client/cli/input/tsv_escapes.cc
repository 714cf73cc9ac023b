#include "client/cli/input/tsv_escapes.h"

#include "client/cli/input/record_source.h"
#include "client/cli/output.h"

namespace decree::cli::input {

Status DecodeEscapes(std::string& cell) {
  using std::string_view_literals::operator""sv;
  constexpr std::string_view kNames = "tnrbfv0\\'\"=+-@";
  constexpr std::string_view kBytes = "\t\n\r\b\f\v\0\\'\"=+-@"sv;
  std::size_t size = 0;
  for (std::size_t i = 0; i < cell.size(); ++i, ++size) {
    cell[size] = cell[i];
    if (cell[i] != '\\') continue;
    if (++i == cell.size()) return Invalid("incomplete escape");
    const std::size_t at = kNames.find(cell[i]);
    // Databases read \012 as an octal number but never write one.
    const bool octal = cell[i] == '0' && cell[i + 1] >= '0' && cell[i + 1] <= '9';
    if (at == std::string_view::npos || octal) {
      return Invalid("unknown escape \\" + Printable({&cell[i], 1}));
    }
    cell[size] = kBytes[at];
  }
  cell.resize(size);
  return {};
}

}  // namespace decree::cli::input
