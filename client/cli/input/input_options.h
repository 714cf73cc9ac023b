// How to read a file of records. The defaults detect everything from its content.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "kv/text/encoding.h"

namespace decree::cli::input {

enum class FileFormat { kAuto, kJsonLines, kJson, kCsv, kTsv, kTsvRaw, kEtcd, kConsul };

struct InputOptions {
  FileFormat format = FileFormat::kAuto;
  std::optional<text::Encoding> encoding;
  std::optional<char> separator;  // of CSV
  std::optional<bool> header;
  // A column's name or its number from 1, or the name or path of a JSON field.
  std::string key_column;
  std::string value_column;
  std::uint64_t skip = 0;  // records that start in this many first lines are left out
  std::string file_name;   // its extension decides only between two valid readings
  std::optional<std::chrono::milliseconds> ttl_unit;  // of a "ttl" that is a bare number
  bool may_be_compressed = true;
  std::string key_prefix;
  bool first_wins = false;  // of records with the same key; it only changes the warning
};

}  // namespace decree::cli::input
