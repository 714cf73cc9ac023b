// A batch as a file carries it: the object that POST /v1/batch takes, {"ops":[{"op":"put",..},..]},
// an array of operations, or JSON lines, an operation each. See kv/json/batch_json.h.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "decree/client.h"

namespace decree::cli {

// Holds the largest batch, 2 MiB, at six characters per byte.
inline constexpr std::size_t kMaxBatchFileBytes = std::size_t{16} << 20;

struct BatchFile {
  WriteBatch batch;
  std::vector<std::string> words;  // what each operation is called, such as "put"
};

// Takes text as DecodeText does. kInvalidArgument names the line with a syntax error, or the
// operation that is wrong, counted from 0.
Result<BatchFile> ParseBatchFile(const std::string& bytes);

}  // namespace decree::cli
