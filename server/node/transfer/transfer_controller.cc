#include "server/node/transfer/transfer_controller.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {

TransferController::TransferController(Target target, const TransferSource& source, MoveGate& gate)
    : target_(std::move(target)), gate_(gate), source_(target_.key, source) {}

// ---- events ----

TransferActions TransferController::Start(Instant now) {
  Enter(State::kOpening);
  source_.Open(now, actions_);
  return TakeActions();
}

TransferActions TransferController::OnOpened(const RpcResponse& response, Instant now) {
  if (state_ == State::kEnded) {
    source_.OnOpenedLate(response, actions_);
    return TakeActions();
  }
  DECREE_CHECK(state_ == State::kOpening);
  std::optional<Result<SnapshotInfo>> info = source_.OnOpened(response, now, actions_);
  if (!info) return TakeActions();
  if (info->has_error()) {
    // Callers take kNoSpace for their own disk's, and may give that disk up.
    const Error& error = info->error();
    End(error == Errc::kNoSpace
            ? Error(Errc::kUnavailable, "the source has no space: " + error.detail())
            : error);
    return TakeActions();
  }
  plan_ = std::make_unique<StagingPlan>(std::move(**info), staged_files());
  // Useless files go first, because the reservation may need their space.
  target_.earlier ? StartJob(State::kPruning, plan_->Prune()) : Reserve();
  return TakeActions();
}

TransferActions TransferController::OnReserved(const Status& status) {
  DECREE_CHECK(state_ == State::kReserving);
  if (status && plan_->kept_bytes() > 0) SOMETIMES(snapshot_goes_on_where_it_was);
  status ? StartJob(State::kFilling, plan_->TakeFill()) : DiscardAndFail(status.error());
  return TakeActions();
}

TransferActions TransferController::OnChunk(std::uint64_t chunk, RpcResponse response,
                                            Instant now) {
  if (state_ == State::kEnded) return {};
  DECREE_CHECK(state_ == State::kCopying || state_ == State::kFailing);
  copier_->OnChunk(chunk, std::move(response), now, actions_);
  FollowCopier();
  return TakeActions();
}

TransferActions TransferController::OnChunkTimer(std::uint64_t chunk, Instant now) {
  if (state_ == State::kEnded) return {};
  DECREE_CHECK(state_ == State::kCopying || state_ == State::kFailing);
  copier_->OnTimer(chunk, now, actions_);
  return TakeActions();
}

TransferActions TransferController::OnKeepAliveTimer(Instant now) {
  if (state_ != State::kEnded) source_.OnKeepAliveTimer(now, actions_);
  return TakeActions();
}

TransferActions TransferController::OnJobDone(StagingJob job, const StagingResult& result,
                                              Instant now) {
  if (state_ == State::kEnded) return {};
  if (auto* write = std::get_if<StagingJob::Write>(&job.work)) {
    DECREE_CHECK(state_ == State::kCopying || state_ == State::kFailing);
    copier_->OnWritten(std::move(*write), result, now, actions_);
    FollowCopier();
  } else if (state_ != State::kVerifying) {
    OnStaged(result, now);
  } else if (result.status) {
    End({});
  } else {
    SOMETIMES(snapshot_refused_by_engine);
    DiscardAndFail(result.status.error());
  }
  return TakeActions();
}

TransferActions TransferController::SetPace(FetchPace pace, Instant now) {
  pace_ = pace;
  if (state_ == State::kCopying || state_ == State::kFailing) {
    copier_->SetPace(CurrentPace(), now, actions_);
  }
  return TakeActions();
}

TransferActions TransferController::Cancel() {
  if (state_ == State::kEnded) return {};
  Enter(State::kEnded);
  source_.Close(actions_);
  return TakeActions();
}

std::optional<Instant> TransferController::asked_at() const {
  return copier_ ? copier_->asked_at() : source_.asked_at();
}

std::vector<store::SnapshotFile> TransferController::staged_files() const {
  return plan_ ? plan_->files() : target_.earlier.value_or(std::vector<store::SnapshotFile>());
}

