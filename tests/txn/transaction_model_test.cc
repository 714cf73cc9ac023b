// The small scopes of the model checker. txn-check searches the larger ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <string_view>

#include "tests/txn/model/search.h"

namespace decree::txn::model {
namespace {

using testing::HasSubstr;

std::string ViolationWith(Flaw flaw, std::string_view scope_name) {
  Scope scope = *FindScope(scope_name);
  scope.flaw = flaw;
  const SearchResult result = Search(scope);
  EXPECT_FALSE(result.trace.empty());
  return result.violation;
}

TEST(TransactionModelTest, NoStateOfASmallScopeBreaksAProperty) {
  std::set<std::string> outcomes;
  for (const Scope& scope : Scopes()) {
    if (!scope.small) continue;
    const SearchResult result = Search(scope);
    EXPECT_TRUE(result.complete) << scope.name << ": " << result.violation << "\n" << result.trace;
    EXPECT_THAT(result.outcomes, testing::Contains("batch 0: ok")) << scope.name;
    outcomes.insert(result.outcomes.begin(), result.outcomes.end());
  }
  for (const Errc code :
       {Errc::kPreconditionFailed, Errc::kImpossible, Errc::kUnavailable, Errc::kOutcomeUnknown}) {
    EXPECT_THAT(outcomes, testing::Contains("batch 0: " + std::string(ErrcName(code))));
  }
}

TEST(TransactionModelTest, ASearchThatIsCutShortSaysSo) {
  const SearchResult result = Search(*FindScope("retry"), 10);
  EXPECT_FALSE(result.complete);
  EXPECT_EQ(result.violation, "");
}

TEST(TransactionModelTest, FindsAParticipantThatReleasesLocksWithoutAsking) {
  EXPECT_THAT(ViolationWith(Flaw::kReleasesWithoutAsking, "retry"), HasSubstr("stored values"));
}

TEST(TransactionModelTest, FindsAReadThatIgnoresLocks) {
  EXPECT_THAT(ViolationWith(Flaw::kReadIgnoresLocks, "three-shards"), HasSubstr("plain request"));
}

TEST(TransactionModelTest, FindsAHomeThatForgetsAnUnresolvedCommit) {
  EXPECT_THAT(ViolationWith(Flaw::kForgetsUnresolvedCommit, "retry"), HasSubstr("stored values"));
}

TEST(TransactionModelTest, FindsADecideThatIsAppliedAfterItsRefusal) {
  EXPECT_THAT(ViolationWith(Flaw::kRefusedDecideIsApplied, "retry"), HasSubstr("no serial order"));
}

TEST(TransactionModelTest, FindsARetryThatAddsTwice) {
  EXPECT_THAT(ViolationWith(Flaw::kRetriesWithoutSession, "retry"), HasSubstr("no serial order"));
}

TEST(TransactionModelTest, FindsALatePrepareThatIsCommittedAgain) {
  EXPECT_THAT(ViolationWith(Flaw::kReusesLogPosition, "retry"), HasSubstr("stored values"));
}

TEST(TransactionModelTest, FindsAValidationThatMissesAKeyWrittenAndDeleted) {
  EXPECT_THAT(ViolationWith(Flaw::kHidesLastVersion, "absent"), HasSubstr("answer of a batch"));
}

TEST(TransactionModelTest, FindsASplitThatDividesAnIntent) {
  EXPECT_THAT(ViolationWith(Flaw::kSplitsWithIntents, "split-participant"),
              HasSubstr("stored values"));
}

TEST(TransactionModelTest, FindsAParentThatServesTheKeysOfItsChild) {
  EXPECT_THAT(ViolationWith(Flaw::kIgnoresDepth, "split-home"), HasSubstr("stored values"));
}

TEST(TransactionModelTest, FindsThatASnapshotNeedsEachPartOfItsRule) {
  for (const Flaw flaw : {Flaw::kSnapshotIgnoresVersion, Flaw::kSnapshotChecksLocksAtPin,
                          Flaw::kSnapshotConfirmsEarly}) {
    EXPECT_THAT(ViolationWith(flaw, "snapshot"), HasSubstr("explains the snapshot"));
  }
}

TEST(TransactionModelTest, FindsALockThatRecoveryLeaves) {
  EXPECT_THAT(ViolationWith(Flaw::kNeverQueries, "retry"), HasSubstr("recovery leaves a lock"));
}

}  // namespace
}  // namespace decree::txn::model
