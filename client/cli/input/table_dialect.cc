#include "client/cli/input/table_dialect.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "client/cli/input/record_fields.h"
#include "client/cli/input/table_header.h"
#include "client/cli/input/tsv_escapes.h"

namespace decree::cli::input {
namespace {

constexpr std::size_t kSampleRows = 1000;

// In TSV a CR within a line is part of the value, unless each one is followed by another record.
Dialect TsvDialect(const Sample& sample) {
  const std::string_view content = sample.text;
  bool ends_line = false;
  for (std::size_t at = content.find('\r'); at != std::string_view::npos;
       at = content.find('\r', at + 1)) {
    if (at + 1 == content.size() || content[at + 1] == '\n') continue;
    const std::size_t end = content.find_first_of("\r\n", at + 1);
    const std::string_view next = content.substr(at + 1, end - at - 1);
    if (end == std::string_view::npos && !sample.complete) break;
    ends_line = Trim(next).empty() || next.contains('\t');
    if (!ends_line) break;
  }
  return {.cr_ends_line = ends_line || !content.contains('\n')};
}

Dialect CsvDialect(char separator) { return {.separator = separator, .csv = true}; }

// With --format csv, spaces are data, as RFC 4180 says.
Dialect WithPadding(const Sample& sample, const InputOptions& options, char separator) {
  Dialect dialect = CsvDialect(separator);
  if (separator == '\t' || options.format == FileFormat::kCsv) return dialect;
  for (const TableRow& row : SampleRows(sample, dialect)) {
    if (row.LacksPadding()) return CsvDialect(separator);
    if (row.cells.front().text.starts_with('#')) continue;
    dialect.padded |= std::any_of(row.cells.begin() + 1, row.cells.end(),
                                  [](const Cell& cell) { return cell.indented && !cell.quoted; });
  }
  return dialect;
}

// How well a dialect explains the rows.
struct Fit {
  std::size_t split = 0;    // rows with at least two cells
  std::size_t unsplit = 0;  // the others
  std::size_t uneven = 0;   // split rows without the most common number of cells

