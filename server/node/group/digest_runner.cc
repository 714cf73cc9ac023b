#include "server/node/group/digest_runner.h"

#include <string>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/row_digest.h"
#include "kv/state/apply_hash.h"
#include "kv/state/kv_rows.h"

namespace decree::node {
namespace {

constexpr std::size_t kKeptDigests = 8;
constexpr std::uint64_t kDigestPiece = std::uint64_t{1} << 20;

// Between a split and its recount, the counter includes foreign keys whose rows may be gone. Below
// format level 4 it is always exact, because a sweep removes a row and its count together.
bool IsKeyCountExact(const store::MachineFacts& facts) {
  return !facts.split.sweep_from || !facts.hides_foreign_rows();
}

// An expired key has its row and its count until it is purged, so every data row counts.
store::RowDigest::Skip CountingDataRows(store::RowDigest::Skip skip, std::uint64_t& rows) {
  return [skip = std::move(skip), prefix = store::DataKey(""), &rows](std::string_view key,
                                                                      std::string_view value) {
    if (skip(key, value)) return true;
    if (key.starts_with(prefix)) ++rows;
    return false;
  };
}

}  // namespace

struct DigestRunner::Job {
  Job(const store::MachineFacts& facts, std::shared_ptr<const void> held,
      std::shared_ptr<const store::RowView> view)
      : slot(facts.applied),
        pin(std::move(held)),
        count{facts.applied, facts.keys},
        count_is_exact(IsKeyCountExact(facts)),
        rows(std::move(view), CountingDataRows(facts.hidden().DigestSkip(), count.rows)) {}
  Slot slot;
  std::shared_ptr<const void> pin;
  KeyCount count;
  bool count_is_exact;
  store::RowDigest rows;
};

void DigestRunner::Finish(Slot slot, std::string digest) {
  if (finished_.size() == kKeptDigests) {
    const Slot oldest = finished_.front().slot;
    std::erase_if(key_counts_, [oldest](const KeyCount& count) { return count.slot == oldest; });
    finished_.erase(finished_.begin());
  }
  finished_.push_back({slot, std::move(digest)});
}

void DigestRunner::Start(const consensus::ChosenDecree& marked, const store::MachineFacts& facts,
                         std::shared_ptr<const void> pin) {
  const Slot slot = marked.slot;
  DECREE_CHECK(facts.applied == slot);
  if (std::optional<std::string> hash = store::HashForMark(marked.decree, facts)) {
    SOMETIMES(mark_answered_by_hash);
    return Finish(slot, *std::move(hash));
  }
  if (slot <= skip_through_) return;
  running_.push_back(std::make_shared<Job>(facts, std::move(pin), engine_.View()));
  // Reading the rows does not show that they would open again.
  engine_.VerifyManifest(
      context_.OnWorker([this, weak = std::weak_ptr(running_.back())](const Status& whole) {
        const auto job = weak.lock();
        if (!job) return;
        // A manifest that keeps changing is left to the next comparison.
        whole || whole.error() == Errc::kBusy ? ReadPiece(job) : OnPieceRead(job, whole.error());
      }));
}

// Between pieces only running_ owns the job, so that its view cannot outlive the engine.
void DigestRunner::ReadPiece(const std::shared_ptr<Job>& job) {
  auto then = context_.OnWorker([this, weak = std::weak_ptr(job)](const Result<bool>& more) {
    if (const auto alive = weak.lock()) OnPieceRead(alive, more);
  });
  engine_.RunInBackground([held = job, then = std::move(then)]() mutable {
    Result<bool> more = held->rows.More(kDigestPiece);
    held.reset();
    then(std::move(more));
  });
}

void DigestRunner::OnPieceRead(const std::shared_ptr<Job>& job, const Result<bool>& more) {
  if (!more || !*more) {
    std::string text =
        more ? job->rows.Hex() : std::string(kUnreadableDigest) + more.error().ToString();
    Finish(job->slot, std::move(text));
    if (more && job->count_is_exact && context_.key().shard != kPlacementShard) {
      key_counts_.push_back(job->count);
    }
    const std::size_t erased = std::erase(running_, job);
    DECREE_CHECK(erased == 1 && finished_.size() <= kKeptDigests);
    DECREE_CHECK(key_counts_.size() <= finished_.size());
    return;
  }
  bytes_read_ += kDigestPiece;
  const Instant next = context_.env().move_gate(disk_).NextReading(context_.Now(), kDigestPiece);
  if (next <= context_.Now()) return ReadPiece(job);
  context_.env().executor().RunAt(next, context_.Guard([this, weak = std::weak_ptr(job)] {
    if (const auto alive = weak.lock()) ReadPiece(alive);
  }));
}

std::vector<Slot> DigestRunner::RunningSlots() const {
  std::vector<Slot> slots;
  slots.reserve(running_.size());
  for (const std::shared_ptr<Job>& job : running_) slots.push_back(job->slot);
  return slots;
}

// Releasing a view can wait for the disk, so it happens in the background.
void DigestRunner::Close() {
  DECREE_CHECK(context_.closed());
  for (std::shared_ptr<Job>& job : running_) {
    engine_.RunInBackground([held = std::move(job)]() mutable { held.reset(); });
  }
  running_.clear();
}

}  // namespace decree::node
