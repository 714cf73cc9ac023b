// Reads the JSON of a benchmark's own report, whose fields depend on what was measured.
#pragma once

#include <string>
#include <string_view>

#include "client/cli/output.h"

namespace decree::cli {

const json::value& At(const json::value& object, std::string_view name);  // null if it is absent
double Number(const json::value& object, std::string_view name);          // 0 if it is no number
// The elements of a field that is an array; none otherwise.
const json::array& List(const json::value& object, std::string_view name);
// As CellText; what is neither a number nor a string stays JSON.
std::string Field(const json::value& object, std::string_view name);

}  // namespace decree::cli
