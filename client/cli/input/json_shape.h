// Detects whether a file is JSON, and where in it the records are.
#pragma once

#include <string>

#include "client/cli/input/input_options.h"
#include "client/cli/input/json_splitter.h"
#include "client/cli/input/record_source.h"

namespace decree::cli::input {

struct JsonShape {
  bool lines = false;  // one record per line, so reading can go on after a syntax error
  JsonLayout layout = JsonLayout::kElements;
  std::string member;                     // of JsonLayout::kMember
  bool member_is_stated = false;          // by --key-column
  FileFormat format = FileFormat::kJson;  // or kEtcd or kConsul
};

bool IsJson(const Sample& sample, const InputOptions& options);
// Whether the line is one whole record, which makes a file that starts with it JSON Lines.
bool IsJsonRecordLine(std::string_view line, const InputOptions& options);
// `member` is the array of records in a top-level object, or empty to detect where they are.
Result<JsonShape> DetectJsonShape(const Sample& sample, const InputOptions& options,
                                  const std::string& member);

Error NoSuchArray(const std::string& member);

// Whether `text` ends within the first member of a JSON object, and so shows nothing of its shape.
bool EndsInFirstMember(std::string_view text);

}  // namespace decree::cli::input
