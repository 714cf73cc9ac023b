// How to read a file of records. By default, a file that can be read in two ways is refused.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "kv/text/encoding.h"

namespace decree::cli::input {

enum class FileFormat { kAuto, kJsonLines, kJson, kCsv, kTsv, kTsvRaw, kEtcd, kConsul };

enum class Repeats { kRefuse, kFirst, kLast };  // which record of a key is kept

struct InputOptions {
  FileFormat format = FileFormat::kAuto;
  std::string encoding;           // for iconv; empty if it is not stated
  std::optional<char> separator;  // of CSV
  std::optional<bool> header;
  // A column's name or its number from 1, or the name or path of a JSON field.
  std::string key_column;
  std::string value_column;
  std::string expiry_column;  // the name of a column or field with the time at which a key expires
  std::uint64_t skip = 0;     // records that start in this many first lines are left out
  std::string file_name;      // its extension decides only between two valid readings
  std::optional<std::chrono::milliseconds> ttl_unit;  // of a "ttl" that is a bare number
  bool may_be_compressed = true;
  std::string key_prefix;
  Repeats repeats = Repeats::kRefuse;

  // Whether keys and values may be any bytes, as in a TSV export. Otherwise they must be text.
  bool allows_bytes() const { return format == FileFormat::kTsv || encoding == text::kUtf8; }
};

}  // namespace decree::cli::input
