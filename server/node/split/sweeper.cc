#include "server/node/split/sweeper.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "kv/api/split.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr Duration kSweepRetryPause = 200ms;

}  // namespace

Instant Sweeper::deadline() const {
  const bool due = machine_.facts().split.sweep_from && !machine_.facts().hides_foreign_rows();
  return due && !stepping_ && replica_.ReadyLeader() ? next_step_ : kNever;
}

// It shares the budget of expiry while clients are active. Each write pays for one more key, so
// that a busy shard can split again before it has doubled.
void Sweeper::RunIfDue() {
  const Instant now = context_.Now();
  if (now < deadline()) return;
  const PurgeBudget::Grant grant = context_.env().purge_budget().Take(now);
  const std::uint64_t writes = writes_.operations();
  const std::uint64_t keys = grant.keys + writes - std::exchange(writes_counted_, writes);
  next_step_ = keys >= kMaxBatchOps ? now : now + grant.pause;
  stepping_ = true;
  const store::SplitFacts& split = machine_.facts().split;
  auto done =
      context_.OnWorker([this, depth = split.range.depth](Result<store::ForeignKeys> found) {
        Propose(depth, std::move(found));
      });
  const std::size_t limit = std::min<std::uint64_t>(keys, kMaxBatchOps);
  engine_.ReadInBackground([done, range = split.range, from = split.sweep_from.value_or(""),
                            limit](const store::RowView& view) mutable {
    done(store::FindForeignKeys(view, range, from, limit));
  });
}

void Sweeper::Propose(Depth depth, Result<store::ForeignKeys> found) {
  if (!found || !replica_.ReadyLeader()) return EndStep(false);
  Command sweep{.kind = CommandKind::kSweep, .value = Encode(SweepStep{depth, found->next})};
  for (std::string& key : found->keys) {
    sweep.ops.push_back({.kind = BatchOpKind::kDelete, .key = std::move(key)});
  }
  RpcReply reply = context_.Guard([this, keys = sweep.ops.size()](const RpcResponse& response) {
    const bool swept = response.code == Errc::kOk && !machine_.facts().hides_foreign_rows();
    if (swept) context_.env().times().swept_keys += keys;
    EndStep(response.code == Errc::kOk);
  });
  writes_.Write({EncodedCommand(sweep), {std::move(reply), context_.Now()}});
}

void Sweeper::EndStep(bool succeeded) {
  DECREE_CHECK(stepping_);
  stepping_ = false;
  if (!succeeded) next_step_ = context_.Now() + kSweepRetryPause;
  loop_.WakeAt(deadline());
}

}  // namespace decree::node
