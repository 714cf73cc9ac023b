#include "client/cli/input/table_source.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "client/cli/input/json_path.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/input/table_columns.h"
#include "client/cli/input/table_dialect.h"
#include "client/cli/input/table_header.h"
#include "client/cli/input/tsv_escapes.h"
#include "client/cli/output.h"
#include "kv/base/check.h"
#include "kv/base/utf8.h"

namespace decree::cli::input {
namespace {

struct TableLayout {
  Dialect dialect;
  std::uint64_t skipped_lines = 0;  // by --skip, or as title and header
  std::optional<TableRow> header;
  Columns columns;
};

// What psql prints after the rows, and what ends the data of COPY.
bool IsDatabaseFooter(const TableRow& row) {
  if (row.cells.size() != 1 || row.cells.front().quoted) return false;
  const std::string_view line = row.cells.front().text;
  if (line == "\\.") return true;
  const std::size_t end = line.find_first_not_of("0123456789", 1);
  return line.starts_with('(') && end > 1 && end != std::string_view::npos &&
         (line.substr(end) == " rows)" || line.substr(end) == " row)");
}

class TableSource final : public RecordSource {
 public:
  TableSource(TableLayout layout, InputOptions options, text::TextReader& lines, ReadState& state)
      : layout_(std::move(layout)),
        options_(std::move(options)),
        rows_(lines, layout_.dialect),
        state_(state) {}

  std::optional<Result<Record>> Next() override {
    do {
      const auto more = rows_.Next(row_);
      if (!more) state_.status = more.error();
      if (!more || !*more) return std::nullopt;
    } while (row_.line <= layout_.skipped_lines || IsDatabaseFooter(row_));
    state_.position = row_.line;
    state_.digest = rows_.digest();
    state_.status = CheckSplit();
    if (!state_.status) return std::nullopt;
    const Columns& columns = layout_.columns;
    if (row_.cells.size() <= std::max(columns.key, columns.value)) return TooFewColumns();
    if (IsNull(columns.key)) return Invalid("the key is NULL (\\N)");
    if (IsNull(columns.value)) {
      return Invalid("the value of \"" + Excerpt(row_.cells[columns.key].text) +
                     "\" is NULL (\\N); remove the row, or leave the value empty");
    }
    state_.status = CheckIsRecord();
    if (!state_.status) return std::nullopt;
    if (columns.whole_row) return WholeRow();
    RecordFields fields;
    fields.key = row_.cells[columns.key].text;
    fields.value = std::move(row_.cells[columns.value].text);
    state_.status = Decode(fields.key, row_.cells[columns.key].quoted);
    if (state_.status) state_.status = Decode(fields.value, row_.cells[columns.value].quoted);
    fields.value_is_base64 = columns.value_is_base64;
    return Complete(std::move(fields));
  }

 private:
  // Every cell becomes a string, because a table does not say whether 007 is a number.
  std::optional<Result<Record>> WholeRow() {
    DECREE_CHECK(layout_.header.has_value());
    if (row_.cells.size() < layout_.columns.max_width) return TooFewColumns();
    boost::json::object object;
    for (std::size_t i = 0; i < layout_.columns.max_width; ++i) {
      const std::string& name = layout_.header->cells[i].text;
      object[name] = nullptr;
      if (IsNull(i)) continue;
      Cell& cell = row_.cells[i];
      if (!IsUtf8(cell.text) || !IsUtf8(name))
        return Invalid("JSON cannot hold text that is not UTF-8; pass the file's --encoding");
      state_.status = Decode(cell.text, cell.quoted);
      if (!state_.status) return std::nullopt;
      object[name] = cell.text;
    }
    RecordFields fields;
    fields.key = row_.cells[layout_.columns.key].text;
    fields.value = boost::json::serialize(object);
    return Complete(std::move(fields));
  }

