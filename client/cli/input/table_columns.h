// Assigns the columns of a CSV or TSV file to the fields of a record.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "client/cli/input/extra_fields.h"
#include "client/cli/input/input_notes.h"
#include "client/cli/input/input_options.h"
#include "client/cli/input/row_reader.h"
#include "decree/result.h"

namespace decree::cli::input {

// Indexes from 0.
struct Columns {
  std::size_t key = 0;
  std::size_t value = 1;
  bool key_is_base64 = false;
  bool value_is_base64 = false;
  std::vector<std::pair<std::size_t, FieldRole>> extra;
  std::size_t max_width = 2;  // a row with more cells is not split as intended
  bool whole_row = false;     // the value is the row as a JSON object, and `value` equals `key`
};

// `header` may be null.
Result<Columns> AssignColumns(const TableRow* header, const InputOptions& options,
                              InputNotes& notes);

}  // namespace decree::cli::input
