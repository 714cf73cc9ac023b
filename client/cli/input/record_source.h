// What the reader of each format implements, and the state that it reports through.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/cli/bulk/rows.h"
#include "client/cli/input/input_notes.h"
#include "decree/result.h"
#include "kv/base/frame.h"

namespace decree::cli::input {

// The decoded start of a file.
struct Sample {
  std::string_view text;
  bool complete = false;       // nothing follows
  bool may_be_export = false;  // `decree export` could have written it as TSV
};

struct ReadState {
  Status status;  // why reading stopped early
  // Of the last record: its first line, or its number in a JSON document. Strictly increasing.
  std::uint64_t position = 0;
  const char* unit = "line";  // of the position
  std::uint64_t digest = 0;   // of the input up to the last record
  InputNotes notes;
};

// The state file of an interrupted import stores the result, so the formula must not change.
inline std::uint64_t ExtendDigest(std::uint64_t digest, std::string_view line) {
  return line.empty() ? digest : digest * 31 + Hash64(line);
}

inline Error Invalid(std::string message) { return {Errc::kInvalidArgument, std::move(message)}; }

inline Error InvalidAt(std::uint64_t line, const std::string& message) {
  return Invalid("line " + std::to_string(line) + ": " + message);
}

inline Error NotTextAt(std::uint64_t line) {
  return InvalidAt(line,
                   "this is not UTF-8 text; pass --encoding with the file's encoding, such as "
                   "cp1252 or utf-16le, or --encoding utf-8 to keep the bytes. Unpack an archive "
                   "first, and save a workbook as CSV");
}

class RecordSource {
 public:
  virtual ~RecordSource() = default;

  // As RecordReader::Next.
  virtual std::optional<Result<Record>> Next() = 0;
};

}  // namespace decree::cli::input