// ---- transitions ----

bool TransferController::MayEnter(State next) const {
  switch (next) {
    case State::kIdle:
      return false;
    case State::kOpening:
      return state_ == State::kIdle;
    case State::kPruning:
      return state_ == State::kOpening;
    case State::kReserving:
      return state_ == (target_.earlier ? State::kPruning : State::kOpening);
    case State::kFilling:
      return state_ == State::kReserving;
    case State::kLinking:
    case State::kCopying:
      return state_ == State::kFilling || state_ == State::kLinking;
    case State::kFailing:
    case State::kVerifying:
      return state_ == State::kCopying;
    case State::kEnded:
      break;
  }
  return state_ != State::kEnded;
}

void TransferController::Enter(State next) {
  DECREE_CHECK(MayEnter(next));
  state_ = next;
}

// Writes may be waiting for a voter, so its transfer is urgent.
ChunkCopier::Pace TransferController::CurrentPace() const {
  return {pace_.paused(), plan_->reader_votes() ? IoPriority::kUrgent : pace_.priority()};
}

void TransferController::StartJob(State state, StagingJob::Work work) {
  Enter(state);
  actions_.emplace_back(StagingJob{std::move(work), CurrentPace().priority});
}

void TransferController::Reserve() {
  Enter(State::kReserving);
  bytes_total_ = plan_->total_bytes();
  actions_.emplace_back(
      transfer::Reserve{bytes_total_ - std::min(plan_->kept_bytes(), bytes_total_)});
}

void TransferController::OnStaged(const StagingResult& result, Instant now) {
  DECREE_CHECK(state_ == State::kPruning || state_ == State::kFilling || state_ == State::kLinking);
  plan_->OnResult(result);
  if (!result.status) {
    const Error& why = result.status.error();
    const bool can_copy = state_ == State::kLinking && why == Errc::kImpossible;
    return can_copy ? StartCopying(now) : DiscardAndFail(why);
  }
  if (state_ == State::kPruning) return Reserve();
  bytes_local_ += state_ == State::kFilling ? plan_->kept_bytes() : plan_->last_link_bytes();
  const bool local = plan_->has_directory() && source_.member().node == target_.node;
  local ? LinkNext(now) : StartCopying(now);
}

// Each link is a job of its own, because it reads the file. So the move sees progress, and can
// change the priority.
void TransferController::LinkNext(Instant now) {
  std::optional<StagingJob::Link> link = plan_->NextLink();
  link ? StartJob(State::kLinking, *std::move(link)) : StartCopying(now);
}

void TransferController::StartCopying(Instant now) {
  Enter(State::kCopying);
  copier_ = std::make_unique<ChunkCopier>(source_, *plan_, gate_, CurrentPace());
  copier_->Start(now, actions_);
  FollowCopier();
}

void TransferController::FollowCopier() {
  if (copier_->finished()) return StartJob(State::kVerifying, StagingJob::Verify{});
  const std::optional<Error>& failure = copier_->failure();
  if (!failure) return;
  if (state_ != State::kFailing) Enter(State::kFailing);
  if (copier_->writing()) return;
  copier_->write_failed() ? DiscardAndFail(*failure) : End(*failure);
}

void TransferController::DiscardAndFail(const Error& why) {
  actions_.emplace_back(transfer::Discard{});
  End(why);
}

void TransferController::End(const Status& status) {
  DECREE_CHECK(!copier_ || !copier_->writing());
  DECREE_CHECK(!status || (state_ == State::kVerifying && bytes_done() == bytes_total_));
  Enter(State::kEnded);
  if (!status && (status.error() == Errc::kCorruption || status.error() == Errc::kIo)) {
    source_.ReportDamage(actions_);
  }
  actions_.emplace_back(transfer::Finish{status});
  source_.Close(actions_);
}

TransferActions TransferController::TakeActions() { return std::exchange(actions_, {}); }

}  // namespace decree::node
