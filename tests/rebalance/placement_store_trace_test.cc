// Golden traces of the placement group's facts of a restore and of a shutdown.
#include <gtest/gtest.h>

#include <sstream>

#include "placement_fixture.h"
#include "tests/support/golden_trace.h"

namespace decree::rebalance {
namespace {

class PlacementStoreTraceTest : public testing::Test, protected TestCluster {
 protected:
  PlacementStoreTraceTest() { Do(RaiseFormatLevel{kFormatLevel8, state.Members()}); }

  void Begin(const char* story) { trace_ << "# " << story << '\n'; }
  std::uint64_t Trace(const char* event, const PlacementChange& change) {
    const CommandResult result = Do(change);
    EXPECT_EQ(PlacementState::FromRows({rows.begin(), rows.end()})->store(), state.store());
    const StoreStatus store = state.Map().store;
    trace_ << event << ": " << ErrcName(result.code) << "; restore "
           << kRestorePhaseNames.at(static_cast<std::size_t>(store.restore)) << ", generation "
           << store.generation << ", shutdown "
           << kShutdownPhaseNames.at(static_cast<std::size_t>(store.shutdown)) << '\n';
    return result.version;
  }

  std::ostringstream trace_;
};

TEST_F(PlacementStoreTraceTest, ARestoreGoesAsRecorded) {
  Begin("A second attempt replaces a paused one, and resumes the same backup.");
  const std::uint64_t seen = state.store().attempt;
  const std::uint64_t first = Trace("A begins", BeginRestore{seen, "monday"});
  Trace("B begins another backup", BeginRestore{first, "tuesday"});
  const std::uint64_t second = Trace("B resumes", BeginRestore{first, "monday"});
  Trace("A ends", EndRestore{first, true, 55, 1});
  Trace("B ends", EndRestore{second, true, 55, 1});
  Begin("Neither a late beginning nor a late end changes a store that serves.");
  Trace("C begins after its old check", BeginRestore{seen, "monday"});
  Trace("B ends again", EndRestore{second, true, 55, 2});
  Begin("An abandoned restore leaves the store's identity.");
  const std::uint64_t third = Trace("D begins", BeginRestore{state.store().attempt, "friday"});
  Trace("the operator abandons it", EndRestore{third});
  Trace("D ends", EndRestore{third, true, 66, 7});
  ExpectGoldenTrace(DECREE_TESTDATA "/restore_trace.txt", trace_.str());
}

TEST_F(PlacementStoreTraceTest, AShutdownGoesAsRecorded) {
  using enum ShutdownPhase;
  Begin("Two nodes stop together, and the backup of either counts.");
  const std::uint64_t a = Trace("A stops", SetShutdown{kReadOnly});
  const std::uint64_t b = Trace("B stops", SetShutdown{kReadOnly});
  Trace("A has saved", SetShutdown{kSaved, a});
  Begin("An end that was proposed before another node stopped is refused.");
  const std::uint64_t c = Trace("C stops", SetShutdown{kReadOnly});
  Trace("the leader ends it, unaware of C", SetShutdown{kNone, b});
  Trace("the leader ends it", SetShutdown{kNone, c});
  Begin("A backup from before the store took writes again does not count.");
  Trace("B has saved", SetShutdown{kSaved, b});
  const std::uint64_t d = Trace("D stops", SetShutdown{kReadOnly});
  Trace("B has saved", SetShutdown{kSaved, b});
  Trace("D has saved", SetShutdown{kSaved, d});
  Begin("Nor does one that lacks a token or a setting.");
  Trace("a token is added", SetToken{{"app", {Role::kWrite}, {1}}});
  Trace("D has saved", SetShutdown{kSaved, d});
  Trace("E has saved", SetShutdown{kSaved, Trace("E stops", SetShutdown{kReadOnly})});
  Trace("a setting changes", ChangeSettings{.moves_per_disk = 9});
  Trace("backups off", SetBackupSchedule{});
  ExpectGoldenTrace(DECREE_TESTDATA "/shutdown_trace.txt", trace_.str());
}

}  // namespace
}  // namespace decree::rebalance
