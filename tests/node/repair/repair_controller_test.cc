// Golden traces of the events and actions of a RepairController. DECREE_REWRITE_GOLDEN=1 rewrites
// them; review the change as a diff.
#include "server/node/repair/repair_controller.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>

namespace decree::node {
namespace {

class RepairControllerTest : public testing::Test {
 protected:
  using Peer = RepairController::Peer;

  void TearDown() override {
    const std::string path = DECREE_TESTDATA "/repairs/" + name_ + ".txt";
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
    if (std::getenv("DECREE_REWRITE_GOLDEN") != nullptr) std::ofstream(path) << trace_.str();
    std::ostringstream recorded;
    recorded << std::ifstream(path).rdbuf();
    EXPECT_EQ(trace_.str(), recorded.str());
  }

  static Peer Voter(std::uint32_t id, std::uint64_t applied, const char* problem = "") {
    rebalance::ReplicaStatus status{.chosen = Slot{applied}, .applied = Slot{applied}};
    status.has_snapshot = true;
    status.problem = problem;
    return {.member = {ReplicaId{id}, NodeId{id}}, .voter = true, .status = status};
  }
  static Peer Silent(std::uint32_t id) { return {{ReplicaId{id}, NodeId{id}}, true}; }
  static Peer Learner(std::uint32_t id, std::uint64_t applied) {
    Peer learner = Voter(id, applied);
    learner.voter = false;
    return learner;
  }

  void Begin(std::string name, Errc damage = Errc::kCorruption, bool retires_disk = false) {
    name_ = std::move(name);
    controller_ = std::make_unique<RepairController>(damage, retires_disk);
    Record("damage", controller_->OnOpened());
  }
  void Reopened() {
    controller_->OnOpening();
    Record("opened", controller_->OnOpened());
  }
  void Poll(std::vector<Peer> peers) {
    EXPECT_EQ(controller_->OnTimer().back().kind, RepairAction::Kind::kPoll);
    std::string event = "polled";
    for (const Peer& peer : peers) {
      event += " " + ToString(peer.member.id) + (peer.status ? "@" : " silent");
      if (!peer.status) continue;
      event += ToString(peer.status->applied) + (peer.status->problem.empty() ? "" : " troubled");
      event += peer.relayed ? " relayed" : "";
    }
    Record(event + Self(), controller_->OnPolled({true, std::move(peers)}, local_, now_));
  }
  void LogRead(const Result<Slot>& lowest) {
    Record("log leads on from " + Text(lowest), controller_->OnLogRead(lowest));
  }
  void Transferred(const Result<Slot>& slot) {
    Record("transferred " + Text(slot) + Self(), controller_->OnTransferred(slot, local_, now_));
  }
  RepairController::OpenReplica& open() { return local_ ? *local_ : local_.emplace(); }

  RepairController::Local local_ =
      RepairController::OpenReplica{.applied = Slot{100}, .trimmed = Slot{50}};
  Instant now_;

 private:
  static std::string Text(const Result<Slot>& slot) {
    return slot ? ToString(*slot) : slot.error().ToString();
  }
  std::string Self() const {
    if (!local_) return "; closed";
    return "; open with (" + ToString(local_->trimmed) + ", " + ToString(local_->applied) + "]";
  }
  void Record(const std::string& event, const RepairController::Actions& actions) {
    using enum RepairAction::Kind;
    constexpr std::array kActionNames = {"warn",    "hand over", "verify",    "close",
                                         "wait",    "poll",      "read log",  "transfer",
                                         "install", "reopen",    "fail disk", "end"};
    trace_ << event << "\n";
    for (const RepairAction& action : actions) {
      trace_ << "  " << kActionNames.at(static_cast<std::size_t>(action.kind));
      if (action.kind == kWait) trace_ << " " << action.pause / 1s << " s";
      if (action.kind == kWarn || action.kind == kFailDisk)
        trace_ << " " << Error(action.error.code()).ToString();
      if (action.kind == kTransfer)
        trace_ << " from " << action.source.member.id.value << ", at least "
               << action.source.at_least.value;
      trace_ << "\n";
      now_ = now_ + action.pause;
      if (action.kind == kClose) local_.reset();
    }
    if (controller_->stuck_on() != Errc::kOk) trace_ << "  (asks to be replaced)\n";
  }

