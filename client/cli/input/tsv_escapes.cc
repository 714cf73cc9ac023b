#include "client/cli/input/tsv_escapes.h"

#include "client/cli/input/record_source.h"
#include "client/cli/output.h"

namespace decree::cli::input {
namespace {

// In C:\bin, .\files and \\host\var the backslashes are data. A database would have doubled them.
bool HasWindowsPath(std::string_view cell) {
  for (std::size_t at = cell.find(":\\"); at != std::string_view::npos;
       at = cell.find(":\\", at + 1)) {
    const bool drive = at == 1 || (at > 1 && (cell[at - 2] == ' ' || cell[at - 2] == '"'));
    if (drive && cell.substr(at + 2, 1) != "\\") return true;
  }
  const auto starts_once = [cell](std::string_view start) {
    return cell.starts_with(start) && cell.substr(start.size(), 1) != "\\";
  };
  return starts_once(".\\") || starts_once("..\\") || starts_once("\\\\");
}

}  // namespace

Result<bool> DecodeEscapes(std::string& cell) {
  using std::string_view_literals::operator""sv;
  constexpr std::string_view kNames = "tnr\\bfv0'";
  constexpr std::string_view kBytes = "\t\n\r\\\b\f\v\0'"sv;
  constexpr std::size_t kExportEscapes = 4;
  const bool path = HasWindowsPath(cell);
  bool of_database = false;
  std::size_t size = 0;
  for (std::size_t i = 0; i < cell.size(); ++i, ++size) {
    cell[size] = cell[i];
    if (cell[i] != '\\') continue;
    if (++i == cell.size()) return Invalid("incomplete escape");
    const std::size_t at = kNames.find(cell[i]);
    // Databases read \012 as an octal number but never write one.
    const bool octal = cell[i] == '0' && cell[i + 1] >= '0' && cell[i + 1] <= '9';
    if (at == std::string_view::npos || octal || (path && at >= kExportEscapes)) {
      return Invalid("unknown escape \\" + Printable({&cell[i], 1}));
    }
    of_database = of_database || at >= kExportEscapes;
    cell[size] = kBytes[at];
  }
  cell.resize(size);
  return of_database;
}

}  // namespace decree::cli::input
