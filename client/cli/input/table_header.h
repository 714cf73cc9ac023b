// Finds the header of a CSV or TSV file among its first rows.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/cli/input/input_notes.h"
#include "client/cli/input/input_options.h"
#include "client/cli/input/row_reader.h"
#include "decree/result.h"

namespace decree::cli::input {

// Whether a --key-column or --value-column argument is a name rather than a number.
bool IsColumnName(std::string_view column);
// The normalized names of a header's columns, without blank ones at the end.
std::vector<std::string> ColumnNames(const TableRow& header);
// For messages: "id", "city".
std::string ListCells(const TableRow& row);

// Whether a row of these two cells would be taken for a header.
bool NamesKeyAndValue(const std::string& key, const std::string& value);

// The first of the leading rows that names the key and value columns, or null.
const TableRow* FindNamedHeader(const std::vector<TableRow>& rows, const InputOptions& options);

// Whether only the rows after these can show if the first one is a title, a header or a record.
bool DependsOnLaterRows(const std::vector<TableRow>& rows, const InputOptions& options);

// The header, or null if every row is a record. It is the row that names the key and the value,
// below nothing but titles. An error if another row may be a header, which only a flag can decide.
Result<const TableRow*> FindHeader(const std::vector<TableRow>& rows, const Dialect& dialect,
                                   bool may_be_export, const InputOptions& options,
                                   InputNotes& notes);

}  // namespace decree::cli::input
