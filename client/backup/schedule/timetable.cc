#include "client/backup/schedule/timetable.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::bulk {
namespace {

constexpr Timetable::Time kFirstBackupRetry = std::chrono::seconds(1);
constexpr Timetable::Time kMaxBackupRetry = std::chrono::minutes(5);
constexpr Timetable::Time kPruneInterval = std::chrono::days(1);
// A prune reads every index, so one that has found a problem is not repeated after each backup.
constexpr Timetable::Time kMaxPruneRetry = std::chrono::hours(1);
constexpr int kBackupsPerPruneRetry = 12;

}  // namespace

Timetable::Action Timetable::Next(Time now) const {
  return action_ == Action::kWait && now >= list_at_ ? Action::kList : action_;
}

void Timetable::BeginListing(Time now) {
  DECREE_CHECK(Next(now) == Action::kList);
  action_ = Action::kList;
  attempt_began_ = now;
}

std::uint64_t Timetable::OnListed(const Listed& listed, std::uint64_t wall_ms) {
  DECREE_CHECK(action_ == Action::kList);
  action_ = Action::kBackUp;
  // A time in the future comes from a wrong clock. It must neither delay a backup nor hide an
  // alarm.
  if (!listed.own || Elapsed(wall_ms, listed.own->time_ms) > kMaxClockSkew) return 0;
  // Our own backup's age counts from its start, so that they begin at even intervals.
  const Time age = listed.own == last_stored_ ? attempt_began_ - last_stored_began_
                                              : Elapsed(listed.own->time_ms, wall_ms);
  if (listed.is_current && age.count() >= 0 && age < every_) {
    action_ = Action::kWait;
    retry_pause_ = {};
    list_at_ = attempt_began_ + (every_ - age);
  }
  return listed.own->time_ms;
}

void Timetable::OnStored(const BackupId& backup, bool base_was_damaged, Time now) {
  DECREE_CHECK(action_ == Action::kBackUp);
  last_stored_ = backup;
  last_stored_began_ = attempt_began_;
  retry_pause_ = {};
  list_at_ = attempt_began_ + every_;
  // The prune raises the alarm if kept backups have lost packs.
  action_ = base_was_damaged || now >= prune_at_ ? Action::kPrune : Action::kWait;
}

// A prune lets a full location recover. It is of no use at a location that cannot be reached, and
// only the owner may run one.
void Timetable::OnFailed(Errc cause, Time now) {
  DECREE_CHECK(action_ == Action::kList || action_ == Action::kBackUp);
  retry_pause_ = std::min({std::max(2 * retry_pause_, kFirstBackupRetry), every_, kMaxBackupRetry});
  list_at_ = now + retry_pause_;
  const bool useless = cause == Errc::kWrongCluster || cause == Errc::kUnavailable ||
                       cause == Errc::kUnauthorized || DECREE_BUG(FULL_LOCATION_NOT_PRUNED);
  action_ = Action::kWait;
  if (useless || now < prune_after_failure_at_) return;
  action_ = cause == Errc::kNoSpace ? Action::kPruneFull : Action::kPrune;
}

void Timetable::OnPruned(bool succeeded, Time now) {
  DECREE_CHECK(action_ == Action::kPrune || action_ == Action::kPruneFull);
  action_ = Action::kWait;
  const Time retry =
      std::min(kBackupsPerPruneRetry * std::min(every_, kMaxPruneRetry), kMaxPruneRetry);
  prune_at_ = now + (succeeded ? kPruneInterval : retry);
  if (retry_pause_.count() > 0) prune_after_failure_at_ = now + retry;
}

bool Timetable::IsPruneDueAtStop(const std::vector<ListedBackup>& backups,
                                 std::uint64_t started_wall_ms, Time now) const {
  const auto day = [](std::uint64_t ms) { return Time(ms) / kPruneInterval; };
  const auto is_earlier = [&](const ListedBackup& one) { return one.id.time_ms < started_wall_ms; };
  const auto earlier = std::ranges::find_if(backups, is_earlier);
  return now >= prune_at_ && earlier != backups.begin() && earlier != backups.end() &&
         day(earlier->id.time_ms) < day(backups.front().id.time_ms);
}

}  // namespace decree::bulk
