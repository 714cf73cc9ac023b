// What a command prints: aligned tables for people, tab-separated lines for scripts, JSON on
// request.
#pragma once

#include <boost/json.hpp>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/base/hex.h"
#include "kv/json/described.h"

namespace decree::cli {

namespace json = boost::json;

enum class Format { kTable, kPlain, kJson };

struct Table {
  std::vector<std::string> columns;
  std::vector<std::vector<std::string>> rows;
  std::string if_empty{};  // the sentence that kTable shows instead of a head line without rows
};

// kTable: a head line and aligned columns. kPlain: rows only, separated by tabs. Both escape
// control characters, so that no cell can forge a row or reach a terminal as a command.
void PrintTable(std::ostream& out, Format format, const Table& table);

// Makes the lines of kTable at most `columns` wide. It removes the `optional` columns in their
// order while the last column has little room, then shortens that one. True: something is left out.
bool FitTable(Table& table, std::size_t columns, const std::vector<std::string>& optional);

// A field as people read it, and "-" if it is null or empty.
std::string CellText(const std::string& text);
std::string CellText(double number);  // with at most one decimal
std::string CellText(ShardId shard);
inline std::string CellText(OnOff value) { return value.on ? "on" : "off"; }
std::string CellText(std::integral auto number) { return std::to_string(number); }
template <class T>
std::string CellText(const std::optional<T>& value) {
  return value ? CellText(*value) : "-";
}
// A reason, outcome or error. Tables prefer the server's wording. Plain output keeps the stored
// text, which scripts may match.
std::string WordedCell(const std::optional<std::string>& stored,
                       const std::optional<std::string>& worded, Format format = Format::kTable);
// For error messages: a printable form of the input, shortened if it is long.
std::string Excerpt(std::string_view bytes);
// A shard as the command line and the interface name it: a number, or "placement".
bool IsShardName(std::string_view text);
ShardId ShardNamed(const std::string& name);  // for which IsShardName holds
// Sets "expires_at" in Unix milliseconds, if there is an expiry.
void AddExpiry(json::object& object, std::optional<std::chrono::system_clock::time_point> expiry);

std::string FormatBytes(double bytes);      // "1.2 MiB"
std::string FormatCount(double count);      // "61,234"
std::string FormatSeconds(double seconds);  // "1m05s"
// One line, in which the characters that Printable escapes are JSON escapes.
std::string JsonText(const json::value& value);
// Replaces control characters (C0, DEL, C1, bidirectional overrides) and invalid UTF-8 by escapes
// such as \x1b. Applying it twice changes nothing more.
std::string Printable(std::string_view bytes);
// The same, but keeps line ends and tabs.
std::string PrintableLines(std::string_view bytes);
// Milliseconds since 1970 in local time; "-" for none or 0.
std::string FormatMoment(std::optional<std::uint64_t> unix_ms);

bool IsTerminal(int descriptor);
// 0 if it is no terminal, and 80 for a terminal that does not tell its width.
std::size_t TerminalColumns(int descriptor);

bool FromHex(std::string_view text, std::string* bytes);

}  // namespace decree::cli
