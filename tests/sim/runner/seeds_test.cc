// A share of the seeds that decree-sim runs for hours, in the test command.
#include <gtest/gtest.h>

#include <iterator>

#include "kv/base/mark.h"
#include "tests/base/scale.h"
#include "tests/sim/runner/seed_run.h"

namespace decree::sim {
namespace {

std::string Replay(const SeedReport& report, bool small) {
  std::string text = "replay: decree-sim --seed " + std::to_string(report.seed) +
                     (small ? " --small" : "") + " --trace\n";
  for (const std::string& failure : report.failures) text += failure + "\n";
  return text;
}

void RunSeeds(std::uint64_t first, std::uint64_t last) {
  last = first + test::Scaled(last - first + 1) - 1;
  std::uint64_t answered = 0;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    const SeedReport report = RunSeed({.seed = seed, .small = true});
    EXPECT_TRUE(report.ok()) << Replay(report, true);
    answered += report.operations.ok;
  }
  // A run in which nothing happens proves nothing.
  EXPECT_GT(answered, 20 * (last - first + 1));
}

TEST(SeedsTest, Seeds1To75KeepEveryRule) { RunSeeds(1, 75); }
TEST(SeedsTest, Seeds76To150KeepEveryRule) { RunSeeds(76, 150); }
TEST(SeedsTest, Seeds151To225KeepEveryRule) { RunSeeds(151, 225); }
TEST(SeedsTest, Seeds226To300KeepEveryRule) { RunSeeds(226, 300); }

// What decree-sim runs for hours: a minute of load, a thousand operations, moves that end.
TEST(SeedsTest, NearlyEverySeedOfFullLengthCounts) {
  const std::uint64_t seeds = test::Scaled(15);
  std::uint64_t missed = 0;
  for (std::uint64_t seed = 2'001; seed < 2'001 + seeds; ++seed) {
    const SeedReport report = RunSeed({.seed = seed});
    EXPECT_TRUE(report.ok()) << Replay(report, false);
    missed += !report.counts();
  }
  EXPECT_LE(missed, 1 + seeds / 15);
}

struct FormerFailure {
  std::uint64_t seed;
  const char* what;
};

// The first is one that only a memory checker sees each time: where all is slower a share runs.
constexpr FormerFailure kFormerFailures[] = {
    {3'401'286'088, "a call under way kept half a snapshot alive for longer than its disk"},
    {3'949'889'708, "the judge gave too little time to what had come while a node was paused"},
    {675, "a bit of a table's footer was damaged at its source, and the table installed"},
    {14'182'664'969'594, "rows still in use when their replica was buried lay there for ever"},
    {13'532'368'588'704,
     "a move waited for a deaf voter: a target that falls behind for moments "
     "was taken for progress"},
    {3'210'174'543'847, "the placement leader did not reach a shard's, over a broken link"},
    {3'210'174'544'018, "the same, and the node behind it was taken for dead"},
    {4'731'026'336'444, "a leader kept its shard although its rows took no writes"},
    {4'907'231'083'947,
     "a voter that had never heard of the other one did not know where to "
     "ask it, and the node that knew was lost"},
    {11'348'082'846'591,
     "a small piece of a snapshot that got lost was waited for as long as a "
     "large one, twice, and the placement group with it"},
    {10'156'420'045'946,
     "a learner that was lost for good kept its node from being removed, as no "
     "other node could take it"},
    {750'532'888,
     "a leader whose rows took no writes kept its shard when they were asked for only now and "
     "then"},
    {1'228'104'581, "a voter that the quorum needed waited 5 s for a lost snapshot request"},
    {7'344'305'749'030, "format level 1 counted an outage one restart late, and a lock expired"},
    {86'764'819'200'778, "a new leader on a full disk had trimmed a slot that only it knew chosen"},
    // Faults of the simulator and its checkers:
    {1'196'368'109'555, "the liveness mode broke a machine, and left another to a wipe"},
    {1'196'368'109'672, "the same"},
    {1'196'368'109'826, "the same"},
    {947, "INV-8 held a replica to what only the rows had told that a fault then took"},
    {379, "a voter that became a learner tells no promise"},
    {4'190'189'384'774,
     "the liveness mode broke the machine that the only voter of the next epoch "
     "had still to learn from"},
    {7'743'535'923'939, "the operator drained and undrained a lost node in turn"},
    {11'369'927'210'273, "a cluster was founded while a worker was kept from opening replicas"},
    {15'509'722'793'922, "the liveness mode left a network that lost a third of everything"},
    {3'214'282'478'539, "a pause was heard after the operator had taken it back: nobody resumed"},
    {8'000'252, "too many files were open while a node started: it is to be started again"},
    {4'731'026'336'191, "a machine that was paused while it stopped was not started again"},
    {3'125'497'934, "a drain was answered after the operator had taken back all others"},
    {2'211'888'738, "the last reader of a table removed it, and RocksDB read a clock to note when"},
    {1'226'201'390, "the liveness check stalled the node to which a shard's only replica moved"},
    {1'227'902'705, "the linearizability search tried every subset of equivalent open writes"},
    {3'400'117, "a local read ignored an overdue lock on a range"},
    {94, "the simulator's slow clock went back at each millisecond"},
    {7'310'068, "a replica reopened without the promise that an overlapping opening had queued"},
    {1'320'408'613, "a freeze set a slow clock back"},
    {3'335'380'835, "a freeze that ended early set the clock back"},
    {35'648'198, "the confirmation of a scan gave each of its requests the scan's remaining time"},
};

TEST(SeedsTest, SeedsThatFailedOnceKeepEveryRule) {
  const std::uint64_t count = test::Scaled(std::size(kFormerFailures));
  for (std::uint64_t i = 0; i < count; ++i) {
    const SeedReport report = RunSeed({.seed = kFormerFailures[i].seed});
    EXPECT_TRUE(report.ok()) << kFormerFailures[i].what << "\n" << Replay(report, false);
  }
}

TEST(SeedsTest, TheSameSeedGivesTheSameRun) {
  for (std::uint64_t seed = 1001; seed < 1001 + test::Scaled(8); ++seed) {
    const SeedReport once = RunSeed({.seed = seed, .small = true});
    const SeedReport again = RunSeed({.seed = seed, .small = true});
    EXPECT_EQ(once.digest, again.digest) << "seed " << seed;
    EXPECT_EQ(once.events, again.events) << "seed " << seed;
  }
}

TEST(SeedsTest, AnotherSeedGivesAnotherRun) {
  EXPECT_NE(RunSeed({.seed = 1009, .small = true}).digest,
            RunSeed({.seed = 1010, .small = true}).digest);
}

}  // namespace
}  // namespace decree::sim
