// The facts of a restore and a shutdown, the schedule of backups, and the settings that travel in a
// backup.
#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

constexpr std::uint8_t kSavedSettingsFormat = 1;

// A stored format: backups hold it.
struct SavedSettings {
  std::uint8_t format = kSavedSettingsFormat;
  std::vector<TokenEntry> tokens;
  ChangeLevel5Settings settings;
  DECREE_FIELDS(format, tokens, settings)
};

// Those of a cluster that was created at this level with no option.
Settings DefaultSettings() { return {.move_verify = MoveVerify::kChecksums}; }

// Names each setting that differs from its default.
ChangeLevel5Settings ChangedSettings(const Settings& settings) {
  const Settings usual = DefaultSettings();
  const auto changed = []<class T>(const T& value, const T& otherwise) {
    return value == otherwise ? std::nullopt : std::optional(value);
  };
  const auto of = [&](auto field) { return changed(settings.*field, usual.*field); };
  const auto of_split = [&](auto field) {
    return changed(settings.split.*field, usual.split.*field);
  };
  ChangeLevel5Settings change{.follower_reads = of(&Settings::follower_reads)};
  if (settings.disk_high_percent_is_set) change.disk_high_percent = settings.disk_high_percent;
  change.others = {{of(&Settings::rebalance), of(&Settings::repair), of(&Settings::drain),
                    of(&Settings::replicas), of(&Settings::threshold_percent),
                    of(&Settings::move_rate_bytes_per_s), of(&Settings::moves_per_disk),
                    of(&Settings::dead_node_delay_s), of(&Settings::switch_wait_ms),
                    of(&Settings::move_stall_s)},
                   of(&Settings::move_verify),
                   of(&Settings::leader_zones),
                   {{of_split(&SplitSettings::automatic), of_split(&SplitSettings::bytes),
                     of_split(&SplitSettings::ops_per_s)}}};
  return change;
}

}  // namespace

std::string PlacementState::SaveSettings(bool with_tokens) const {
  return Encode(SavedSettings{.tokens = with_tokens ? Tokens().tokens : std::vector<TokenEntry>(),
                              .settings = ChangedSettings(settings_)});
}

// What this cluster was given wins: its changed settings, and its tokens of the same name or hash.
CommandResult PlacementState::RestoreSettings(const std::string& encoded, const Moment& now) {
  if (encoded.empty()) return Accept();
  const Result<SavedSettings> saved = Decode<SavedSettings>(encoded);
  if (!saved || saved->format != kSavedSettingsFormat) {
    return Refuse(Errc::kImpossible, "the backup's settings are in an unknown format");
  }
  ChangeLevel5Settings own = ChangedSettings(settings_);
  // The default may have been asked for too, so a backup never lowers the number of copies.
  if (saved->settings.others.others.replicas < settings_.replicas) {
    own.others.others.replicas = settings_.replicas;
  }
  if (CommandResult taken = On(saved->settings, now); taken.code != Errc::kOk) return taken;
  const CommandResult kept = On(own, now);
  DECREE_CHECK(kept.code == Errc::kOk);
  for (const TokenEntry& token : saved->tokens) {
    if (!tokens_.contains(token.name)) On(SetToken{token}, now);
  }
  return Accept();
}

// The time keeps the numbers growing when unsafe recovery has set the record back.
void PlacementState::SetRestorePhase(RestorePhase phase, const Moment& now) {
  store_.status.restore = phase;
  store_.attempt = std::max(store_.attempt + 2, kFirstRestoreAttempt + 2 * now.time_ms);
  DECREE_CHECK(store_.attempt % 2 == 0);
  TouchStore();
  TouchMap(now);
}

CommandResult PlacementState::On(const BootstrapToRestore& change, const Moment& now) {
  const bool first = !bootstrapped();
  CommandResult result =
      std::visit([&](const auto& bootstrap) { return On(bootstrap, now); }, change.bootstrap);
  if (first && bootstrapped()) SetRestorePhase(RestorePhase::kPending, now);
  return result;
}

CommandResult PlacementState::On(const BeginRestore& change, const Moment& now) {
  if (change.after != store_.attempt && !DECREE_BUG(LATE_RESTORE_BEGINS)) {
    return Refuse(Errc::kConflict, "another restore has begun or ended meanwhile");
  }
  if (store_.status.restore == RestorePhase::kRestoring && change.backup != store_.backup) {
    return Refuse(Errc::kConflict, "the restore of another backup is unfinished");
  }
  store_.backup = change.backup;
  store_.automatic = change.automatic;
  SetRestorePhase(RestorePhase::kRestoring, now);
  return Accept(store_.attempt);
}

CommandResult PlacementState::On(const EndRestore& change, const Moment& now) {
  if (store_.status.admits_clients() || change.attempt != store_.attempt) {
    return Refuse(Errc::kConflict, "another restore has begun or ended meanwhile");
  }
  if (!change.complete) {
    const bool began = store_.status.restore == RestorePhase::kRestoring;
    SetRestorePhase(began ? RestorePhase::kAbandoned : RestorePhase::kNone, now);
    return Accept();
  }
  if (CommandResult taken = RestoreSettings(change.settings, now); taken.code != Errc::kOk) {
    return taken;
  }
  store_.status.id = change.store;
  store_.status.generation = change.generation;
  SetRestorePhase(RestorePhase::kDone, now);
  return Accept();
}

CommandResult PlacementState::On(const SetBackupSchedule& change, const Moment& now) {
  BackupScheduleRecord& record = backup_schedule_;
  if (change.backup_time_ms != 0 || change.location != record.location) {
    record = {change.location, 0, change.backup_time_ms, change.content, now.time_ms};
  }
  record.every_ms = change.every_ms;
  TouchBackupSchedule();
  if (change.location.empty()) SetShutdownPhase(ShutdownPhase::kNone, now);
  return Accept();
}

void PlacementState::SetShutdownPhase(ShutdownPhase phase, const Moment& now) {
  if (std::exchange(store_.status.shutdown, phase) == phase) return;
  TouchStore();
  TouchMap(now);
}

// No backup that has begun by now counts for it.
void PlacementState::RestartShutdown(const Moment& now) {
  store_.first_shutdown = now.slot.value;
  TouchStore();
  SetShutdownPhase(ShutdownPhase::kReadOnly, now);
}

CommandResult PlacementState::On(const SetShutdown& change, const Moment& now) {
  const bool serves = store_.status.shutdown == ShutdownPhase::kNone;
  if (change.phase == ShutdownPhase::kReadOnly) {
    if (serves) RestartShutdown(now);
    store_.last_shutdown = now.slot.value;
    TouchStore();
    return Accept(store_.last_shutdown);
  }
  if (serves) return Accept();
  const bool outdated = change.phase == ShutdownPhase::kSaved
                            ? change.number < store_.first_shutdown
                            : change.number != store_.last_shutdown;
  if (outdated && !DECREE_BUG(OLD_BACKUP_SAVES_SHUTDOWN)) {
    return Refuse(Errc::kConflict, "the store has changed during its shutdown");
  }
  SetShutdownPhase(change.phase, now);
  return Accept();
}

}  // namespace decree::rebalance
