#include "server/node/read/read_publisher.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/state/kv_rows.h"

namespace decree::node {
namespace {

// Each read searches them all, so a replica that is further behind leaves reads to the leader.
constexpr std::uint64_t kMaxUnappliedSlots = 64;

WallMs FirstExpiryOf(const txn::Intent& intent) {
  WallMs first = store::kNoExpiry;
  for (const txn::KeyState& key : intent.found) {
    if (key.head.expires_at_ms != 0) first = std::min(first, key.head.expires_at_ms);
  }
  return first;
}

bool LocksARange(const txn::Intent& intent) {
  return std::ranges::any_of(intent.ops, IsRange, &BatchOp::kind);
}

}  // namespace

void ReadPublisher::Publish() {
  if (context_.closed()) return;
  const store::MachineFacts& facts = kv_.facts();
  // A learner may lag without limit, and a twin still has its parent's rows. Voters change only
  // with the epoch, and the search would cost every pass a cache miss.
  const bool known_voter = state_.epoch && state_.epoch == facts.config.epoch;
  if (!known_voter && !facts.config.IsVoter(context_.key().replica)) return Withdraw();
  state_.rows_version = state_.rows->version();
  state_.epoch = facts.config.epoch;
  state_.range = facts.split.range;
  state_.has_foreign_rows = kv_.HasForeignRows();
  state_.time = facts.time();
  state_.first_expiry = kv_.FirstExpiry();
  state_.leads = replica_.role() == consensus::Role::kLeader;
  state_.clock_base = clock_.Base();
  const consensus::Member* source = replica_.leader() ? replica_.ReadIndexSource() : nullptr;
  const bool keeps_up = replica_.chosen().value <= facts.applied.value + kMaxUnappliedSlots;
  state_.read_index_source = source != nullptr && keeps_up ? source->node : NodeId();
  UpdateLease();
  if (LocalShard* local = shard()) local->Publish(state_);
}

// A follower may apply a slot as soon as the leader has announced it, so the leader's reads have to
// respect its chosen slots just as a follower's respect the received ones.
void ReadPublisher::UpdateLease() {
  const Slot applied = kv_.facts().applied;
  const auto until = state_.leads ? replica_.ReadsUntil() : replica_.ReadLeaseUntil();
  Slot last = state_.leads ? replica_.chosen() : replica_.received();
  if (!state_.leads && DECREE_BUG(HOLDER_IGNORES_RECEIVED)) last = replica_.chosen();
  if (state_.leads && DECREE_BUG(LEASED_READ_BEFORE_APPLY)) last = applied;
  if (!until || last.value > applied.value + kMaxUnappliedSlots) {
    if (!DECREE_BUG(READ_DOOR_LEFT_OPEN)) state_.lease_until = {};
    return;
  }
  state_.lease_until = *until;
  if (applied != applied_) UpdateLocks();
  UpdateUnapplied(last);
  // An overdue lock on a range blocks all reads within it. That is rare, and left to the LockQueue.
  WallMs latest = state_.time.now;
  for (const auto& slot : state_.unapplied) latest = std::max(latest, slot->time_ms());
  for (const auto& [id, locks] : locks_) {
    if (locks.first_expiry <= latest && LocksARange(*kv_.transactions().locks().Find(id)))
      state_.lease_until = {};
  }
}

// Within a ballot, the decree of a slot never changes.
void ReadPublisher::UpdateUnapplied(Slot last) {
  auto& slots = state_.unapplied;
  if (std::exchange(ballot_, replica_.promised()) != replica_.promised()) slots.clear();
  const Slot before = std::exchange(applied_, kv_.facts().applied);
  DECREE_CHECK(before <= applied_ && applied_ <= last);
  const auto done = std::min<std::uint64_t>(applied_.value - before.value, slots.size());
  slots.erase(slots.begin(), slots.begin() + static_cast<std::ptrdiff_t>(done));
  for (Slot slot{applied_.value + slots.size() + 1}; slot <= last; slot = slot.Next()) {
    slots.push_back(std::make_shared<const WriteSet>(replica_.ReceivedAt(slot)));
  }
}

void ReadPublisher::UpdateLocks() {
  const txn::LockTable& table = kv_.transactions().locks();
  std::erase_if(locks_, [&](const auto& known) { return table.Find(known.first) == nullptr; });
  state_.locked.clear();
  state_.lock_delays_expiry = false;
  for (const auto& [id, intent] : table.intents()) {
    Locks& locks = locks_[id];
    if (locks.prepared != intent.position.slot) {
      locks = {intent.position.slot, FirstExpiryOf(intent), std::make_shared<WriteSet>(intent)};
    }
    DECREE_CHECK(locks.keys != nullptr);
    state_.locked.push_back(locks.keys);
    if (locks.first_expiry <= state_.time.now) state_.lock_delays_expiry = true;
  }
}

void ReadPublisher::Withdraw() {
  state_.read_index_source = {};
  state_.lease_until = {};
  if (LocalShard* local = shard()) local->Withdraw(*state_.rows);
}

bool ReadPublisher::HasReaders() const {
  return shard() != nullptr && shard()->HasReaders(*state_.rows);
}

std::uint64_t ReadPublisher::local_reads() const {
  return staying_reads_ + (shard() != nullptr ? shard()->reads(ReadPath::kStale) : 0);
}

// A leader keeps count too, so that it asks for a lease as soon as it follows.
bool ReadPublisher::UpdateDemand(std::uint64_t writes, bool damaged) {
  const LocalShard* local = shard();
  if (local == nullptr) return false;
  const Totals now{local->reads(ReadPath::kLeader) + local->reads(ReadPath::kFollower) +
                       local->reads(ReadPath::kWorker),
                   writes};
  const Totals before = std::exchange(counted_, now).value_or(now);
  const std::uint64_t reads = now.reads - before.reads;
  const bool replicated = replica_.config().voters.size() > 1;
  const bool wanted =
      demand_.Update(context_.Now(), reads, writes - before.writes) && replicated && !damaged &&
      context_.env().follower_reads() && !state_.rows->DiskFull() &&
      context_.disk_health().AllowsLease(context_.config().consensus, context_.Now());
  const bool by_index = replica_.config().QuorumSize() == 2 && context_.env().uses_read_index();
  if (wanted || by_index) staying_reads_ += reads;
  if (std::exchange(wants_lease_, wanted) == wanted) return false;
  replica_.WantReadLease(context_.Now(), wanted);
  return true;
}

}  // namespace decree::node
