// Turns the options of a node into what its parts take.
#pragma once

#include <cstddef>

#include "decree/node_options.h"
#include "decree/result.h"
#include "kv/auth/tls_context.h"
#include "kv/base/format_level.h"
#include "server/node/common/node_config.h"

namespace decree::net {

// The fields that follow from the options alone. kInvalidArgument names a wrong option of backups,
// and never quotes their URL.
Result<node::NodeConfig> ToNodeConfig(const NodeOptions& options);

FormatLevel FormatLevelOf(const NodeOptions& options);  // of a new cluster
TlsFiles TlsFilesOf(const NodeOptions& options);
node::MemoryBudget MemoryBudgetOf(const NodeOptions& options, std::size_t workers);

}  // namespace decree::net
