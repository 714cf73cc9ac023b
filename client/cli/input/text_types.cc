// The text files that file_type.h recognizes.
#include <algorithm>
#include <initializer_list>
#include <string>
#include <vector>

#include "client/cli/input/file_type.h"
#include "client/cli/input/record_fields.h"

namespace decree::cli::input {
namespace {

using Lines = std::vector<std::string_view>;

bool Contains(std::string_view line, std::string_view part) {
  return line.find(part) != std::string_view::npos;
}

bool StartsWithAny(std::string_view line, std::initializer_list<std::string_view> starts) {
  return std::ranges::any_of(starts, [line](std::string_view s) { return line.starts_with(s); });
}

// Trimmed, and without blank lines and comments. Lines within CSV quotes can hold any text, so the
// list ends where a quote stays open.
Lines LeadingLines(std::string_view content, std::uint64_t skip) {
  constexpr std::size_t kInspectedLines = 20;
  Lines lines;
  for (std::uint64_t number = 1; !content.empty() && lines.size() < kInspectedLines; ++number) {
    const std::size_t end = std::min(content.find_first_of("\r\n"), content.size());
    const std::string_view line = Trim(content.substr(0, end));
    content.remove_prefix(end);
    content.remove_prefix(content.starts_with("\r\n") ? 2 : content.empty() ? 0 : 1);
    if (number <= skip || line.empty()) continue;
    if (!StartsWithAny(line, {"#", ";", "//", "```"})) lines.push_back(line);
    if (std::ranges::count(line, '"') % 2 == 1) break;
  }
  return lines;
}

// What follows the name at the start of the line; empty if the line has no such name.
std::string_view AfterName(std::string_view line) {
  const auto end = std::ranges::find_if_not(line, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           Contains("_.-/", {&c, 1}) || static_cast<unsigned char>(c) > 0x7F;
  });
  return end == line.begin() ? "" : line.substr(static_cast<std::size_t>(end - line.begin()));
}

bool IsAssignment(std::string_view line) {
  if (line.starts_with("export ")) line = Trim(line.substr(line.find(' ')));
  const std::string_view rest = Trim(AfterName(line));
  // Neither the padding of a base64 key nor Excel's "sep=;".
  return rest.starts_with('=') && !StartsWithAny(rest, {"==", "=,", "=;", "=|"});
}

bool IsSection(std::string_view line) {
  return line.starts_with('[') && line.ends_with(']') && !Contains(line, ",");
}

bool IsIniLine(std::string_view line) { return IsSection(line) || IsAssignment(line); }

bool IsYamlLine(std::string_view line) {
  const std::string_view rest = AfterName(line);
  return line == "---" || line.starts_with("- ") || rest == ":" || rest.starts_with(": ");
}

bool IsRedisCommand(std::string_view line) {
  return StartsWithAny(line, {"SET ", "SETEX ", "HSET ", "HMSET ", "RPUSH ", "LPUSH ", "SADD ",
                              "ZADD ", "SELECT 0", "EXPIRE ", "EXPIREAT ", "PEXPIREAT "});
}

bool IsSqlLine(std::string_view line) {
  std::string start(line.substr(0, 32));
  for (char& c : start) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return StartsWithAny(start, {"INSERT INTO ", "CREATE TABLE ", "DROP TABLE ", "BEGIN TRANSACTION;",
                               "PRAGMA FOREIGN_KEYS", "/*!", "-- POSTGRESQL DATABASE",
                               "-- MYSQL DUMP", "-- MARIADB DUMP"}) ||
         (start.starts_with("COPY ") && line.ends_with("FROM stdin;"));
}

bool IsMarkup(std::string_view line) {
  return StartsWithAny(line, {"<?xml", "<!"}) ||
         (line.starts_with('<') && line.ends_with('>') &&
          (Contains(line, "</") || line.find('>') + 1 == line.size()));
}

bool IsScriptObject(std::string_view line) {
  if (line.starts_with('[')) line = Trim(line.substr(1));
  return line.starts_with('{') && AfterName(Trim(line.substr(1))).starts_with(": ");
}

// The line under the header of a table that is drawn for people, in more than one column.
bool IsRuler(std::string_view line) {
  if (line.find_first_of(",;\t") != std::string_view::npos) return false;
  if (StartsWithAny(line, {"┌─", "├─", "╭─", "╔═", "┏━", "-[ RECORD "})) return true;
  return line.find_first_not_of("-=+|: ") == std::string_view::npos &&
         (std::ranges::count(line, '-') > 1 || Contains(line, "==")) &&
         line.find_first_of("+| ") != std::string_view::npos;
}

bool HasAlignedBar(std::string_view line) {
  const std::size_t bar = line.find(" | ");
  return bar != std::string_view::npos && bar < line.find_first_of(",;\"");
}

// A few other lines are allowed, such as the continuation of a value.
bool MostlyAre(const Lines& lines, bool (*is_kind)(std::string_view)) {
  const auto count = static_cast<std::size_t>(std::ranges::count_if(lines, is_kind));
  return is_kind(lines.front()) && count * 4 >= lines.size() * 3;
}

// The type and the advice; null if the lines may be records.
const char* DescribeOtherText(const Lines& lines) {
  if (std::ranges::any_of(lines, IsRuler) || MostlyAre(lines, HasAlignedBar)) {
    return lines.front().starts_with('|')
               ? "a Markdown table; convert it to CSV first"
               : "a table aligned for display, as psql, mysql and Markdown draw it; export CSV or "
                 "TSV instead, for example with `psql --csv`, `mysql --batch` or `sqlite3 -csv`";
  }
  if (IsMarkup(lines.front())) return "XML or HTML; convert it to JSON Lines or CSV first";
  const auto statement = std::ranges::find_if(lines, [](std::string_view line) {
    return IsSqlLine(line) || (!line.starts_with("--") && !line.ends_with(';'));
  });
  if (statement != lines.end() && IsSqlLine(*statement)) {
    return "an SQL script; export the table instead, for example with `psql --csv`";
  }
  if (MostlyAre(lines, IsIniLine)) {
    return std::ranges::any_of(lines, IsSection)
               ? "an INI or TOML file; convert it to JSON first"
               : "a .env or properties file of NAME=VALUE lines; replace the first = of each line "
                 "with a tab";
  }
  if (MostlyAre(lines, IsYamlLine)) return "YAML; convert it to JSON first";
  if (IsScriptObject(lines.front())) return "JavaScript rather than JSON; quote the field names";
  const bool resp = lines.size() > 2 && lines[0].starts_with('*') && lines[1].starts_with('$') &&
                    lines[0].find_first_not_of("0123456789", 1) == std::string_view::npos;
  if (resp || MostlyAre(lines, IsRedisCommand)) {
    return "a list of Redis commands; dump the data as JSON instead, for example with redis-dump";
  }
  return nullptr;
}

}  // namespace

Status RejectOtherText(const Sample& sample, std::uint64_t skip) {
  const Lines lines = LeadingLines(sample.text, skip);
  // None of these types starts with a tab-separated row.
  if (lines.empty() || Contains(lines.front(), "\t")) return {};
  const char* type = sample.text.starts_with("#!/") ? "a script" : DescribeOtherText(lines);
  if (type == nullptr) return {};
  return Invalid(std::string("it is ") + type + " (if it is CSV after all, pass --format csv)");
}

}  // namespace decree::cli::input
