#include "client/cli/bulk/rows.h"

#include <algorithm>
#include <charconv>

#include "client/cli/output.h"
#include "kv/base/base64.h"
#include "kv/base/utf8.h"
#include "kv/text/encoding.h"

namespace decree::cli {
namespace {

// Printable ASCII that no format escapes. Without an early exit, the loop is vectorised.
bool IsPlainText(std::string_view bytes) {
  unsigned char special = 0;
  for (const unsigned char c : bytes) special |= (c < 0x20) | (c > 0x7e) | (c == '"') | (c == '\\');
  return special == 0;
}

// One search for each character is several times as fast as find_first_of.
bool HasCsvPunctuation(std::string_view cell) {
  return std::ranges::any_of(std::string_view("\",;\t\r\n"),
                             [cell](char c) { return cell.find(c) != std::string_view::npos; });
}

// Spreadsheets drop or refuse other control characters.
bool IsCsvText(std::string_view bytes) {
  if (IsPlainText(bytes)) return true;
  return IsUtf8(bytes) && std::none_of(bytes.begin(), bytes.end(), [](unsigned char c) {
           return c < 0x20 && c != '\t' && c != '\n' && c != '\r';
         });
}

// A spreadsheet reads -5 or +1.5e3 as a number, which needs no protection.
bool IsSignedNumber(std::string_view cell) {
  if (cell.size() < 2 || (cell[0] != '-' && cell[0] != '+')) return false;
  if (cell[1] != '.' && (cell[1] < '0' || cell[1] > '9')) return false;
  double number = 0;
  return std::from_chars(cell.data() + 1, cell.data() + cell.size(), number).ptr ==
         cell.data() + cell.size();
}

std::string CsvCell(std::string cell) {
  if (LooksLikeFormula(cell) && !IsSignedNumber(cell)) cell.insert(0, 1, '\'');
  const bool plain = !HasCsvPunctuation(cell) && !cell.starts_with(' ') && !cell.ends_with(' ') &&
                     !cell.starts_with('#') && !cell.starts_with(text::kByteOrderMark);
  if (plain) return cell;
  std::string quoted = "\"";
  for (const char c : cell) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

// A spreadsheet may skip spaces and control characters before a formula, and removes quotes around
// it. PostgreSQL and MySQL also read the escaped character as itself.
std::string TsvCell(std::string_view bytes) {
  std::string cell = EscapeTsv(bytes);
  const auto first = std::ranges::find_if(cell, [](unsigned char c) { return c > ' '; });
  const bool live = first != cell.end() && !IsSignedNumber(cell) &&
                    std::string_view("=+-@\"").find(*first) != std::string_view::npos;
  if (live) cell.insert(first, '\\');
  return cell;
}

std::string ToCsvLine(const Record& record) {
  const bool text = IsCsvText(record.key) && IsCsvText(record.value);
  return CsvCell(text ? record.key : ToBase64(record.key)) + ',' +
         CsvCell(text ? record.value : ToBase64(record.value)) + ',' +
         (record.expires_at_ms == 0 ? std::string() : std::to_string(record.expires_at_ms)) +
         (text ? "," : ",base64");
}

}  // namespace

std::string EscapeTsv(std::string_view bytes) {
  if (IsPlainText(bytes)) return std::string(bytes);
  std::string text;
  for (const char c : bytes) {
    if (c == '\t') {
      text += "\\t";
    } else if (c == '\n') {
      text += "\\n";
    } else if (c == '\r') {
      text += "\\r";
    } else if (c == '\\') {
      text += "\\\\";
    } else {
      text += c;
    }
  }
  return text;
}

json::object KeyValueJson(const std::string& key, const std::string& value,
                          const std::string& suffix) {
  json::object object;
  const auto add = [&](const std::string& name, const std::string& bytes) {
    if (IsUtf8(bytes)) {
      object[name] = bytes;
    } else {
      object[name + suffix] = ToBase64(bytes);
    }
  };
  add("key", key);
  add("value", value);
  return object;
}

bool LooksLikeFormula(std::string_view cell) {
  const std::size_t first = cell.find_first_not_of("' ");
  return first != std::string_view::npos &&
         std::string_view("=+-@\t\r\n").find(cell[first]) != std::string_view::npos;
}

std::string ToLine(RecordFormat format, const Record& record) {
  if (format == RecordFormat::kTsv) return TsvCell(record.key) + "\t" + TsvCell(record.value);
  if (format == RecordFormat::kCsv) return ToCsvLine(record);
  if (IsPlainText(record.key) && IsPlainText(record.value)) {
    std::string line;
    line.reserve(record.key.size() + record.value.size() + 52);
    line.append(R"({"key":")").append(record.key).append(R"(","value":")").append(record.value);
    if (record.expires_at_ms == 0) return std::move(line.append(R"("})"));
    line.append(R"(","expires_at":)").append(std::to_string(record.expires_at_ms));
    return std::move(line.append("}"));
  }
  json::object object;
  const bool text = IsUtf8(record.key) && IsUtf8(record.value);
  object["key"] = text ? record.key : ToBase64(record.key);
  object["value"] = text ? record.value : ToBase64(record.value);
  if (!text) object["enc"] = "base64";
  if (record.expires_at_ms != 0) object["expires_at"] = record.expires_at_ms;
  return EscapeLineSeparators(json::serialize(object));
}

}  // namespace decree::cli
