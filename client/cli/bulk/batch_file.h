// A batch as a file carries it: the object that POST /v1/batch takes, {"ops":[{"op":"put",..},..]},
// or JSON lines, an operation each. Fields: op (put, delete, check), key or key_b64, value or
// value_b64, if_version, if_absent, ttl.
#pragma once

#include <string>
#include <vector>

#include "decree/client.h"

namespace decree::cli {

struct BatchFile {
  WriteBatch batch;
  std::vector<std::string> words;  // what each operation is called: "put", "delete", "check"
};

// kInvalidArgument names the operation that is wrong, counted from 0.
Result<BatchFile> ParseBatchFile(const std::string& text);

}  // namespace decree::cli
