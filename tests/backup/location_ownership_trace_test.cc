// A golden trace of the decisions of Ownership.
#include <gtest/gtest.h>

#include <array>
#include <sstream>

#include "client/backup/location/ownership.h"
#include "tests/support/golden_trace.h"

namespace decree::bulk::test {
namespace {

using namespace std::chrono_literals;

class OwnershipTraceTest : public testing::Test {
 protected:
  using Action = Ownership::Action;
  using Mode = Ownership::Mode;

  void Begin(const char* story, const OwnershipView& view) {
    trace_ << "# " << story << '\n';
    view_ = view;
  }

  // Returns after one decision, with its write in the view.
  Action Step(Ownership& ownership, std::chrono::seconds now, const OwnershipView& seen) {
    constexpr std::array kWords{"own",         "propose",    "confirm", "refuse", "await creation",
                                "await owner", "await rival"};
    const Ownership::Decision decision = ownership.Decide(seen, now);
    trace_ << now.count() << " s, cluster " << ownership.cluster().id << ": "
           << kWords.at(static_cast<std::size_t>(decision.action)) << ", generation "
           << decision.generation << " of cluster " << decision.cluster << '\n';
    if (decision.action == Action::kPropose || decision.action == Action::kConfirm) {
      view_.claims.push_back(
          {decision.generation, decision.cluster, decision.action == Action::kConfirm});
    }
    return decision.action;
  }

  void Run(Ownership& ownership, std::chrono::seconds now = 0s) {
    Action action = Action::kPropose;
    while (action == Action::kPropose || action == Action::kConfirm) {
      action = Step(ownership, now, view_);
    }
  }
  void RunNew(const ClaimingCluster& cluster, Mode mode) {
    Ownership ownership(cluster, mode);
    Run(ownership);
  }

  void TraceBackups() {
    Begin("A first backup claims. Another cluster must take over.", {});
    RunNew({2}, Mode::kSucceed);
    RunNew({1}, Mode::kContinue);
    RunNew({2}, Mode::kContinue);
    RunNew({2, 7}, Mode::kTakeOver);
    RunNew({1}, Mode::kContinue);
    Begin("The writer of the newest backup of 0.7.0 continues.", {true, {}, Claim{0, 1}, {}});
    RunNew({2}, Mode::kContinue);
    RunNew({1}, Mode::kContinue);
  }

  void TraceSuccessors() {
    const OwnershipView owned{true, {{4, 1, true}}, {}, SeenHeartbeat{20s, 1, 5s}};
    Begin("A successor waits for the release. Its next leader gets the same generation.", owned);
    Ownership next({2}, Mode::kSucceed);
    Run(next);
    view_.heartbeat = {0s, 2, 0s};
    Run(next, 1s);
    RunNew({2}, Mode::kSucceed);

    Begin("The owner restarts during the claim, and stays the owner.", owned);
    Ownership late({2}, Mode::kSucceed);
    view_.heartbeat = {0s, 2, 0s};
    Step(late, 0s, view_);
    view_.heartbeat = {20s, 3, 0s};
    Run(late);
    RunNew({1}, Mode::kContinue);

    Begin("Neither a jump of the store's clock, a pause nor an error counts as silence.", owned);
    Ownership patient({2}, Mode::kSucceed);
    Run(patient);
    view_.heartbeat = {20s, 2, 9h};
    for (const auto now : {20s, 500s}) Run(patient, now);
    trace_ << "error\n";
    patient.OnError();
    for (const auto now : {520s, 540s, 560s, 579s, 580s}) Run(patient, now);

    Begin("An old heartbeat is watched for half the time.", owned);
    view_.heartbeat->age = 9h;
    Ownership after_crash({2}, Mode::kSucceed);
    for (const auto now : {0s, 15s, 29s, 30s}) Run(after_crash, now);
  }

  void TraceRivals() {
    Begin("Two claimants collide. Both back off, and the lower ID tries first.", {.created = true});
    Ownership low({2}, Mode::kSucceed);
    Ownership high({3}, Mode::kSucceed);
    const OwnershipView before = view_;
    Step(low, 0s, before);
    Step(high, 0s, before);
    for (const auto now : {0s, 2s, 4s, 6s}) {
      Run(high, now);
      Run(low, now);
    }
    view_.heartbeat = {20s, 1, 0s};
    Run(high, 8s);
  }

  OwnershipView view_;
  std::ostringstream trace_;
};

TEST_F(OwnershipTraceTest, DecidesAsRecorded) {
  TraceBackups();
  TraceSuccessors();
  TraceRivals();
  ExpectGoldenTrace(DECREE_TESTDATA "/ownership_trace.txt", trace_.str());
}

}  // namespace
}  // namespace decree::bulk::test
