#include "client/cli/output.h"

#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <iostream>

#include "kv/base/check.h"
#include "kv/base/control_character.h"
#include "kv/base/json_numbers.h"
#include "kv/base/utf8.h"

namespace decree::cli {
namespace {

// Columns on the screen: UTF-8 continuation bytes take none.
std::size_t Width(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char c) {
    return (static_cast<unsigned char>(c) & 0xC0) != 0x80;
  }));
}

std::string HexEscaped(std::string_view bytes, bool non_ascii_too, bool keep_layout = false) {
  std::string shown;
  while (!bytes.empty()) {
    std::size_t escaped = ControlAt(bytes).bytes;
    if (non_ascii_too && static_cast<unsigned char>(bytes.front()) >= 0x80) escaped = 1;
    const bool layout = bytes.front() == '\n' || bytes.front() == '\t' || bytes.starts_with("\r\n");
    if (keep_layout && layout) escaped = 0;
    if (escaped == 0) shown += bytes.front();
    for (std::size_t i = 0; i < escaped; ++i) shown.append("\\x").append(ToHex(bytes.substr(i, 1)));
    bytes.remove_prefix(std::max<std::size_t>(escaped, 1));
  }
  return shown;
}

void PrintAligned(std::ostream& out, const std::vector<std::string>& row,
                  const std::vector<std::size_t>& widths) {
  std::string line;
  for (std::size_t i = 0; i < row.size(); ++i) {
    line += row[i];
    if (i + 1 < row.size()) line.append(widths[i] - Width(row[i]) + 2, ' ');
  }
  out << line << '\n';
}

void PrintTabs(std::ostream& out, const std::vector<std::string>& row) {
  for (std::size_t i = 0; i < row.size(); ++i) {
    out << (i == 0 ? "" : "\t") << HexEscaped(row[i], /*non_ascii_too=*/false);
  }
  out << '\n';
}

// With the two spaces that follow it.
std::size_t ColumnWidth(const Table& table, std::size_t column) {
  std::size_t width = Width(table.columns[column]);
  for (const auto& row : table.rows) width = std::max(width, Width(Printable(row[column])));
  return width + 2;
}

std::size_t StartOfLastColumn(const Table& table) {
  std::size_t start = 0;
  for (std::size_t i = 0; i + 1 < table.columns.size(); ++i) start += ColumnWidth(table, i);
  return start;
}

std::string Formatted(const char* format, double number, const char* unit) {
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), format, number, unit);
  return text.data();
}

}  // namespace

void PrintTable(std::ostream& out, Format format, const Table& table) {
  if (format == Format::kPlain) {
    for (const auto& row : table.rows) PrintTabs(out, row);
    return;
  }
  if (table.rows.empty() && !table.if_empty.empty()) {
    out << table.if_empty << '\n';
    return;
  }
  std::vector<std::vector<std::string>> lines;
  if (!table.columns.empty()) lines.push_back(table.columns);
  lines.insert(lines.end(), table.rows.begin(), table.rows.end());
  std::vector<std::size_t> widths;
  for (auto& line : lines) {
    widths.resize(std::max(widths.size(), line.size()));
    for (std::size_t i = 0; i < line.size(); ++i) {
      line[i] = Printable(line[i]);
      widths[i] = std::max(widths[i], Width(line[i]));
    }
  }
  for (const auto& line : lines) PrintAligned(out, line, widths);
}

bool FitTable(Table& table, std::size_t columns, const std::vector<std::string>& optional) {
  constexpr std::size_t kWantedRoom = 40;
  constexpr std::size_t kLeastRoom = 6;
  DECREE_CHECK(!table.columns.empty());
  const std::size_t last = table.columns.size() - 1;
  const std::size_t wanted = std::min(kWantedRoom, ColumnWidth(table, last) - 2);
  bool left_out = false;
  for (const std::string& name : optional) {
    if (StartOfLastColumn(table) + wanted <= columns) break;
    const auto at = std::ranges::find(table.columns, name) - table.columns.begin();
    DECREE_CHECK(at + 1 < std::ssize(table.columns));
    table.columns.erase(table.columns.begin() + at);
    for (auto& row : table.rows) row.erase(row.begin() + at);
    left_out = true;
  }
  const std::size_t start = StartOfLastColumn(table);
  const std::size_t room = std::max(columns, start + kLeastRoom) - start;
  for (auto& row : table.rows) {
    std::string& cell = row.back() = Printable(row.back());
    if (Width(cell) <= room) continue;
    // The cut is before the first byte of a character, because only that byte has a width.
    std::size_t cut = 0;
    for (std::size_t width = 0; (width += Width(cell.substr(cut, 1))) <= room - 3;) ++cut;
    cell = cell.substr(0, cut) + "...";
    left_out = true;
  }
  return left_out;
}