  // Adds the columns beside the key and the value.
  std::optional<Result<Record>> Complete(RecordFields fields) {
    if (!state_.status) return std::nullopt;
    fields.key_is_base64 = layout_.columns.key_is_base64;
    fields.ttl_unit = options_.ttl_unit;
    for (const auto& [column, role] : layout_.columns.extra) {
      if (column >= row_.cells.size() || IsNull(column)) continue;
      const Status set = SetField(role, layout_.header->cells[column].text, row_.cells[column].text,
                                  options_, fields, state_.notes);
      if (set) continue;
      state_.status = InvalidAt(row_.line, set.error().detail());
      return std::nullopt;
    }
    return MakeRecord(std::move(fields));
  }

  // These faults suggest that other rows are misread as well, so they end the import.
  Status CheckSplit() {
    const bool csv = layout_.dialect.csv;
    if (row_.stray_quote) {
      return InvalidAt(row_.line,
                       "text follows a closing quote; write a quote within quotes as \"\"");
    }
    if (layout_.dialect.padded && row_.LacksPadding()) {
      return InvalidAt(row_.line,
                       "no space follows the separator, unlike in the first rows; pass --format "
                       "csv to keep all spaces as data");
    }
    if (open_quote_line_ != 0 && row_.cells.size() == 1) {
      return InvalidAt(open_quote_line_,
                       "a quoted value continues on the next line; pass --format csv");
    }
    const std::string& last = row_.cells.back().text;
    const bool open =
        !csv && last.starts_with('"') && std::count(last.begin(), last.end(), '"') % 2 == 1;
    open_quote_line_ = open ? row_.line : 0;
    if (row_.width() <= layout_.columns.max_width) return {};
    const std::string escape =
        csv ? "quote a value that contains a " + SeparatorName(layout_.dialect.separator)
            : std::string("write a tab within a value as \\t");
    return InvalidAt(
        row_.line,
        "found " + std::to_string(row_.width()) + " columns, expected " +
            std::to_string(layout_.columns.max_width) + "; " +
            (layout_.header ? ""
                            : "pass --key-column 1 --value-column 2 to ignore the others, or ") +
            escape);
  }

  Error TooFewColumns() const {
    if (row_.cells.size() == 1) {
      return Invalid("no " + SeparatorName(layout_.dialect.separator) + " between key and value");
    }
    return Invalid("found only " + std::to_string(row_.cells.size()) + " columns");
  }

  bool IsNull(std::size_t column) const {
    return options_.format == FileFormat::kTsv && row_.cells[column].text == kNullCell;
  }

  // With a stated format, every row below the header is a record.
  Status CheckIsRecord() const {
    if (options_.format != FileFormat::kAuto) return {};
    const auto doubt = [this](const std::string& problem) {
      const char* format = layout_.dialect.csv ? "csv" : "tsv";
      return InvalidAt(row_.line, problem + ", or pass --format " + format + " if it is data");
    };
    const Cell& first = row_.cells.front();
    if (first.text.starts_with(text::kByteOrderMark) && !first.quoted) {
      return doubt("the line starts with a byte-order mark; import concatenated files one by one");
    }
    if (first.text.starts_with("# ") && !first.quoted) {
      return doubt("the line may be a comment; remove it");
    }
    if (layout_.header &&
        std::ranges::equal(row_.cells, layout_.header->cells, {}, &Cell::text, &Cell::text)) {
      return doubt("the line repeats the header; remove it");
    }
    const Cell& key = row_.cells[layout_.columns.key];
    if (layout_.dialect.csv && !key.quoted && Trim(key.text) != key.text) {
      return doubt("the key \"" + Excerpt(key.text) + "\" has a space at one end; remove it");
    }
    return {};
  }

  Status Decode(std::string& cell, bool quoted) {
    UnmarkFormula(cell);
    if (layout_.dialect.csv) {
      if (!quoted && (cell.starts_with(' ') || cell.ends_with(' '))) {
        WarnOnce(Topic::kSpaces, "spaces around a key or value are kept as data");
      }
      return {};
    }
    if (options_.format == FileFormat::kTsvRaw) return {};
    const bool escapes = cell.contains('\\');
    if (options_.format == FileFormat::kTsv) {
      const Status decoded = escapes ? DecodeEscapes(cell) : Status();
      if (decoded) return {};
      return InvalidAt(row_.line, decoded.error().detail() +
                                      ": write \\\\ for a backslash, or pass --format tsv-raw");
    }
    if (escapes) {
      return InvalidAt(row_.line, "the backslash in '" + Excerpt(cell) +
                                      "' may start an escape; pass --format tsv to decode escapes, "
                                      "as in an export, or --format tsv-raw to keep backslashes");
    }
    if (cell.size() > 1 && cell.starts_with('"') && cell.ends_with('"')) {
      return InvalidAt(row_.line, "the quotes in " + Excerpt(cell) +
                                      " may be data; pass --format csv to remove them, or --format "
                                      "tsv to keep them");
    }
    return {};
  }

