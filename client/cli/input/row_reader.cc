#include "client/cli/input/row_reader.h"

#include <algorithm>

#include "client/cli/input/record_fields.h"
#include "client/cli/input/record_source.h"
#include "kv/text/whole_text.h"

namespace decree::cli::input {

std::size_t TableRow::width() const {
  std::size_t count = cells.size();
  while (count > 0 && Trim(cells[count - 1].text).empty()) --count;
  return count;
}

bool TableRow::LacksPadding() const {
  if (cells.front().text.starts_with('#')) return false;  // a comment is free text
  return std::any_of(cells.begin() + 1, cells.end(), [](const Cell& cell) {
    return !cell.indented && !cell.quoted && !cell.text.empty();
  });
}

RowReader::RowReader(text::TextReader& lines, Dialect dialect) : lines_(lines), dialect_(dialect) {
  lines_.set_cr_ends_line(dialect.cr_ends_line);
}

Result<bool> RowReader::Next(TableRow& row) {
  do {
    row_bytes_ = 0;
    if (!NextLine()) {
      if (!status_) return status_.error();
      return false;
    }
    if (const Status split = SplitRow(row); !split) return split.error();
  } while (IsBlank(row));
  return true;
}

bool RowReader::NextLine() {
  const auto line = lines_.ReadLine();
  if (!line) status_ = lines_.status();
  if (line && dialect_.only_text && !text::IsText(line->text)) status_ = NotTextAt(line->number);
  if (!line || !status_) return false;
  line_ = *line;
  row_bytes_ += line_.text.size() + line_.ending.size();
  digest_ = ExtendDigest(digest_, line_.text);
  return true;
}

Status RowReader::SplitRow(TableRow& row) {
  row.line = line_.number;
  row.cells.clear();
  row.stray_quote = false;
  std::string_view& rest = line_.text;
  while (row.cells.size() < kMaxColumns) {
    const std::size_t spaces = std::min(rest.find_first_not_of(' '), rest.size());
    const bool padding = dialect_.padded && !row.cells.empty();
    Cell& cell = row.cells.emplace_back();
    cell.quoted = dialect_.csv && rest.substr(spaces).starts_with('"');
    cell.indented = spaces > 0;
    if (cell.quoted) {
      rest.remove_prefix(spaces + 1);
      if (Status read = ReadQuoted(row.line, cell.text); !read) return read;
    } else if (padding && cell.indented) {
      rest.remove_prefix(1);
    }
    const std::string_view plain = rest.substr(0, rest.find(dialect_.separator));
    if (!cell.quoted) cell.text = plain;
    if (cell.quoted && !Trim(plain).empty()) row.stray_quote = true;
    if (plain.size() == rest.size()) return {};
    rest.remove_prefix(plain.size() + 1);
  }
  return Error(Errc::kTooLarge, "line " + std::to_string(row.line) + " has more than " +
                                    std::to_string(kMaxColumns) + " columns");
}

// Reads from after the opening quote to after the closing one. Line endings are kept as they are.
Status RowReader::ReadQuoted(std::uint64_t first_line, std::string& cell) {
  std::string_view& rest = line_.text;
  while (row_bytes_ <= text::kMaxLineBytes) {
    const std::size_t quote = rest.find('"');
    cell.append(rest.substr(0, quote));
    if (quote == std::string_view::npos) {
      cell.append(line_.ending);
      if (NextLine()) continue;
      if (!status_) return status_;
      return InvalidAt(first_line, "a quote is never closed; the file may be truncated");
    }
    rest.remove_prefix(quote + 1);
    if (!rest.starts_with('"')) return {};
    cell.push_back('"');
    rest.remove_prefix(1);
  }
  return Error(Errc::kTooLarge, "line " + std::to_string(first_line) +
                                    ": a quote is not closed within the limit of " +
                                    text::LimitText(text::kMaxLineBytes));
}

// A key may consist of spaces. CSV shows that with quotes, and TSV with a tab after it.
bool RowReader::IsBlank(const TableRow& row) const {
  const Cell& first = row.cells.front();
  const bool explicit_key = dialect_.csv ? first.quoted : row.cells.size() > 1;
  return row.width() == 0 && (first.text.empty() || !explicit_key);
}

}  // namespace decree::cli::input