  std::string name_;
  std::unique_ptr<RepairController> controller_;
  std::ostringstream trace_;
};

TEST_F(RepairControllerTest, ASpareVoterClosesFirstAndPrefersADirectLink) {
  Begin("spare_voter");
  Peer relayed = Voter(2, 120);
  relayed.relayed = true;
  Poll({Voter(2, 99), Voter(3, 99)});
  open().applied = Slot{125};
  Poll({relayed, Voter(3, 119)});
  LogRead(Slot{50});
  Transferred(Slot{130});
}

TEST_F(RepairControllerTest, ANeededVoterClosesOnlyForACopyThatItsLogLeadsOnFrom) {
  Begin("needed_voter");
  Poll({Silent(2), Voter(3, 40)});
  Poll({Silent(2), Voter(3, 49)});
  Poll({Silent(2), Voter(3, 50)});
  Transferred(Slot{50});
  LogRead(Slot{50});
}

TEST_F(RepairControllerTest, ASoleVoterThatOutrunsItsCopyClosesForTheNext) {
  Begin("outrun_copy");
  Poll({Learner(2, 90)});
  Poll({Learner(2, 95)});
  open() = {.applied = Slot{300}, .trimmed = Slot{200}};
  Transferred(Slot{96});
  Poll({Learner(2, 290)});
  LogRead(Slot{200});
  Transferred(Slot{295});
}

TEST_F(RepairControllerTest, AGapInTheLogRulesOutACopy) {
  Begin("gap_in_the_log");
  Poll({Learner(2, 60)});
  Poll({Learner(2, 60)});
  Transferred(Slot{60});
  LogRead(Slot{70});
  Reopened();
  Poll({Learner(2, 69)});
  Reopened();
  Poll({Learner(2, 70)});
  LogRead(Errc::kBusy);
  Poll({Learner(2, 70)});
  LogRead(Errc::kCorruption);
}

TEST_F(RepairControllerTest, AStoppedReplicaTriesPeersThatReportAProblem) {
  local_.reset();
  Begin("troubled_peers");
  Poll({Voter(2, 100, "damaged"), Voter(3, 80, "gets no transfer")});
  LogRead(Slot{50});
  Transferred(Errc::kCorruption);
  Reopened();
  Poll({Voter(2, 100, "damaged"), Voter(3, 80, "gets no transfer")});
  LogRead(Slot{50});
  Transferred(Slot{80});
}

TEST_F(RepairControllerTest, AFailedReadCountsOnlyIfItHappensAgain) {
  Begin("failed_read", Errc::kIo);
  Poll({Voter(2, 100), Voter(3, 100)});
  Poll({Voter(2, 100), Voter(3, 100)});
  open().damaged = false;
  Poll({Voter(2, 100), Voter(3, 100)});
}

TEST_F(RepairControllerTest, DamageThatKeepsReturningFailsTheDiskOnceItIsConfirmed) {
  local_.reset();
  Begin("retired_disk", Errc::kIo, true);
  Poll({Voter(2, 100), Voter(3, 100)});
  Poll({Voter(2, 100), Voter(3, 100)});
  Reopened();
  Poll({Voter(2, 100), Voter(3, 100)});
}

TEST_F(RepairControllerTest, ARepairThatKeepsFailingAsksToBeReplaced) {
  Begin("failing_transfers");
  open().room = Errc::kNoSpace;
  Poll({Voter(2, 100), Voter(3, 100)});
  Poll({Voter(2, 100), Voter(3, 100)});
  open().room = {};
  Poll({Voter(2, 100), Voter(3, 100)});
  LogRead(Slot{50});
  Transferred(Errc::kUnavailable);
  Poll({Voter(2, 100), Voter(3, 100)});
  now_ = now_ + 30s;
  Transferred(Errc::kUnavailable);
}

}  // namespace
}  // namespace decree::node
