// When the placement leader lists, backs up and prunes: a golden trace, and random histories.
#include "client/backup/schedule/timetable.h"

#include <gtest/gtest.h>

#include <array>
#include <random>
#include <sstream>

#include "tests/support/golden_trace.h"

namespace decree::bulk::test {
namespace {

using namespace std::chrono_literals;

// A leader and its location, in which each action takes a second.
class TimetableTest : public testing::Test {
 protected:
  using Action = Timetable::Action;
  using Time = Timetable::Time;
  static constexpr Time kEvery = 5min;
  static constexpr std::uint64_t kWallAtZeroMs = 1'000 * 86'400'000ULL;

  std::uint64_t WallMs() const { return kWallAtZeroMs + now_.count(); }
  void Elect() { timetable_.emplace(kEvery); }
  void Begin(const char* story) { trace_ << "# " << story << '\n'; }

  Action Step() {
    constexpr std::array kWords{"wait", "list", "back up", "prune", "prune a full location"};
    if (timetable_->Next(now_) == Action::kWait) now_ = timetable_->next_listing();
    const Action action = timetable_->Next(now_);
    trace_ << now_ / 1s << " s: " << kWords.at(static_cast<std::size_t>(action));
    if (action == Action::kList) timetable_->BeginListing(now_);
    now_ += 1s;
    if (action == Action::kList) {
      List();
    } else if (action == Action::kBackUp) {
      BackUp();
    } else {
      if (action == Action::kPruneFull && frees_space_) fault_ = Errc::kOk;
      timetable_->OnPruned(!finds_damage_, now_);
    }
    trace_ << '\n';
    return action;
  }
  void Run(int steps) {
    while (steps-- > 0) Step();
  }

  void List() {
    if (fault_ != Errc::kOk && fault_ != Errc::kNoSpace) return Fail();
    if (timetable_->OnListed(listed_, WallMs()) == 0) trace_ << ", no backup counts";
  }
  void BackUp() {
    if (fault_ != Errc::kOk) return Fail();
    listed_ = {BackupId{.time_ms = WallMs()}, true};
    timetable_->OnStored(*listed_.own, finds_damage_, now_);
  }
  void Fail() {
    trace_ << ", " << ErrcName(fault_);
    timetable_->OnFailed(fault_, now_);
  }

  std::optional<Timetable> timetable_{std::in_place, kEvery};
  Time now_{0};
  Timetable::Listed listed_;
  Errc fault_ = Errc::kOk;
  bool frees_space_ = true;
  bool finds_damage_ = false;
  std::ostringstream trace_;
};

TEST_F(TimetableTest, DecidesAsRecorded) {
  Begin("The first backup begins at once, and later ones at even intervals.");
  Run(7);
  Begin("A new leader waits for the rest of the interval.");
  now_ += 100s;
  Elect();
  Run(4);
  Begin("A restore makes a backup due at once.");
  listed_.is_current = false;
  timetable_->ListAgain();
  Run(2);
  Begin("So does a backup from the future.");
  listed_.own = BackupId{.time_ms = WallMs() + 86'400'000};
  Elect();
  Run(3);
  Begin("The pauses during an outage double, and nothing is pruned.");
  fault_ = Errc::kUnavailable;
  Run(5);
  Begin("A full location is pruned, but not after each failure.");
  fault_ = Errc::kNoSpace;
  frees_space_ = false;
  Run(7);
  Begin("A backup that finds damage is followed by a prune.");
  fault_ = Errc::kOk;
  finds_damage_ = true;
  Run(3);
  ExpectGoldenTrace(DECREE_TESTDATA "/timetable_trace.txt", trace_.str());
}

TEST_F(TimetableTest, BackupsResumeAfterAnyHistoryOfFaultsAndElections) {
  constexpr std::array kFaults{Errc::kOk, Errc::kUnavailable, Errc::kNoSpace, Errc::kWrongCluster};
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::minstd_rand random(seed);
    for (int step = 0; step < 40; ++step) {
      if (random() % 8 == 0) Elect();
      if (random() % 4 == 0) fault_ = kFaults.at(random() % kFaults.size());
      finds_damage_ = random() % 8 == 0;
      frees_space_ = random() % 2 == 0;
      Step();
    }
    // A full location stays full until it is pruned, which is due after at most an hour.
    frees_space_ = true;
    if (fault_ != Errc::kNoSpace) fault_ = Errc::kOk;
    const Time deadline = now_ + (fault_ == Errc::kOk ? kEvery : 1h + 2 * kEvery) + 10s;
    const std::optional<BackupId> before = listed_.own;
    while (listed_.own == before && now_ <= deadline) Step();
    ASSERT_LE(now_, deadline) << "seed " << seed;
  }
}

TEST_F(TimetableTest, OnlyTheFirstRunOfADayPrunesAtItsStop) {
  const auto due = [this](std::vector<Time> times, Time started) {
    std::vector<ListedBackup> backups(times.size());
    for (std::size_t i = 0; i < times.size(); ++i) backups[i].id.time_ms = times[i].count();
    return timetable_->IsPruneDueAtStop(backups, started.count(), now_);
  };
  EXPECT_TRUE(due({26h, 25h, 23h}, 25h));
  EXPECT_FALSE(due({26h, 25h, 23h}, 26h)) << "an earlier run has pruned today";
  EXPECT_FALSE(due({23h}, 25h)) << "it has added nothing";
  EXPECT_FALSE(due({26h}, 25h)) << "there is nothing to prune";
  Run(3);
  EXPECT_FALSE(due({26h, 25h, 23h}, 25h)) << "its schedule has pruned";
}

}  // namespace
}  // namespace decree::bulk::test
