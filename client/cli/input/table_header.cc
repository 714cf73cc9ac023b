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

// "key12" and "key3" both give "key#".
std::string NamePattern(const TableRow& row, std::size_t column) {
  const std::vector<std::string> names = ColumnNames(row);
  std::string pattern;
  if (column >= names.size()) return pattern;
  for (const char c : BareName(names[column])) {
    const bool digit = c >= '0' && c <= '9';
    if (!digit || !pattern.ends_with('#')) pattern.push_back(digit ? '#' : c);
  }
  return pattern;
}

bool IsValueName(std::string_view name) { return name == "value" || name == "values"; }

// A word, then "value", which the next row does not repeat.
bool LabelsValues(const TableRow* row, const std::vector<TableRow>& rows) {
  const std::string first = NamePattern(*row, 0);
  const std::string second = NamePattern(*row, 1);
  return IsValueName(second) &&
         (HasOnlyWords(*row) || first == "key" || first == "keys" || first == "name" ||
          first == "id") &&
         (row == &rows.back() || NamePattern(row[1], 1) != second);
}

// Numbered or qualified names, as in "key1,value1" and "user.id,user.name". They are data if later
// rows continue the numbering.
bool ResemblesHeader(const TableRow* row, const std::vector<TableRow>& rows) {
  const std::string first = NamePattern(*row, 0);
  const std::string second = NamePattern(*row, 1);
  if (first.empty() || !IsLetter(first.front())) return false;
  const std::size_t dot = first.rfind('.');
  const bool qualified = dot != std::string::npos && second.starts_with(first.substr(0, dot + 1));
  const std::string_view word = std::string_view(second).substr(0, second.find('#'));
  if (!qualified && !IsValueName(BareName(word))) return false;
  return std::none_of(row + 1, rows.data() + rows.size(), [&](const TableRow& later) {
    return NamePattern(later, 0) == first ||
           (second.ends_with('#') && NamePattern(later, 1) == second);
  });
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

void NoteFirstRecord(const TableRow& row, InputNotes& notes) {
  const std::string advice = IsTitle(row)
                                 ? "--skip " + std::to_string(row.line) + " if it is a title"
                                 : "--header if it is a header";
  notes.Note("the first record is " + ListCells(row) + "; pass " + advice);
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

std::string_view BareName(std::string_view name) {
  constexpr std::string_view kPunctuation = "'\"`:*_[]<>";
  name.remove_prefix(std::min(name.find_first_not_of(kPunctuation), name.size()));
  return name.substr(0, name.find_last_not_of(kPunctuation) + 1);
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

bool DependsOnLaterRows(const std::vector<TableRow>& rows, const InputOptions& options) {
  if (options.header == false || FindNamedHeader(rows, options) != nullptr) return false;
  return IsTitle(rows.front()) || (!options.header.has_value() && LabelsValues(rows.data(), rows));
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
  const bool unnamed = named == nullptr && first != nullptr;
  const bool labels = unnamed && LabelsValues(first, rows);
  const bool resembles = unnamed && ResemblesHeader(first, rows);
  const TableRow* suspect = labels || (unnamed && HasOnlyWords(*first)) ? first : named;
  const bool weak = suspect == nullptr;
  if (weak) {
    const Status above = CheckRowsAbove(first, rows, dialect, options.skip, notes);
    if (!above) return above.error();
    if (!resembles) {
      auto row = std::ranges::upper_bound(rows, options.skip, {}, &TableRow::line);
      if (row == rows.begin() && dialect.csv && row->cells.front().text == "sep=") ++row;
      if (row != rows.end()) NoteFirstRecord(*row, notes);
      return kNone;
    }
    suspect = first;
  }
  const std::string flag = named == nullptr || leads
                               ? "--header to skip it"
                               : "--header --skip " + std::to_string(named->line - 1) +
                                     " to skip it and the lines above";
  const std::string advice = "pass " + flag + ", or --no-header if it is a record";
  if (!weak && (dialect.csv || suspect->width() > 2 || (labels && !may_be_export))) {
    return InvalidAt(suspect->line, ListCells(*suspect) + " may be a header; " + advice);
  }
  // Release 0.1.0 imported this row as a record.
  if (named != nullptr || labels || resembles || !may_be_export || StandsOut(suspect, rows)) {
    notes.Warn(suspect->line,
               ListCells(*suspect) + " looks like a header but is read as a record; " + advice);
  } else {
    NoteFirstRecord(*suspect, notes);
  }
  return kNone;
}

}  // namespace decree::cli::input
