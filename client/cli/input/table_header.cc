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

// Column names and titles are words. Keys usually contain a digit or punctuation.
bool IsWords(std::string_view name) {
  return std::ranges::all_of(
      name, [](char c) { return IsLetter(c) || c == '_' || c == '(' || c == ')'; });
}

bool HasOnlyWords(const TableRow& row) {
  constexpr std::size_t kMaxNameBytes = 64;
  const std::vector<std::string> names = ColumnNames(row);
  const auto is_word = [](const std::string& name) {
    return name.empty() || (IsLetter(name.front()) && name.size() <= kMaxNameBytes);
  };
  if (names.size() < 2 || !std::all_of(names.begin(), names.end(), is_word)) return false;
  const std::string& first = names.front();
  if (first.size() == 1) return first == "k" && names[1] == "v";
  return first == "col1" || first == "column1" || first == "column_1" || IsWords(first);
}

std::string_view BareName(std::string_view name) {
  constexpr std::string_view kPunctuation = "'\"`:*_[]<>";
  name.remove_prefix(std::min(name.find_first_not_of(kPunctuation), name.size()));
  return name.substr(0, name.find_last_not_of(kPunctuation) + 1);
}

std::string BareNameAt(const TableRow& row, std::size_t column) {
  const std::vector<std::string> names = ColumnNames(row);
  return column < names.size() ? std::string(BareName(names[column])) : std::string();
}

// A word, then "value", which the next row does not repeat.
bool LabelsValues(const TableRow* row, const std::vector<TableRow>& rows) {
  const std::string first = BareNameAt(*row, 0);
  const std::string second = BareNameAt(*row, 1);
  return (second == "value" || second == "values") &&
         (HasOnlyWords(*row) || first == "key" || first == "keys" || first == "name" ||
          first == "id") &&
         (row == &rows.back() || BareNameAt(row[1], 1) != second);
}

// As in "user.id,user.name".
bool HasQualifiedNames(const TableRow& row) {
  const std::string first = BareNameAt(row, 0);
  const std::size_t dot = first.rfind('.');
  return dot != std::string::npos && IsLetter(first.front()) &&
         BareNameAt(row, 1).starts_with(first.substr(0, dot + 1));
}

// Of a row that does not name the key and the value. TSV of two columns usually has no header, so
// there a row of words is suspect only if the next one is different.
bool MayBeHeader(const TableRow* row, const std::vector<TableRow>& rows, const Dialect& dialect) {
  if (LabelsValues(row, rows)) return true;
  const bool last = row == &rows.back();
  if (HasQualifiedNames(*row)) return !last && !HasQualifiedNames(row[1]);
  if (!HasOnlyWords(*row)) return false;
  return dialect.csv || row->width() > 2 || (!last && !HasOnlyWords(row[1]));
}

// Without a header, nothing marks the rows above `first` as a title rather than as records.
Status CheckRowsAbove(const TableRow* first, const std::vector<TableRow>& rows,
                      std::uint64_t skip) {
  if (first == nullptr || first == rows.data() || first[-1].line <= skip) return {};
  const TableRow& above = first[-1];
  const bool unsplit = above.cells.size() == 1;
  const std::string name = BareNameAt(above, 0);
  const bool stands_out = name.size() > 1 && IsWords(name) && !IsWords(BareNameAt(*first, 0));
  if (!unsplit && first->line == above.line + 1 && !stands_out) return {};
  const std::string advice = "pass --skip " + std::to_string(above.line) + " if it is a title";
  if (unsplit) return InvalidAt(above.line, "no separator between key and value; " + advice);
  return InvalidAt(above.line, ListCells(above) + " has no value; " + advice +
                                   ", or --no-header if it is a record");
}

void NoteFirstRecord(const TableRow& row, InputNotes& notes) {
  const std::string advice = IsTitle(row)
                                 ? "--skip " + std::to_string(row.line) + " if it is a title"
                                 : "--header if it is a header";
  notes.Note("the first record is " + ListCells(row) + "; pass " + advice);
}

Error HeaderInDoubt(const TableRow& row, const std::string& how_to_skip) {
  return InvalidAt(row.line, ListCells(row) + " may be a header; pass " + how_to_skip +
                                 ", or --no-header if it is a record");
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

bool NamesKeyAndValue(const std::string& key, const std::string& value) {
  return IsNamedHeader({.cells = {{.text = key}, {.text = value}}}, {});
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
  const TableRow& row = rows.front();
  if (IsTitle(row)) return true;
  return rows.size() == 1 && !options.header.has_value() &&
         (LabelsValues(&row, rows) || HasOnlyWords(row) || HasQualifiedNames(row));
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
  const bool leads = named != nullptr && (first == nullptr || named <= first);  // below only titles
  if (NamesColumns(options)) {
    if (named != nullptr) return named;
    const TableRow& row = first == nullptr ? rows.front() : *first;
    return InvalidAt(row.line, "--key-column or --value-column names a column that is not among " +
                                   ListCells(row));
  }
  if (options.header == true) {
    if (leads || (named != nullptr && named->line > named[-1].line + 1)) return named;
    return first == nullptr ? &rows.front() : first;
  }
  // An export has no header, and may hold any record. It sets such a first one below an empty line.
  const bool stated_export = may_be_export && options.format == FileFormat::kTsv;
  const bool like_export =
      stated_export || (may_be_export && (rows.size() == 1 || rows.front().line > 1));
  if (leads && named->line > options.skip && like_export) {
    return HeaderInDoubt(*named, "--header to skip it");
  }
  if (leads) return named;
  if (named != nullptr && named->line <= options.skip) return kNone;
  if (named != nullptr && !stated_export) {
    return HeaderInDoubt(*named, "--header --skip " + std::to_string(named->line - 1) +
                                     " to skip it and the lines above");
  }
  if (first != nullptr && !stated_export && MayBeHeader(first, rows, dialect)) {
    return HeaderInDoubt(*first, "--header to skip it");
  }
  const Status above = stated_export ? Status() : CheckRowsAbove(first, rows, options.skip);
  if (!above) return above.error();
  auto row = std::ranges::upper_bound(rows, options.skip, {}, &TableRow::line);
  if (row == rows.begin() && dialect.csv && row->cells.front().text == "sep=") ++row;
  if (row != rows.end()) NoteFirstRecord(*row, notes);
  return kNone;
}

}  // namespace decree::cli::input
