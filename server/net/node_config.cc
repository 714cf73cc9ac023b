#include "server/net/node_config.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "client/backup/objects/location.h"

namespace decree::net {
namespace {

Status CheckBackupDuration(const char* name, milliseconds value, milliseconds least,
                           const char* least_text) {
  if (value >= least && value <= std::chrono::days(36'500)) return {};
  return Error(Errc::kInvalidArgument,
               std::string(name) + " must be from " + least_text + " to 36500d");
}

Result<node::BackupConfig> ToBackupConfig(const NodeOptions& options) {
  for (const Status& status :
       {CheckBackupDuration("backup-every", options.backup_every, 1ms, "1ms"),
        CheckBackupDuration("backup-keep-all", options.backup_keep_all, std::chrono::days(1), "1d"),
        CheckBackupDuration("backup-stop-timeout", options.backup_stop_timeout, 0ms, "0s"),
        CheckBackupDuration("backup-keep", options.backup_keep, 0ms, "0s")}) {
    if (!status) return status.error();
  }
  if (options.backup_to.empty()) {
    if (!options.restore_if_new) return node::BackupConfig();
    return Error(Errc::kInvalidArgument, "restore-if-new requires backup-to");
  }
  const auto location = objects::Location::Parse(options.backup_to);
  if (!location) return Error(Errc::kInvalidArgument, "backup-to: " + location.error().detail());
  return node::BackupConfig{location->name(), options.backup_every, options.restore_if_new};
}

}  // namespace

Result<node::NodeConfig> ToNodeConfig(const NodeOptions& options) {
  Result<node::BackupConfig> backup = ToBackupConfig(options);
  if (!backup) return backup.error();
  node::NodeConfig config;
  config.backup = *std::move(backup);
  config.name = options.name;
  config.zone = options.zone;
  config.all_shards = options.all_shards;
  config.ephemeral = options.ephemeral;
  config.join = options.join;
  config.join_timeout = options.join_timeout;
  config.bootstrap_expect = options.bootstrap_expect;
  config.format_level = FormatLevelOf(options);
  config.auto_finalize = options.auto_finalize;
  config.shards = options.shards == kAutoShards ? 0 : options.shards;
  config.replicas = options.replicas;
  config.consensus.leases = options.leases;
  config.consensus.heartbeat = options.heartbeat;
  config.consensus.election_min = options.election_min;
  config.consensus.election_max = options.election_max;
  config.consensus.lease = options.lease;
  config.consensus.lease_drift_ppm = options.lease_drift_ppm;
  config.consensus.sleep_after = options.sleep_after;
  config.compare_every = options.compare_every;
  config.log = options.log;
  config.slow_request = options.slow_request;
  return config;
}

FormatLevel FormatLevelOf(const NodeOptions& options) {
  return options.format_level == 0 ? kNewestFormatLevel
                                   : std::max(options.format_level, kOldestLevel);
}

TlsFiles TlsFilesOf(const NodeOptions& options) {
  return {options.tls_cert, options.tls_key, options.tls_ca};
}

node::MemoryBudget MemoryBudgetOf(const NodeOptions& options, std::size_t workers) {
  node::MemorySettings settings{options.memory_bytes, workers, options.dirs.size()};
  const NodeOptions defaults;
  if (options.block_cache_bytes != defaults.block_cache_bytes) {
    settings.block_cache_bytes = options.block_cache_bytes;
  }
  if (options.write_buffer_bytes != defaults.write_buffer_bytes) {
    settings.write_buffer_bytes = options.write_buffer_bytes;
  }
  return node::SplitMemory(settings);
}

}  // namespace decree::net
