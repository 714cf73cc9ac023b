// Connects the scheduler of backups to a node in this process.
#pragma once

#include <memory>

#include "client/backup/schedule/backup_scheduler.h"
#include "server/net/server.h"

namespace decree {

// `server` has become ready with these options. Null if they name no location.
Result<std::unique_ptr<bulk::BackupScheduler>> StartBackupScheduler(net::Server& server,
                                                                    const NodeOptions& options);

}  // namespace decree
