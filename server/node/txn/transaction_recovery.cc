#include "server/node/txn/transaction_recovery.h"

#include <memory>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kRecoveryInterval = 250ms;
constexpr Duration kRecoveryCallTimeout = 2s;
constexpr std::size_t kMaxRecoveries = 256;  // at once, per home
constexpr std::size_t kMaxResolves = 4096;   // calls at once; a commit may involve every shard
constexpr std::size_t kMaxForgotten = 8192;  // by one command

}  // namespace

void TransactionRecovery::RunIfDue() {
  if (!HasWork() || context_.Now() < next_run_) return;
  next_run_ = context_.Now() + kRecoveryInterval;
  const WallMs now = writes_.clock().Time();
  QueryOverdueIntents(now);
  CleanUpDecisions(now);
}

bool TransactionRecovery::Begin(ShardId home, txn::AttemptId id) {
  std::set<txn::AttemptId>& attempts = in_progress_[home];
  return attempts.size() < kMaxRecoveries && attempts.insert(id).second;
}

void TransactionRecovery::End(ShardId home, txn::AttemptId id) {
  std::set<txn::AttemptId>& attempts = in_progress_.at(home);
  attempts.erase(id);
  if (attempts.empty()) in_progress_.erase(home);
}

void TransactionRecovery::QueryOverdueIntents(WallMs now) {
  std::vector<txn::Attempt> overdue;
  for (const auto& [id, intent] : kv_.transactions().locks().intents()) {
    if (intent.IsOverdue(now)) overdue.push_back(intent.attempt);
  }
  for (const txn::Attempt& attempt : overdue) {
    SOMETIMES(intent_overdue);
    if (DECREE_BUG(LOCK_RELEASED_ON_TIMEOUT)) Propose(txn::Resolve{attempt.id, {}}, [] {});
    Query(attempt);
  }
}

void TransactionRecovery::Query(const txn::Attempt& attempt) {
  if (context_.closed() || !Begin(attempt.home, attempt.id)) return;
  const auto answered = [this, attempt](const Result<CommandResult>& answer) {
    const bool decided = answer && answer->code == Errc::kOk;
    const Result<txn::Decision> decision = Decode<txn::Decision>(decided ? answer->detail : "");
    const auto end = [this, attempt] { End(attempt.home, attempt.id); };
    if (!answer) failures_[attempt.home] = answer.error().detail();
    if (!decision) return end();
    failures_.erase(attempt.home);
    // X10: unsafe recovery can repeat a Split over an intent, whose decision names the parent.
    ShardId named = context_.key().shard;
    while (replica_.range().depth != 0 && named && !txn::ResolveFor(*decision, named).commit) {
      named = ParentOf(named);
    }
    Propose(txn::ResolveFor(*decision, named), end);
  };
  const Command query = txn::StepCommand(txn::Query{attempt.id, attempt.deadline_ms});
  context_.env().CallShard(attempt.home, Method::kWrite, Encode(query), kRecoveryCallTimeout,
                           context_.Guard(answered));
}

const std::string* TransactionRecovery::FailureOf(ShardId home) const {
  const auto found = failures_.find(home);
  return found == failures_.end() ? nullptr : &found->second;
}

void TransactionRecovery::OnResolved(txn::AttemptId id) {
  if (HasWork() && kv_.transactions().home.decisions().contains(id)) resolved_.insert(id);
}

void TransactionRecovery::CleanUpDecisions(WallMs now) {
  const auto& decisions = kv_.transactions().home.decisions();
  std::erase_if(resolved_, [&](const txn::AttemptId& id) { return !decisions.contains(id); });
  txn::Forget forget;
  for (const auto& [id, decision] : decisions) {
    if (now <= decision.deadline_ms) continue;
    if (decision.committed() && !resolved_.contains(id)) {
      ResolveAll(decision);
    } else if (forget.ids.size() < kMaxForgotten) {
      forget.ids.push_back(id);
    }
  }
  if (forget.ids.empty() || std::exchange(forgetting_, true)) return;
  Propose(forget, [this] { forgetting_ = false; });
}

void TransactionRecovery::ResolveAll(const txn::Decision& decision) {
  if (resolves_ >= kMaxResolves || !Begin(context_.key().shard, decision.id)) return;
  resolves_ += decision.prepares.size();
  SOMETIMES(commit_resolved_by_its_home);
  struct Progress {
    std::size_t pending = 0;
    bool failed = false;
  };
  const auto progress = std::make_shared<Progress>(Progress{decision.prepares.size()});
  const auto answered = [this, progress, id = decision.id](const Result<CommandResult>& answer) {
    --resolves_;
    progress->failed = progress->failed || !answer;
    if (--progress->pending > 0) return;
    End(context_.key().shard, id);
    if (!progress->failed) OnResolved(id);
  };
  for (const txn::Prepared& prepared : decision.prepares) {
    const Command resolve = txn::StepCommand(txn::Resolve{decision.id, prepared.position});
    context_.env().CallShard(prepared.shard, Method::kWrite, Encode(resolve), kRecoveryCallTimeout,
                             context_.Guard(answered));
  }
}

// A step that is lost is found to be due again.
void TransactionRecovery::Propose(const txn::Step& step, std::function<void()> done) {
  auto reply = context_.Guard([done = std::move(done)](const RpcResponse&) { done(); });
  writes_.Write({EncodedCommand(txn::StepCommand(step)), {std::move(reply), context_.Now()}});
}

}  // namespace decree::node
