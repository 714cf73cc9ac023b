// Decides when the placement leader lists its location, backs up and prunes. The location itself
// says when a backup is due, so a new leader needs nothing from the last one. It does no I/O.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "client/backup/location/repository.h"

namespace decree::bulk {

class Timetable {
 public:
  using Time = std::chrono::milliseconds;  // of a monotonic clock

  enum class Action : std::uint8_t {
    kWait,      // until next_listing()
    kList,      // call BeginListing, and then OnListed or OnFailed
    kBackUp,    // then call OnStored or OnFailed
    kPrune,     // then call OnPruned
    kPruneFull  // the same, but the location is full, so unfinished backups go too
  };

  struct Listed {
    std::optional<BackupId> own;  // this cluster's newest readable backup
    bool is_current = false;      // it is the location's newest, and from after the last restore
  };

  explicit Timetable(Time every) : every_(every) {}

  Action Next(Time now) const;
  Time next_listing() const { return list_at_; }
  const std::optional<BackupId>& last_stored() const { return last_stored_; }

  // After a change of leader or a restore, the last listing says nothing.
  void ListAgain() { list_at_ = Time::min(); }
  void BeginListing(Time now);
  // Returns the time of the backup that the status may show; 0: none.
  std::uint64_t OnListed(const Listed& listed, std::uint64_t wall_ms);
  void OnStored(const BackupId& backup, bool base_was_damaged, Time now);
  void OnFailed(Errc cause, Time now);
  void OnPruned(bool succeeded, Time now);

  // A program that stops after a moment never reaches the prune after a scheduled backup. So the
  // first run of each day that has added a backup prunes at its stop.
  bool IsPruneDueAtStop(const std::vector<ListedBackup>& backups, std::uint64_t started_wall_ms,
                        Time now) const;

 private:
  const Time every_;
  Action action_ = Action::kWait;  // whose result is awaited
  Time list_at_ = Time::min();
  Time attempt_began_{0};
  Time retry_pause_{0};  // 0: the last attempt has succeeded
  std::optional<BackupId> last_stored_;
  Time last_stored_began_{0};
  Time prune_at_ = Time::min();
  Time prune_after_failure_at_ = Time::min();
};

}  // namespace decree::bulk
