#include "client/cli/input/table_header.h"

#include <algorithm>

#include "client/cli/input/record_fields.h"
#include "client/cli/input/record_source.h"
#include "client/cli/output.h"

namespace decree::cli::input {
namespace {

constexpr std::size_t kMaxTitleRows = 10;

bool NamesColumns(const InputOptions& options) {
  return IsColumnName(options.key_column) || IsColumnName(options.value_column);
}

bool IsNamedHeader(const TableRow& row, const InputOptions& options) {
  const std::vector<std::string> names = ColumnNames(row);
  const auto has = [&names](std::string_view name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  if (!NamesColumns(options)) {
    return (has("key") || has("key_b64") || has("name") || has("id")) &&
           (has("value") || has("value_b64"));
  }
  const auto found = [&has](const std::string& column) {
    return !IsColumnName(column) || has(NormalizeName(column));
  };
  return names.size() > 1 && found(options.key_column) && found(options.value_column);
}

bool IsTitle(const TableRow& row) {
  const auto filled = std::count_if(row.cells.begin(), row.cells.end(),
                                    [](const Cell& cell) { return !Trim(cell.text).empty(); });
  return filled <= 1 || row.cells.front().text.starts_with("# ");
}

bool IsLetter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || static_cast<unsigned char>(c) > 0x7f;
}

// Column names are words. Keys usually contain a digit or punctuation.
bool HasOnlyWords(const TableRow& row) {
  constexpr std::size_t kMaxNameBytes = 64;
  const std::vector<std::string> names = ColumnNames(row);
  const auto is_word = [](const std::string& name) {
    return name.empty() || (IsLetter(name.front()) && name.size() <= kMaxNameBytes);
  };
  if (names.size() < 2 || !std::all_of(names.begin(), names.end(), is_word)) return false;
  const std::string& first = names.front();
  if (first.size() == 1) return first == "k" && names[1] == "v";
  return first == "col1" || first == "column1" || first == "column_1" ||
         std::all_of(first.begin(), first.end(),
                     [](char c) { return IsLetter(c) || c == '_' || c == '(' || c == ')'; });
}

// Whether a row of words stands out enough for a warning.
bool StandsOut(const TableRow* row, const std::vector<TableRow>& rows) {
  const std::string first = ColumnNames(*row).front();
  if (first == "key" || first == "name" || first == "id") return true;
  return row != &rows.back() && !HasOnlyWords(row[1]);
}

// Without a header, nothing marks the rows above `first` as a title rather than as records.
Status CheckRowsAbove(const TableRow* first, const std::vector<TableRow>& rows,
                      const Dialect& dialect, std::uint64_t skip, InputNotes& notes) {
  if (first == nullptr || first == rows.data() || first[-1].line <= skip) return {};
  const TableRow& above = first[-1];
  const bool unsplit = above.cells.size() == 1;
  if (!unsplit && first->line == above.line + 1) return {};
  const std::string advice = "pass --skip " + std::to_string(above.line) + " if it is a title";
  if (unsplit) return InvalidAt(above.line, "no separator between key and value; " + advice);
  const std::string problem = ListCells(above) + " has no value; " + advice;
  if (dialect.csv) return InvalidAt(above.line, problem + ", or --no-header if it is a record");
  notes.Warn(above.line, problem);
  return {};
}

}  // namespace

bool IsColumnName(std::string_view column) {
  return column.find_first_not_of("0123456789") != std::string_view::npos;
}

std::vector<std::string> ColumnNames(const TableRow& header) {
  std::vector<std::string> names(header.width());
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::string_view name = header.cells[i].text;
    if (i == 0 && name.size() > 1 && name.starts_with('#')) name.remove_prefix(1);
    names[i] = NormalizeName(name);
  }
  return names;
}

std::string ListCells(const TableRow& row) {
  std::string list;
  for (std::size_t i = 0, width = row.width(); i < width; ++i) {
    list.append(i == 0 ? "\"" : ", \"").append(row.cells[i].text).push_back('"');
  }
  return Excerpt(list);
}

const TableRow* FindNamedHeader(const std::vector<TableRow>& rows, const InputOptions& options) {
  std::size_t titles = 0;
  for (const TableRow& row : rows) {
    if (!row.stray_quote && IsNamedHeader(row, options)) return &row;
    if (row.line > options.skip && !IsTitle(row) && ++titles > kMaxTitleRows) break;
  }
  return nullptr;
}

Result<const TableRow*> FindHeader(const std::vector<TableRow>& rows, const Dialect& dialect,
                                   bool may_be_export, const InputOptions& options,
                                   InputNotes& notes) {
  constexpr const TableRow* kNone = nullptr;
  if (options.header == false || rows.empty()) return kNone;
  const auto found = std::find_if(rows.begin(), rows.end(), [&options](const TableRow& row) {
    return row.line > options.skip && !IsTitle(row);
  });
  const TableRow* first = found == rows.end() ? nullptr : &*found;
  const TableRow* named = FindNamedHeader(rows, options);
  // Only titles are above it, or a blank line sets it apart.
  const bool leads =
      named != nullptr && (first == nullptr || named <= first || named->line > named[-1].line + 1);
  if (NamesColumns(options)) {
    if (named != nullptr) return named;
    const TableRow& row = first == nullptr ? rows.front() : *first;
    return InvalidAt(row.line, "--key-column or --value-column names a column that is not among " +
                                   ListCells(row));
  }
  if (leads && (options.header == true || !may_be_export)) return named;
  if (options.header == true) return first == nullptr ? &rows.front() : first;

  if (named != nullptr && named->line <= options.skip) return kNone;
  const TableRow* suspect = named == nullptr && first && HasOnlyWords(*first) ? first : named;
  if (suspect == nullptr) {
    const Status above = CheckRowsAbove(first, rows, dialect, options.skip, notes);
    if (!above) return above.error();
    return kNone;
  }
  const std::string flag = named == nullptr || leads
                               ? "--header to skip it"
                               : "--header --skip " + std::to_string(named->line - 1) +
                                     " to skip it and the lines above";
  const std::string advice = "pass " + flag + ", or --no-header if it is a record";
  if (dialect.csv || suspect->width() > 2) {
    return InvalidAt(suspect->line, ListCells(*suspect) + " may be a header; " + advice);
  }
  // Release 0.1.0 imported this row as a record.
  if (named != nullptr || StandsOut(suspect, rows)) {
    notes.Warn(suspect->line,
               ListCells(*suspect) + " looks like a header but is read as a record; " + advice);
  }
  return kNone;
}

}  // namespace decree::cli::input
