#include "server/net/backup_config.h"

#include <chrono>
#include <string>

#include "client/objects/location.h"

namespace decree::net {
namespace {

Status CheckBackupDuration(const char* name, milliseconds value, milliseconds least,
                           const char* least_text) {
  if (value >= least && value <= std::chrono::days(36'500)) return {};
  return Error(Errc::kInvalidArgument,
               std::string(name) + " must be from " + least_text + " to 36500d");
}

}  // namespace

Result<node::BackupConfig> ToBackupConfig(const BackupSettings& settings, FormatLevel level) {
  for (const Status& status :
       {CheckBackupDuration("backup-every", settings.every, 1ms, "1ms"),
        CheckBackupDuration("backup-keep-all", settings.keep_all, std::chrono::days(1), "1d"),
        CheckBackupDuration("backup-keep", settings.keep, 0ms, "0s")}) {
    if (!status) return status.error();
  }
  if (settings.to.empty()) {
    if (!settings.restore_if_new) return node::BackupConfig();
    return Error(Errc::kInvalidArgument, "restore-if-new requires backup-to");
  }
  const auto location = objects::Location::Parse(settings.to);
  if (!location) return Error(Errc::kInvalidArgument, "backup-to: " + location.error().detail());
  if (level < kFormatLevel6) {
    return Error(Errc::kInvalidArgument, "backup-to needs format level 6, but format-level is " +
                                             std::to_string(level) + "; raise or omit it");
  }
  return node::BackupConfig{location->name(), settings.every, settings.restore_if_new};
}

}  // namespace decree::net
