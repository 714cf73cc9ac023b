// Checks the options of scheduled backups.
#pragma once

#include "decree/result.h"
#include "kv/base/format_level.h"
#include "server/embedded/backup_settings.h"
#include "server/node/common/backup_state.h"

namespace decree::net {

// What NodeCore needs of them. `level` is that of a new cluster. kInvalidArgument names the option,
// and never quotes the URL.
Result<node::BackupConfig> ToBackupConfig(const BackupSettings& settings, FormatLevel level);

}  // namespace decree::net
