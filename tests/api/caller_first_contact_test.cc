// How long a caller waits for a node that has never answered, and for a watch.
#include "kv/routing/caller.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class CallerFirstContactTest : public CallerTest {
 protected:
  // The node that is asked first never answers.
  CallerFirstContactTest() {
    caller_ =
        std::make_unique<Router>(executor_, courier_, CallerOptions{.hedge_first_contact = true});
    for (ScriptedCourier::Behaviour* behaviour : {&courier_.on_open, &courier_.on_call}) {
      *behaviour = [this, healthy = *behaviour](const SeenCall& call) {
        return call.node == courier_.calls.front().node ? std::nullopt : healthy(call);
      };
    }
  }
  static Operation Hurried(Operation operation) {
    operation.timeout = 500ms;
    return operation;
  }
  Duration BetweenCalls(std::size_t first) const {
    return courier_.calls.at(first + 1).at - courier_.calls.at(first).at;
  }
};

TEST_F(CallerFirstContactTest, AFrozenNodeCostsAReadATenthOfItsTimeout) {
  EXPECT_EQ(Do(Hurried(GetOperation("k"))).code, Errc::kOk);
  EXPECT_EQ(BetweenCalls(0), 50ms);
}

TEST_F(CallerFirstContactTest, ASessionIsOpenedInTheTimeOfTheWriteThatWaitsForIt) {
  EXPECT_EQ(Do(Hurried(PutOperation("k"))).code, Errc::kOk);
  EXPECT_EQ(BetweenCalls(0), 50ms);
}

TEST_F(CallerFirstContactTest, ANodeThatHasAnsweredBeforeGetsTheUsualTime) {
  EXPECT_EQ(Do(GetOperation("k")).code, Errc::kOk);
  courier_.on_call = nullptr;
  EXPECT_EQ(Do(GetOperation("k")).code, Errc::kUnavailable);
  EXPECT_EQ(BetweenCalls(2), CallerOptions{}.attempt_timeout);
}

TEST_F(CallerFirstContactTest, LimitedAttemptsAreNotSpentEarly) {
  Operation get = GetOperation("k");
  get.retry.max_attempts = 2;
  EXPECT_EQ(Do(get).code, Errc::kOk);
  EXPECT_EQ(BetweenCalls(0), CallerOptions{}.attempt_timeout);
}

}  // namespace
}  // namespace decree
