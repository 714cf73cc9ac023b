#include "server/node/upgrade/format_upgrader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kSupportPoll = 1s;
constexpr Duration kAutoFinalizeTimeout = 30s;

Result<FormatLevel> SupportedLevel(NodeId node, const RpcResponse& response) {
  if (response.code == Errc::kOk) return DecodeResponse<Method::kRaiseFormat>(response);
  const std::string name = "node " + ToString(node);
  const std::string cause = Error(response.code, response.detail).ToString();
  if (!IsRetryable(response.code) && !MaybeApplied(response.code)) {
    return Error(Errc::kConflict, name + " could not raise its format level: " + cause);
  }
  return Error(Errc::kUnavailable,
               name + " did not respond (" + cause + "); start it, or drain and remove it");
}

Status CheckSupport(NodeId node, const Result<FormatLevel>& supported, FormatLevel level) {
  if (!supported) return DECREE_BUG(FINALIZE_SKIPS_SILENT_NODES) ? Status() : supported.error();
  if (*supported >= level) return {};
  return Error(Errc::kConflict, "node " + ToString(node) + " supports only format level " +
                                    std::to_string(*supported) + "; upgrade it first");
}

}  // namespace

struct FormatUpgrader::Attempt {
  FormatLevel level;
  std::vector<NodeId> members;
  Duration step_timeout;
  Done done;
};

// A sole member does not wait, because a program that embeds it may run for only a moment.
void FormatUpgrader::Start(bool founded_now) {
  RaisePlacement();
  if (!founded_now && port_.state()->Members().size() == 1) FinalizeByItself();
}

void FormatUpgrader::Stop() {
  support_.clear();
  due_since_.reset();
}

// U4. Each node has raised itself at its start, or will, so none is asked.
void FormatUpgrader::RaisePlacement() {
  const rebalance::PlacementState& state = *port_.state();
  if (state.format_level() >= kOldestLevel || raising_ || DECREE_BUG(PLACEMENT_NOT_RAISED)) return;
  raising_ = true;
  port_.Propose(rebalance::RaiseFormatLevel{kOldestLevel, state.Members()},
                [this](const CommandResult&) { raising_ = false; });
}

// The wait leaves the operator time to notice that the last node does not work with the release.
void FormatUpgrader::FinalizeIfDue() {
  if (!UpgradeIsDue()) return due_since_.reset();
  const Instant now = port_.executor().Now();
  if (!due_since_) due_since_ = now;
  if (now - *due_since_ < port_.config().finalize_after && !DECREE_BUG(FINALIZE_DOES_NOT_WAIT))
    return;
  due_since_.reset();
  FinalizeByItself();
}

void FormatUpgrader::FinalizeByItself() {
  if (!port_.config().auto_finalize || finalizing_) return;
  if (port_.state()->format_level() >= port_.config().newest_format_level) return;
  SOMETIMES(upgrade_finalized_by_itself);
  finalizing_ = true;
  Finalize(kAutoFinalizeTimeout, [this](const Result<FormatLevel>& level) {
    finalizing_ = false;
    if (level) return;
    port_.Log(LogLevel::kWarn,
              "failed to finalize the upgrade, and will try again: " + level.error().ToString());
  });
}

void FormatUpgrader::OnReport(NodeId node, FormatLevel used) {
  const rebalance::PlacementState* state = port_.state();
  if (state == nullptr || state->Node(node) == nullptr) return;
  if (node == port_.self()) {  // twice a second, without a timer of its own
    RaisePlacement();
    FinalizeIfDue();
  }
  const FormatLevel level = state->format_level();
  if (used >= level && level >= port_.config().newest_format_level) return;
  const Instant now = port_.executor().Now();
  if (now < support_[node].ask_at) return;
  support_[node].ask_at = now + kSupportPoll;
  Ask(node, {0, used < level ? level : 0}, kSupportPoll, [](const Result<FormatLevel>&) {});
}

bool FormatUpgrader::UpgradeIsDue() const {
  const rebalance::PlacementState& state = *port_.state();
  const FormatLevel newest = port_.config().newest_format_level;
  return newest > state.format_level() && std::ranges::all_of(state.Members(), [&](NodeId node) {
           const auto known = support_.find(node);
           return known != support_.end() && known->second.newest >= newest;
         });
}

// The first round changes nothing, so that all nodes can still be downgraded if one is not ready.
void FormatUpgrader::Finalize(Duration timeout, Done done) {
  const rebalance::PlacementState& state = *port_.state();
  const FormatLevel level = port_.config().newest_format_level;
  if (state.format_level() >= level) return done(state.format_level());
  const auto attempt = std::make_shared<const Attempt>(
      Attempt{level, state.Members(), timeout / 3, std::move(done)});
  AskAll(*attempt, {}, [this, attempt](const Status& supported) {
    if (!supported) return attempt->done(supported.error());
    AskAll(*attempt, {attempt->level, 0}, [this, attempt](const Status& raised) {
      raised ? Commit(attempt) : attempt->done(raised.error());
    });
  });
}

void FormatUpgrader::Commit(const std::shared_ptr<const Attempt>& attempt) {
  const auto committed = [this, attempt](const CommandResult& result) {
    if (result.code != Errc::kOk) return attempt->done(Error(result.code, result.detail));
    // A node that misses this round is told after its next report.
    AskAll(*attempt, {0, attempt->level},
           [attempt](const Status&) { attempt->done(attempt->level); });
  };
  port_.Propose(rebalance::RaiseFormatLevel{attempt->level, attempt->members}, committed);
}

void FormatUpgrader::AskAll(const Attempt& attempt, RaiseFormat raise, Step done) {
  struct Round {
    std::size_t missing;
    Step done;
    Status status;
  };
  DECREE_CHECK(!attempt.members.empty());
  const auto round = std::make_shared<Round>(Round{attempt.members.size(), std::move(done), {}});
  for (const NodeId node : attempt.members) {
    Ask(node, raise, attempt.step_timeout,
        [round, node, level = attempt.level](const Result<FormatLevel>& supported) {
          if (round->status) round->status = CheckSupport(node, supported, level);
          if (--round->missing == 0) round->done(round->status);
        });
  }
}

void FormatUpgrader::Ask(NodeId node, RaiseFormat raise, Duration timeout, Done done) {
  const auto timeout_ms = static_cast<std::uint64_t>(std::max<Duration>(timeout, 1ms) / 1ms);
  port_.CallNode(node, MakeCall<Method::kRaiseFormat>(kPlacementShard, timeout_ms, raise),
                 [this, node, done = std::move(done)](const RpcResponse& response) {
                   const Result<FormatLevel> supported = SupportedLevel(node, response);
                   support_[node].newest = supported ? *supported : 0;
                   done(supported);
                 });
}

}  // namespace decree::node
