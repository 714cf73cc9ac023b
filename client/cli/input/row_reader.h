// Splits CSV (RFC 4180, with any separator) and TSV into rows of cells.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "kv/text/text_reader.h"

namespace decree::cli::input {

inline constexpr std::size_t kMaxColumns = 16'384;  // as in spreadsheets

struct Dialect {
  char separator = '\t';
  bool csv = false;  // cells may be quoted
  bool cr_ends_line = true;
  bool only_text = false;  // a line that is not text is an error
  bool padded = false;     // a space follows each separator and is not part of the cell
};

struct Cell {
  std::string text;
  bool quoted = false;
  bool indented = false;  // a space follows the separator
};

struct TableRow {
  std::uint64_t line = 0;  // where it starts
  std::vector<Cell> cells;
  bool stray_quote = false;  // text follows the closing quote of a cell

  std::size_t width() const;  // without blank cells at the end
  bool LacksPadding() const;  // a cell other than the first is not empty, quoted or indented
};

class RowReader {
 public:
  RowReader(text::TextReader& lines, Dialect dialect);

  // Reads the next row that is not blank. Returns false at the end; an error ends reading.
  Result<bool> Next(TableRow& row);
  std::uint64_t digest() const { return digest_; }  // of all lines read

 private:
  bool NextLine();
  Status SplitRow(TableRow& row);
  Status ReadQuoted(std::uint64_t first_line, std::string& cell);
  bool IsBlank(const TableRow& row) const;

  text::TextReader& lines_;
  const Dialect dialect_;
  Status status_;    // why there is no next line
  text::Line line_;  // its text is what has not been split yet
  std::size_t row_bytes_ = 0;
  std::uint64_t digest_ = 0;
};

}  // namespace decree::cli::input
