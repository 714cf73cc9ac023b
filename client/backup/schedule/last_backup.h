// What a clean stop does if the store cannot go on without this node. Blocks.
#pragma once

#include "client/backup/schedule/backup_schedule.h"
#include "client/backup/schedule/heartbeat_sender.h"

namespace decree::bulk {

// Refuses the node's clients, makes the store read-only, backs up what is unsaved, and releases the
// location. An error means that acknowledged writes may be in no backup.
Status MakeLastBackup(BackupHost& host, const ScheduleOptions& options, BackupSchedule& schedule,
                      HeartbeatSender& heartbeat);

}  // namespace decree::bulk
