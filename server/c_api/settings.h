// Parses the "name=value" settings of decree_open.
#pragma once

#include "decree/node.h"

namespace decree::c_api {

// `settings` is null or ends with a null pointer. Node::Open checks the ranges of the values.
Result<NodeOptions> ParseSettings(const char* directory, const char* const* settings);

}  // namespace decree::c_api
