#include "server/node/transfer/transfer_receiver.h"

#include <algorithm>
#include <optional>
#include <string>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"
#include "rebalance/placement/display_text.h"

namespace decree::node {
namespace {

constexpr Duration kFetchRetry = 200ms;
constexpr Duration kPartialLife = 60s;
constexpr int kMaxReferralFailures = 2;  // then the referring member must serve the transfer
constexpr int kMaxDoublings = 16;

// What a planted bug takes out of a transfer: deletes of the rows of its session table.
store::RowBatch SessionRows(const store::Engine& engine) {
  store::RowBatch deletes;
  const std::unique_ptr<store::RowView> view = engine.View();
  const std::unique_ptr<store::RowCursor> rows = view->NewCursor();
  const std::string last = store::SessionKey(UINT64_MAX);
  for (rows->Seek(store::ResultKey(0, 0)); rows->Valid() && rows->key() <= last; rows->Next()) {
    deletes.push_back({std::string(rows->key()), std::nullopt});
  }
  return deletes;
}

}  // namespace

TransferReceiver::TransferReceiver(const ReplicaContext& context, Listener& listener,
                                   const consensus::Replica& replica, store::Disk& disk)
    : context_(context),
      listener_(listener),
      replica_(replica),
      disk_(disk),
      reservation_(std::make_shared<SpacePromise>(context.env().space_ledger(disk))) {}

void TransferReceiver::OnNeeded(const consensus::SnapshotNeed& need, std::uint64_t own_bytes) {
  if (std::exchange(needed_after_, replica_.chosen()) != replica_.chosen()) failing_since_ = kNever;
  shard_bytes_ = std::max({shard_bytes_, own_bytes, reservation_->bytes()});
  ExpireHold();
  if (fetch_ && FetchIsStuck(need)) {
    SOMETIMES(snapshot_source_changed);
    DropFetch(false);
  }
  if (fetch_ || pace_.paused() || context_.Now() < next_fetch_) return;
  next_fetch_ = context_.Now() + kFetchRetry;
  fetch_ = std::make_unique<TransferClient>(
      context_.env(), disk_, context_.key(),
      TransferClient::Source{need.from, avoid_, referral_failures_ >= kMaxReferralFailures,
                             unanswered_opens_ > 0, context_.group(), shard_bytes_},
      std::exchange(partial_, {}), reservation_,
      [this](Result<std::unique_ptr<store::Staging>> staged) { OnFetched(std::move(staged)); });
  fetch_->SetPace(pace_);
}

void TransferReceiver::SetPace(FetchPace pace) {
  hold_ends_ = context_.Now() + context_.config().fetch_hold;
  if (pace_ == pace) return;
  pace_ = pace;
  if (fetch_) fetch_->SetPace(pace);
}

// A target is not told when its move ends, and a voter must always keep up.
void TransferReceiver::ExpireHold() {
  if (!pace_.paused()) return;
  if (context_.Now() < hold_ends_ && !replica_.config().IsVoter(context_.key().replica)) return;
  SOMETIMES(snapshot_hold_ended_by_itself);
  SetPace(FetchPace{});
}

// An unresponsive source is abandoned as soon as another member offers to serve. Waiting for the
// calls to time out would take much longer. For the same reason a voter, without which the shard
// may have no quorum, repeats an unanswered open. It waits twice as long each time, as the source
// may just be slow.
bool TransferReceiver::FetchIsStuck(const consensus::SnapshotNeed& need) const {
  const Duration timeout = 3 * context_.config().consensus.election_max;
  const std::optional<Instant> asked = fetch_->asked_at();
  if (!asked || context_.Now() - *asked <= timeout) return false;
  if (fetch_->asked_first() != need.from.id) return true;
  return fetch_->opening() && replica_.config().IsVoter(context_.key().replica) &&
         context_.Now() - *asked > timeout * (1 << unanswered_opens_);
}

// The received files and their reservation are kept for the next fetch; a timer frees them if none
// follows. A source whose checkpoint is `gone`, after a restart, still has its tables and may be
// used again.
void TransferReceiver::DropFetch(bool gone) {
  DECREE_CHECK(fetch_ && !partial_.staging);
  if (!gone) avoid_ = fetch_->source();
  if (fetch_->source() != fetch_->asked_first()) ++referral_failures_;
  if (fetch_->unanswered()) unanswered_opens_ = std::min(unanswered_opens_ + 1, kMaxDoublings);
  partial_ = fetch_->TakePartial();
  fetch_.reset();
  auto discard = context_.Guard([this, number = ++partials_] {
    if (!fetch_ && partials_ == number) DiscardPartial();
  });
  context_.env().executor().RunAt(context_.Now() + kPartialLife, std::move(discard));
}

void TransferReceiver::DiscardPartial() {
  DECREE_CHECK(!fetch_);  // it would still need the reservation
  partial_ = {};
  reservation_->Release();
}

void TransferReceiver::OnFetched(Result<std::unique_ptr<store::Staging>> staged) {
  DECREE_CHECK(fetch_ != nullptr);  // a dropped fetch never reports
  const Slot at_least = fetch_->at_least();
  if (staged) {
    avoid_ = {};
    unanswered_opens_ = 0;
    referral_failures_ = 0;
    fetch_.reset();
    reservation_->Release();
  } else {
    DropFetch(staged.error() == Errc::kNotFound);
  }
  if (context_.closed()) return;
  if (!staged) {
    SOMETIMES(snapshot_not_got);
    return NoteProblem(staged.error());
  }
  problem_ = Errc::kOk;
  listener_.OnTransferReceived(at_least, std::move(*staged));
}

// Each kind of failure is logged once, because the replica retries five times a second.
void TransferReceiver::NoteProblem(const Error& error) {
  if (problem_ != error && context_.config().log) {
    context_.config().log(LogLevel::kWarn, "replica " + ToString(context_.key()) +
                                               " failed to fetch a snapshot and will retry: " +
                                               rebalance::DisplayText(error.ToString()));
  }
  failed_at_ = context_.Now();
  failing_since_ = std::min(failing_since_, failed_at_);
  problem_ = error;
}

// Other errors than a lack of space usually lie with the source or the network, and pass.
Errc TransferReceiver::LastingFailure() const {
  // Damage shows only at the end of a copy. Any other failure is over once bytes arrive.
  const bool recovers = fetch_ && fetch_->bytes_done() > 0 && problem_ != Errc::kCorruption;
  if (!NeedsTransfer() || failing_since_ == kNever || recovers) return Errc::kOk;
  const Duration tolerated = problem_ == Errc::kNoSpace ? 3s : 30s;
  return failed_at_ - failing_since_ >= tolerated ? problem_.code() : Errc::kOk;
}

void TransferReceiver::Close() {
  DECREE_CHECK(context_.closed());
  fetch_.reset();
  DiscardPartial();
}

// The old rows' unflushed writes are gone, so any failure here counts as a disk failure (P8).
// Trimming the log at once records that the new rows must exist from now on (P9).
Result<std::unique_ptr<store::Engine>> TransferReceiver::Install(store::Disk& disk, ReplicaKey key,
                                                                 store::Staging& received) {
  SOMETIMES(snapshot_installed);
  auto rows = received.Commit();
  if (!rows) return rows;
  if (DECREE_BUG(SESSIONS_LEFT_OUT)) (void)(*rows)->Write(SessionRows(**rows));
  const auto facts = store::ReadFacts(**rows);
  if (!facts) return facts.error();
  if (*facts) disk.log().Trim(key, (*facts)->applied);
  return rows;
}

}  // namespace decree::node
