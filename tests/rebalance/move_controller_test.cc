// Golden traces of what a MoveController sends, against replicas that do at once what they are
// asked. DECREE_REWRITE_GOLDEN=1 rewrites them; review the change as a diff.
#include "rebalance/move/move_controller.h"

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "tests/rebalance/placement_fixture.h"

namespace decree::rebalance {
namespace {

class MoveControllerTest : public testing::Test {
 protected:
  MoveControllerTest() {
    Apply(Founding{{1}, 1, 3, kOldestLevel, {MakeNode(1), MakeNode(2), MakeNode(3)}});
    Apply(JoinAtLevel{{MakeNode(4)}, kOldestLevel});
    config_.epoch = Epoch{1};
    for (const ReplicaPlace& place : state_.shards()[0].entry.replicas) {
      config_.voters.push_back({place.replica, place.node});
      existing_.insert(place.replica);
    }
  }

  void ExpectTrace(const std::string& name, PlacementChange start) {
    const MoveId id{Apply(std::move(start)).version};
    MoveController controller(id, {}, now_);
    MoveController::Output output{.poll_at = now_};
    while (!IsFinal(state_.Move(id)->stage) && now_ < Instant() + 1s)
      output = Step(controller, output);
    const std::string path = DECREE_TESTDATA "/moves/" + name + ".txt";
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
    if (std::getenv("DECREE_REWRITE_GOLDEN") != nullptr) std::ofstream(path) << trace_.str();
    std::ostringstream recorded;
    recorded << std::ifstream(path).rdbuf();
    EXPECT_EQ(trace_.str(), recorded.str());
  }

  MoveController::Conditions conditions_;
  ReplicaId damaged_;

 private:
  CommandResult Apply(PlacementChange change) {
    slot_ = slot_.Next();
    return state_.Apply(slot_, 1, {NodeId{1}, std::move(change)});
  }

  MoveController::Output Step(MoveController& controller, const MoveController::Output& output) {
    if (output.poll_at) return controller.Poll(state_, conditions_, now_ = *output.poll_at);
    if (output.proposal) {
      const CommandResult result = Apply(*output.proposal);
      const DecreeRecord& decree = state_.decrees().rbegin()->second;
      trace_ << "propose " << decree.kind << (decree.reason.empty() ? "" : ": " + decree.reason)
             << " -> " << decree.outcome << "\n";
      return state_.Moving() ? controller.OnResult(state_, result, now_) : MoveController::Output();
    }
    MoveController::Output next;
    for (std::size_t i = 0; i < output.calls.size(); ++i) {
      const auto& [to, request] = output.calls[i];
      if (i == 0)
        trace_ << (request.method == Method::kReplicaStatus ? "  poll nodes" : "  call node");
      trace_ << " " << to.value;
      next = controller.OnResponse(state_, i, {.body = Answer(request)}, now_);
    }
    trace_ << "\n";
    return next;
  }

  std::string Answer(const RpcRequest& request) {
    if (request.method == Method::kReplicaStatus)
      return EncodeStatus(StatusOf(Decode<StatusRequest>(request.body)->key));
    if (request.method == Method::kChangeMembers) {
      Change(*Decode<ChangeMembers>(request.body));
    } else if (request.method == Method::kCreateReplica) {
      const ReplicaKey key = Decode<CreateReplica>(request.body)->key;
      trace_ << ": create " << ToString(key);
      existing_.insert(key.replica);
    } else if (request.method == Method::kDestroyReplica) {
      const DestroyReplica destroy = *Decode<DestroyReplica>(request.body);
      trace_ << ": destroy " << ToString(destroy.key)
             << (destroy.keep_rows ? ", keeping its rows" : "");
      existing_.erase(destroyed_ = destroy.key.replica);
    } else {
      trace_ << ": mark";
    }
    return Encode(CommandResult{Errc::kOk, kMarkSlot.value});
  }

  void Change(const ChangeMembers& change) {
    constexpr std::array kNames = {"AddLearner", "RemoveLearner", "Seal", "transfer to", "Split"};
    trace_ << ": " << kNames.at(static_cast<std::size_t>(change.kind));
    std::vector<consensus::Member> members =
        change.next_voters.empty() ? change.next_learners : change.next_voters;
    if (members.empty()) members = {change.member};
    for (const consensus::Member& member : members) trace_ << " " << member.id.value;
    if (change.kind == ChangeKind::kTransferLeader) {
      leader_ = change.member.id;
    } else if (change.kind == ChangeKind::kAddLearner) {
      config_.learners = members;
    } else {
      config_.learners.clear();
      config_.ended_move = change.move;
      if (change.kind == ChangeKind::kRemoveLearner) return;
      config_.epoch = config_.epoch.Next();
      (change.kind == ChangeKind::kSeal ? config_.voters : child_voters_) = members;
    }
  }

  ReplicaStatus StatusOf(ReplicaKey key) const {
    ReplicaStatus status{.tombstone = destroyed_, .log = LogStatus()};
    if (!existing_.contains(key.replica)) return status;
    status.exists = status.epoch_started = status.has_snapshot = true;
    status.chosen = status.durable_chosen = status.applied = kMarkSlot;
    status.config = config_;
    status.digests = {{kMarkSlot, key.replica == damaged_ ? "bad" : "good"}};
    status.range->depth = child_voters_.empty() ? 0 : 1;
    const bool is_child = !child_voters_.empty() && key.shard != ShardId{0};
    if (is_child) status.config.voters = child_voters_;
    status.leader = key.replica == (is_child ? child_voters_[0].id : leader_);
    return status;
  }

  static constexpr Slot kMarkSlot{20};
  PlacementState state_;
  Slot slot_;
  Instant now_;
  consensus::Config config_;
  std::vector<consensus::Member> child_voters_;
  ReplicaId leader_{1};
  std::set<ReplicaId> existing_;
  ReplicaId destroyed_;
  std::ostringstream trace_;
};

TEST_F(MoveControllerTest, MovesTheLeadersReplica) {
  ExpectTrace("move", StartMove{{0}, Epoch{1}, ReplicaId{1}, NodeId{4}});
}

TEST_F(MoveControllerTest, RollsBackIfTheCopyDiffers) {
  damaged_ = ReplicaId{4};
  ExpectTrace("rollback", StartMove{{0}, Epoch{1}, ReplicaId{3}, NodeId{4}});
}

TEST_F(MoveControllerTest, RepairsWithoutAskingTheDeadNode) {
  conditions_.gone[ReplicaId{3}] = {GoneCause::kNodeDead, NodeId{3}};
  ExpectTrace("repair", StartMove{{0}, Epoch{1}, ReplicaId{3}, NodeId{4}, {}, MoveCause::kRepair});
}

TEST_F(MoveControllerTest, Splits) { ExpectTrace("split", StartSplit{{0}, Epoch{1}}); }

}  // namespace
}  // namespace decree::rebalance
