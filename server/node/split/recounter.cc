#include "server/node/split/recounter.h"

#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/engine/failed_read.h"

namespace decree::node {
namespace {

constexpr Duration kRecountRetryPause = 200ms;
constexpr std::size_t kRecountPieceBytes = std::size_t{8} << 20;

}  // namespace

// Counting after the compaction reads only the own rows.
Instant Recounter::deadline() const {
  const store::MachineFacts& facts = machine_.facts();
  const bool due =
      facts.split.sweep_from && facts.hides_foreign_rows() && !compactor_.is_progressing();
  return due && !running_ && replica_.ReadyLeader() ? next_attempt_ : kNever;
}

void Recounter::RunIfDue() {
  if (context_.Now() < deadline()) return;
  running_ = true;
  if (counted_ && !IsOutdated()) return ProposeRecount();
  const store::MachineFacts& facts = machine_.facts();
  recount_ = {facts.split.range.depth, facts.keys, facts.data_bytes};
  counted_ = false;
  view_ = engine_.View();
  CountMore({});
}

bool Recounter::IsOutdated() const {
  const store::SplitFacts& split = machine_.facts().split;
  return split.range.depth != recount_.depth || !split.sweep_from;
}

// Between pieces only this object holds the view, so that it cannot outlive the engine.
void Recounter::CountMore(store::OwnCount count) {
  auto done = context_.OnWorker([this](const Result<store::OwnCount>& more) { OnCounted(more); });
  engine_.RunInBackground([view = view_, hidden = machine_.facts().hidden(),
                           count = std::move(count), done = std::move(done)]() mutable {
    auto more = store::CountOwnKeys(*view, hidden, std::move(count), kRecountPieceBytes);
    view.reset();
    done(std::move(more));
  });
}

// The count goes on after a loss of leadership, which any cutover causes for a moment.
void Recounter::OnCounted(const Result<store::OwnCount>& count) {
  DECREE_CHECK(running_ && !counted_);
  if (!count && !store::WouldBlock(count)) return loop_.Fail(store::AsFailedRead(count.error()));
  const bool usable = count && !IsOutdated();
  if (usable && count->next) return CountMore(*count);
  ReleaseView();
  if (!usable) return Pause();
  if (DECREE_BUG(RECOUNT_USES_LATER_COUNTERS)) recount_.foreign_bytes = machine_.facts().data_bytes;
  recount_.foreign_keys -= count->keys;
  recount_.foreign_bytes -= count->bytes;
  counted_ = true;
  ProposeRecount();
}

void Recounter::ProposeRecount() {
  const Command command{.kind = CommandKind::kRecount, .value = Encode(recount_)};
  RpcReply reply = context_.Guard([this](const RpcResponse& response) {
    const Result<CommandResult> result = DecodeResponse<Method::kWrite>(response);
    if (response.code == Errc::kOk && result) context_.env().times().swept_keys += result->version;
    Pause();
  });
  writes_.Write({EncodedCommand(command), {std::move(reply), context_.Now()}});
}

// Releasing a view can wait for the disk.
void Recounter::ReleaseView() {
  if (view_) engine_.RunInBackground([view = std::move(view_)]() mutable { view.reset(); });
}

void Recounter::Pause() {
  DECREE_CHECK(running_);
  running_ = false;
  next_attempt_ = context_.Now() + kRecountRetryPause;
  loop_.WakeAt(deadline());
}

}  // namespace decree::node