std::string CellText(const std::string& text) { return text.empty() ? "-" : text; }

std::string CellText(double number) {
  return Formatted(number == std::floor(number) ? "%.0f%s" : "%.1f%s", number, "");
}

std::string CellText(ShardId shard) {
  return shard == kPlacementShard ? "placement" : ToString(shard);
}

std::string WordedCell(const std::optional<std::string>& stored,
                       const std::optional<std::string>& worded, Format format) {
  return CellText(format == Format::kTable && worded && !worded->empty() ? worded : stored);
}

std::string Excerpt(std::string_view bytes) {
  constexpr std::size_t kMaxExcerptBytes = 200;
  if (bytes.size() <= kMaxExcerptBytes) return Printable(bytes);
  std::size_t cut = kMaxExcerptBytes;  // not inside a UTF-8 sequence, which has up to four bytes
  while (cut > kMaxExcerptBytes - 3 && (static_cast<unsigned char>(bytes[cut]) & 0xC0) == 0x80)
    --cut;
  return Printable(bytes.substr(0, cut)) + "...";
}

bool IsShardName(std::string_view text) {
  const bool digits =
      std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
  return text == "placement" || (digits && !text.empty() && text.size() <= 4);
}

ShardId ShardNamed(const std::string& name) {
  DECREE_CHECK(IsShardName(name));
  if (name == "placement") return kPlacementShard;
  return {static_cast<std::uint32_t>(std::stoul(name))};
}

void AddExpiry(json::object& object, std::optional<std::chrono::system_clock::time_point> expiry) {
  if (expiry) object["expires_at"] = expiry->time_since_epoch() / std::chrono::milliseconds(1);
}

std::string FormatBytes(double bytes) {
  const char* const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  std::size_t unit = 0;
  while (bytes >= 1024 && unit + 1 < std::size(units)) {
    bytes /= 1024;
    ++unit;
  }
  return Formatted(unit == 0 ? "%.0f %s" : "%.1f %s", bytes, units[unit]);
}

std::string FormatCount(double count) {
  std::string digits = std::to_string(std::llround(count));
  for (auto at = static_cast<std::ptrdiff_t>(digits.size()) - 3; at > (digits[0] == '-' ? 1 : 0);
       at -= 3) {
    digits.insert(static_cast<std::size_t>(at), 1, ',');
  }
  return digits;
}

std::string Printable(std::string_view bytes) { return HexEscaped(bytes, !IsUtf8(bytes)); }

std::string PrintableLines(std::string_view bytes) {
  return HexEscaped(bytes, !IsUtf8(bytes), /*keep_layout=*/true);
}

// Boost.JSON escapes only C0. The others can occur only inside strings.
std::string JsonText(const json::value& value) {
  const std::string serialized = PlainNumbers(json::serialize(value));
  std::string text;
  text.reserve(serialized.size());
  for (std::string_view rest = serialized; !rest.empty();) {
    const ControlCharacter control = ControlAt(rest);
    if (control.bytes == 0) {
      text += rest.front();
    } else {
      std::array<char, 16> escape{};
      std::snprintf(escape.data(), escape.size(), "\\u%04x", control.code_point);
      text += escape.data();
    }
    rest.remove_prefix(std::max<std::size_t>(control.bytes, 1));
  }
  return text;
}

std::string FormatSeconds(double seconds) {
  if (seconds < 10) return Formatted("%.1f%s", seconds, " s");
  const long whole = std::lround(seconds);
  if (whole < 60) return std::to_string(whole) + " s";
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%ldm%02lds", whole / 60, whole % 60);
  return text.data();
}

std::string FormatMoment(std::optional<std::uint64_t> unix_ms) {
  if (unix_ms.value_or(0) == 0) return "-";
  const auto seconds = static_cast<time_t>(*unix_ms / 1000);
  tm local{};
  localtime_r(&seconds, &local);
  std::array<char, 32> text{};
  strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S", &local);
  return text.data();
}

bool IsTerminal(int descriptor) { return isatty(descriptor) == 1; }

std::size_t TerminalColumns(int descriptor) {
  if (!IsTerminal(descriptor)) return 0;
  winsize size{};
  return ioctl(descriptor, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

}  // namespace decree::cli
