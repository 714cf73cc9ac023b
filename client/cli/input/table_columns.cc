#include "client/cli/input/table_columns.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cli/input/json_path.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/input/record_source.h"
#include "client/cli/input/table_header.h"
#include "client/cli/output.h"

namespace decree::cli::input {
namespace {

using Index = std::optional<std::size_t>;

Index FindColumn(const std::vector<std::string>& names,
                 std::initializer_list<std::string_view> wanted, Index taken = {}) {
  for (const std::string_view name : wanted) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (names[i] == name && i != taken) return i;
    }
  }
  return std::nullopt;
}

// The column that a flag selects; none if the flag was not given.
Result<Index> SelectedColumn(const char* flag, const std::string& column,
                             const std::vector<std::string>& names) {
  if (column.empty()) return Index();
  if (const Index named = FindColumn(names, {NormalizeName(column)})) return named;
  std::size_t number = 0;
  if (!IsColumnName(column)) std::from_chars(column.data(), column.data() + column.size(), number);
  const std::size_t count = names.empty() ? kMaxColumns : names.size();
  if (number >= 1 && number <= count) return Index(number - 1);
  return Invalid(std::string(flag) + " " + Excerpt(column) + ": expected " +
                 (names.empty() ? "" : "a name in the header or ") + "a number from 1 to " +
                 std::to_string(count));
}

Result<Columns> WithoutHeader(Index key, Index value, InputNotes& notes) {
  Columns columns;
  columns.key = key.value_or(value == 0 ? 1 : 0);
  columns.value = value.value_or(key == 1 ? 0 : 1);
  if (!value && columns.key > 1) return Invalid("--key-column requires --value-column here");
  if (value) {
    columns.max_width = kMaxColumns;
    notes.Note("keys are read from column " + std::to_string(columns.key + 1) +
               " and values from column " + std::to_string(columns.value + 1) +
               "; any other column is ignored");
  }
  return columns;
}

// Of the columns that have no meaning of their own, the first one if there are exactly `count`.
Index SpareColumn(const std::vector<std::string>& names, Index taken, std::size_t count) {
  std::vector<std::size_t> spare;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const bool reserved = names[i] == "ttl" || names[i] == "expires_at" || names[i] == "enc";
    if (i != taken && !reserved) spare.push_back(i);
  }
  return spare.size() == count ? Index(spare.front()) : std::nullopt;
}

Result<Columns> WithHeader(const TableRow& header, const std::vector<std::string>& names, Index key,
                           Index value, const InputOptions& options, InputNotes& notes) {
  const auto repeated = [&names](Index column) {
    return column && std::count(names.begin(), names.end(), names[*column]) > 1;
  };
  bool ambiguous = false;
  if (!key) {
    key = FindColumn(names, {"key", "key_b64"}, value);
    // Either may be the key.
    const bool both = FindColumn(names, {"name"}, value) && FindColumn(names, {"id"}, value);
    if (!key && !both) key = FindColumn(names, {"name", "id"}, value);
    ambiguous = repeated(key);
  }
  if (!value) {
    value = FindColumn(names, {"value", "value_b64"}, key);
    ambiguous = ambiguous || repeated(value);
  }
  if (!key) key = SpareColumn(names, value, value ? 1 : 2);
  if (key && !value) value = SpareColumn(names, key, 1);
  if (!key || !value || ambiguous) {
    return InvalidAt(header.line, "cannot tell the key and the value among the columns " +
                                      ListCells(header) + "; pass --key-column and --value-column");
  }
  Columns columns;
  columns.key = *key;
  columns.value = *value;
  columns.key_is_base64 = names[*key] == "key_b64";
  columns.value_is_base64 = names[*value] == "value_b64";
  columns.max_width = names.size();
  notes.Note("skipped the header on line " + std::to_string(header.line) +
             "; keys are read from \"" + Excerpt(header.cells[*key].text) +
             "\" and values from \"" + Excerpt(header.cells[*value].text) + "\"");
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i == *key || i == *value) continue;
    if (const FieldRole role = RoleOf(names[i], options); role != FieldRole::kNone) {
      if (repeated(i)) {
        return InvalidAt(header.line,
                         "two columns are named \"" + Excerpt(names[i]) + "\"; remove one");
      }
      columns.extra.emplace_back(i, role);
    } else {
      notes.Ignore("column", header.cells[i].text);
    }
  }
  return columns;
}

Result<Columns> WithWholeRow(const TableRow& header, const std::vector<std::string>& names,
                             std::size_t key, Index expiry, InputNotes& notes) {
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (seen.insert(header.cells[i].text).second) continue;
    return InvalidAt(header.line,
                     "two columns are named \"" + Excerpt(header.cells[i].text) + "\"; rename one");
  }
  notes.Note("each row is stored as a JSON object with the string fields " + ListCells(header));
  Columns columns{.key = key,
                  .value = key,
                  .key_is_base64 = names[key] == "key_b64",
                  .max_width = names.size(),
                  .whole_row = true};
  if (expiry) columns.extra.emplace_back(*expiry, FieldRole::kExpiryTime);
  return columns;
}

}  // namespace

Result<Columns> AssignColumns(const TableRow* header, const InputOptions& options,
                              InputNotes& notes) {
  const auto names = header == nullptr ? std::vector<std::string>() : ColumnNames(*header);
  const auto key = SelectedColumn("--key-column", options.key_column, names);
  if (!key) return key.error();
  const std::string& expiry_name = options.expiry_column;
  const Index expiry =
      expiry_name.empty() ? Index() : FindColumn(names, {NormalizeName(expiry_name)});
  if (!expiry_name.empty() && !expiry) {
    return Invalid("--expiry-column " + Excerpt(expiry_name) + ": expected a name in the header");
  }
  if (const Index column = *key; column && options.value_column == kWholeRecord) {
    if (header == nullptr || names.empty()) return Invalid("the file has no header");
    return WithWholeRow(*header, names, *column, expiry, notes);
  }
  const auto value = SelectedColumn("--value-column", options.value_column, names);
  if (!value) return value.error();
  if (header == nullptr || names.empty()) return WithoutHeader(*key, *value, notes);
  return WithHeader(*header, names, *key, *value, options, notes);
}

}  // namespace decree::cli::input