  bool plausible() const { return split > 0 && split >= unsplit; }
  auto faults() const { return std::tuple(!plausible(), unsplit, uneven); }
};

Fit FitOf(const std::vector<TableRow>& rows, std::uint64_t skip) {
  if (!rows.empty() && rows.back().line <= skip) skip = 0;
  Fit fit;
  std::map<std::size_t, std::size_t> rows_by_size;
  std::size_t most = 0;
  for (const TableRow& row : rows) {
    if (row.line <= skip) continue;
    if (row.cells.size() < 2 || row.stray_quote) {
      ++fit.unsplit;
    } else {
      ++fit.split;
      most = std::max(most, ++rows_by_size[row.cells.size()]);
    }
  }
  fit.uneven = fit.split - most;
  return fit;
}

// Whether a spreadsheet would have quoted this cell. Some also quote commas and semicolons.
bool NeedsQuotes(const Cell& cell) {
  return cell.text.find_first_of("\"\t\r\n,;") != std::string::npos;
}

// Tab-separated text has the quoting of CSV if its rows line up only with it, or if it has a header
// and a spreadsheet would quote the same cells: all text, or just those that need it.
Dialect TabDialect(const Sample& sample, const InputOptions& options) {
  if (options.format == FileFormat::kCsv) return CsvDialect('\t');
  const Dialect plain = TsvDialect(sample);
  const std::vector<TableRow> rows = SampleRows(sample, CsvDialect('\t'));
  bool quotes = false;
  bool needless_quotes = false;
  for (const TableRow& row : rows) {
    if (row.stray_quote) return plain;
    for (const Cell& cell : row.cells) {
      if (!cell.quoted && cell.text == kNullCell) return plain;
      quotes = quotes || cell.quoted;
      needless_quotes = needless_quotes || (cell.quoted && !NeedsQuotes(cell));
    }
  }
  if (!quotes) return plain;
  const TableRow* header = options.header == false ? nullptr : FindNamedHeader(rows, options);
  if (header != nullptr &&
      (!needless_quotes || std::ranges::any_of(header->cells, &Cell::quoted))) {
    return CsvDialect('\t');
  }
  const bool aligned =
      FitOf(rows, options.skip).faults() < FitOf(SampleRows(sample, plain), options.skip).faults();
  return aligned ? CsvDialect('\t') : plain;
}

bool SplitsEveryRow(const Fit& fit) { return fit.split > 0 && fit.unsplit == 0 && fit.uneven == 0; }

// A separator with which every row is CSV that has its tabs within quotes.
std::optional<char> SeparatorAroundTabs(const Sample& sample, std::uint64_t skip) {
  const auto has_bare_tab = [](const TableRow& row) {
    return std::ranges::any_of(
        row.cells, [](const Cell& cell) { return !cell.quoted && cell.text.contains('\t'); });
  };
  for (const char separator : {',', ';', '|'}) {
    const std::vector<TableRow> rows = SampleRows(sample, CsvDialect(separator));
    if (SplitsEveryRow(FitOf(rows, skip)) && std::ranges::none_of(rows, has_bare_tab)) {
      return separator;
    }
  }
  return std::nullopt;
}

Result<Dialect> DetectSeparator(const Sample& sample, const InputOptions& options) {
  const Dialect tab = TabDialect(sample, options);
  const std::vector<TableRow> tab_rows = SampleRows(sample, tab);
  const Fit tabs = FitOf(tab_rows, options.skip);
  if (FindNamedHeader(tab_rows, options) != nullptr) return tab;
  if (tabs.plausible() && tabs.unsplit == 0) {
    const bool csv = options.format == FileFormat::kCsv || HasExtension(options.file_name, ".csv");
    const auto other = csv ? SeparatorAroundTabs(sample, options.skip) : std::nullopt;
    return other ? WithPadding(sample, options, *other) : tab;
  }
  std::map<char, Fit> fits;
  for (const char separator : {',', ';', '|'}) {
    const std::vector<TableRow> rows = SampleRows(sample, CsvDialect(separator));
    if (FindNamedHeader(rows, options) != nullptr) return WithPadding(sample, options, separator);
    fits[separator] = FitOf(rows, options.skip);
  }
  if (HasExtension(options.file_name, ".psv") && fits['|'].plausible())
    return WithPadding(sample, options, '|');
  const char best = fits[';'].faults() < fits[','].faults() ? ';' : ',';
  const Fit& fit = fits[best];
  if (tabs.split > 0 && (!fit.plausible() || tabs.unsplit <= fit.unsplit)) return tab;
  const std::uint64_t line = std::max(tab_rows.empty() ? 0 : tab_rows[0].line, options.skip + 1);
  if (fit.plausible() && fits[';'].faults() == fits[','].faults()) {
    return InvalidAt(line,
                     "both commas and semicolons may separate the columns; pass --separator comma "
                     "or --separator semicolon");
  }
  if (fit.plausible()) return WithPadding(sample, options, best);
  if (fits['|'].plausible()) return WithPadding(sample, options, '|');
  // Without a complete row, the reader reports the cause: a line's length or an open quote.
  if (fit.split + fit.unsplit == 0 || options.format == FileFormat::kCsv) return CsvDialect(',');
  return InvalidAt(line,
                   "no tab, comma or semicolon between key and value; the input must be JSON, CSV "
                   "or TSV (--format)");
}

// Another separator that fits the rows as well as the detected one.
std::optional<char> RivalSeparator(const Sample& sample, const InputOptions& options,
                                   char separator) {
  const auto fit = [&](char c) { return FitOf(SampleRows(sample, CsvDialect(c)), options.skip); };
  if (separator == '|') return std::nullopt;
  if (separator != '\t') {
    const Fit pipes = fit('|');
    if (pipes.plausible() && pipes.faults() <= fit(separator).faults()) return '|';
    return std::nullopt;
  }
  // Commas are common in TSV values, so they count only if the quotes or the name suggest CSV.
  if (HasExtension(options.file_name, ".tsv")) return std::nullopt;
  if (const auto other = SeparatorAroundTabs(sample, options.skip)) return other;
  for (const char other : {',', ';'}) {
    if (HasExtension(options.file_name, ".csv") && SplitsEveryRow(fit(other))) return other;
  }
  return std::nullopt;
}

// Whether the row may rather be NAME=VALUE or NAME: VALUE, with a separator within the value.
bool MayBeAssignment(const TableRow& row) {
  const std::string& key = row.cells.front().text;
  if (row.cells.size() == 1 || key.starts_with('#')) return true;
  // Base64 has = only at its end.
  return key.substr(0, key.find_last_not_of('=') + 1).contains('=') || key.contains(": ");
}

}  // namespace

std::optional<char> DeclaredSeparator(const Sample& sample) {
  std::string_view line = sample.text.substr(0, sample.text.find_first_of("\r\n"));
  if (line.size() == 7 && line.starts_with('"') && line.ends_with('"')) line = line.substr(1, 5);
  if (line.size() != 5 || NormalizeName(line.substr(0, 4)) != "sep=") return std::nullopt;
  if (std::string_view(",;|\t").find(line.back()) == std::string_view::npos) return std::nullopt;
  return line.back();
}

std::vector<TableRow> SampleRows(const Sample& sample, const Dialect& dialect) {
  // The reader removes one byte-order mark, and any in the sample is data.
  text::Head head{std::string(text::kByteOrderMark), true};
  head.bytes.append(sample.text);
  text::TextReader lines(head, text::kUtf8, nullptr);
  RowReader reader(lines, dialect);
  const bool cut = !sample.complete && !sample.text.ends_with('\n');
  std::vector<TableRow> rows;
  for (TableRow row; rows.size() < kSampleRows; rows.push_back(row)) {
    const auto more = reader.Next(row);
    if (!more || !*more) break;
    if (cut && lines.buffered().empty() && (!rows.empty() || row.cells.size() < 2)) break;
  }
  return rows;
}

Result<Dialect> DetectDialect(const Sample& sample, const InputOptions& options) {
  if (options.format == FileFormat::kTsv || options.format == FileFormat::kTsvRaw) {
    return TsvDialect(sample);
  }
  if (options.separator) return WithPadding(sample, options, *options.separator);
  if (sample.may_be_export) return TabDialect(sample, options);
  if (const auto declared = DeclaredSeparator(sample))
    return WithPadding(sample, options, *declared);
  return DetectSeparator(sample, options);
}

Status CheckSeparator(const Sample& sample, const InputOptions& options, char separator) {
  const bool detected = options.format == FileFormat::kAuto || options.format == FileFormat::kCsv;
  const std::vector<TableRow> rows = SampleRows(sample, CsvDialect(separator));
  const auto first = std::ranges::upper_bound(rows, options.skip, {}, &TableRow::line);
  if (!detected || options.separator || DeclaredSeparator(sample) || first == rows.end()) return {};
  const std::string flag =
      separator == '\t' ? "--format tsv" : "--separator " + SeparatorName(separator);
  if (const auto rival = RivalSeparator(sample, options, separator)) {
    return InvalidAt(first->line, "two separators fit the rows; pass " + flag + " or --separator " +
                                      SeparatorName(*rival));
  }
  if (separator == '\t' || options.format == FileFormat::kCsv) return {};
  const auto is_split = [](const TableRow& row) { return row.cells.size() > 1; };
  if (std::none_of(first, rows.end(), is_split)) return {};
  if (!std::all_of(first, rows.end(), MayBeAssignment)) return {};
  return InvalidAt(first->line,
                   "each key contains = or a colon, as in a file of settings; convert "
                   "such a file to CSV or JSON, or else pass " +
                       flag);
}

std::string SeparatorName(char separator) {
  if (separator == ',') return "comma";
  if (separator == ';') return "semicolon";
  return separator == '|' ? "pipe" : "tab";
}

}  // namespace decree::cli::input