  void UnmarkFormula(std::string& cell) {
    if (!cell.starts_with('\'') || !LooksLikeFormula(cell)) return;
    // The enc column identifies a CSV export, whatever its separator has become. Elsewhere the
    // apostrophe may be data.
    const auto is_enc = [](const auto& column) { return column.second == FieldRole::kEnc; };
    if (std::ranges::any_of(layout_.columns.extra, is_enc)) {
      cell.erase(0, 1);
    } else if (layout_.dialect.csv) {
      WarnOnce(Topic::kFormula,
               "an apostrophe before a formula is kept as data, because the file lacks the enc "
               "column of an export");
    }
  }

  void WarnOnce(Topic topic, const char* message) {
    if (state_.notes.First(topic)) state_.notes.Warn(row_.line, message);
  }

  const TableLayout layout_;
  const InputOptions options_;
  RowReader rows_;
  ReadState& state_;
  TableRow row_;
  std::uint64_t open_quote_line_ = 0;  // the previous TSV row, if it ended within quotes
};

std::string DescribeTable(const TableLayout& layout, FileFormat format) {
  const std::string header = layout.header ? ", with a header" : ", without a header";
  if (!layout.dialect.csv) return (format == FileFormat::kTsvRaw ? "raw TSV" : "TSV") + header;
  return "CSV, " + SeparatorName(layout.dialect.separator) + "-separated" + header;
}

}  // namespace

Result<std::unique_ptr<RecordSource>> OpenTable(const Sample& sample, const InputOptions& given,
                                                text::TextReader& lines, ReadState& state) {
  InputOptions options = given;
  // The names of a whole row come from its header.
  if (options.value_column == kWholeRecord) {
    if (options.header == false)
      return Invalid("`--value-column .` needs a header, which names the fields");
    if (options.key_column.empty()) return Invalid("`--value-column .` requires --key-column");
    options.header = true;
    options.value_column = options.key_column;
  }
  const auto dialect = DetectDialect(sample, options);
  if (!dialect) return dialect.error();
  TableLayout layout;
  layout.dialect = *dialect;
  layout.dialect.only_text = !options.allows_bytes();
  layout.skipped_lines = options.skip;
  if (dialect->csv && DeclaredSeparator(sample) && options.skip == 0) layout.skipped_lines = 1;
  const std::vector<TableRow> rows = SampleRows(sample, *dialect);
  const auto header = FindHeader(rows, *dialect, sample.may_be_export, options, state.notes);
  if (!header) return header.error();
  if (*header != nullptr) {
    layout.header = **header;
    if (*header != rows.data() && (*header)[-1].line > layout.skipped_lines) {
      state.notes.Note("skipped the lines above the header, up to line " +
                       std::to_string(layout.header->line - 1));
    }
    if (!options.header.has_value() && sample.may_be_export) {
      state.notes.Note("a TSV export has no header; import one with --format tsv --no-header");
    }
    layout.skipped_lines = std::max(layout.skipped_lines, layout.header->line);
  } else if (const Status clear = CheckSeparator(sample, options, dialect->separator); !clear) {
    return clear.error();
  }
  const auto columns = AssignColumns(*header, given, state.notes);
  if (!columns) return columns.error();
  layout.columns = *columns;
  if (dialect->padded) {
    state.notes.Note("removed one space after each separator; pass --format csv to keep it");
  }
  state.notes.SetFormat(DescribeTable(layout, options.format));
  return std::unique_ptr<RecordSource>(
      std::make_unique<TableSource>(std::move(layout), given, lines, state));
}

}  // namespace decree::cli::input
