// How ids are written in log lines and errors, where people compare them with other pages.
#pragma once

#include <string>

#include "kv/base/hex.h"
#include "kv/base/ids.h"

namespace decree {

// 16 hex digits, as GET /v1/admin/cluster has it.
inline std::string ClusterName(ClusterId cluster) { return ToHex64(cluster.value); }

}  // namespace decree
