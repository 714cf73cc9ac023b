#include "server/node/read_snapshot/view_pinner.h"

#include "kv/api/applied_file.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/state/kv_rows.h"

namespace decree::node {

std::shared_ptr<const PinnedView> ViewPinner::Pin() const {
  DECREE_CHECK(!context_.closed());
  auto pinned = std::make_shared<PinnedView>();
  ++*views_;
  pinned->replica = {nullptr, [views = views_](const void*) { --*views; }};
  if (!DECREE_BUG(SNAPSHOT_LOSES_SPLIT_ROWS)) pinned->unfiltered = compactor_.PinRows();
  pinned->rows = &rows_;
  pinned->rows_version = rows_.version();
  pinned->view = rows_.NewHeldView();
  pinned->disk_health = &context_.disk_health();
  pinned->node = context_.env().node();
  pinned->shard = context_.key().shard;
  pinned->range = kv_.facts().split.range;
  pinned->has_foreign_rows = kv_.HasForeignRows();
  pinned->time = kv_.facts().time();
  pinned->last_version = kv_.facts().last_version;
  pinned->first_expiry = kv_.FirstExpiry();
  return pinned;
}

std::shared_ptr<store::RowCut> ViewPinner::TakeCut() const {
  return rows_.TakeCut({store::DataKey(""),
                        {std::string(store::kFactsKey), std::string(store::kClockOffsetKey)},
                        context_.env().cut_memory(),
                        compactor_.PinRows(),
                        Encode(AppliedState{kv_.facts().applied, kv_.facts().keys})});
}

bool ViewPinner::IsFenced() const {
  return kv_.transactions().participant.IsFenced(host_.clock().Time());
}

void ViewPinner::WhenReadable(std::string prefix, Then then, RpcReply&& reply) {
  ReplicaRead read{std::move(prefix), std::move(then)};
  if (DECREE_BUG(TAG_SNAPSHOT_IGNORES_LOCKS)) read.prefix.reset();
  reads_.Read(std::move(read), std::move(reply));
}

void ViewPinner::WhenTimeIsCurrent(Then then, RpcReply&& reply) {
  if (replica_.role() != consensus::Role::kLeader) return reply(host_.Redirect());
  reads_.Read(ReplicaRead{std::nullopt, std::move(then)}, std::move(reply));
}

// Replicated time cannot advance once the shard is frozen, so it has to be current before.
void ViewPinner::Drain(Then then, RpcReply&& reply) {
  if (replica_.role() == consensus::Role::kLeader) writes_.SetHold(WriteHold::kPrepares);
  auto wait = [this, then = std::move(then)](RpcReply&& to) {
    if (writes_.hold() == WriteHold::kNone) return to(context_.Busy("the pause has ended"));
    Await([this] { return !store::HasPreparedWrites(kv_) && !writes_.PreparesAWrite(); }, then,
          std::move(to));
  };
  WhenTimeIsCurrent(std::move(wait), std::move(reply));
}

void ViewPinner::Freeze(Then then, RpcReply&& reply) {
  if (replica_.role() != consensus::Role::kLeader) return reply(host_.Redirect());
  if (writes_.hold() == WriteHold::kNone) return reply(context_.Busy("the pause has ended"));
  writes_.SetHold(WriteHold::kAll);
  Await([this] { return replica_.inflight() == 0 && kv_.facts().applied == replica_.chosen(); },
        std::move(then), std::move(reply));
}

void ViewPinner::WhenApplied(Slot slot, Then then, RpcReply&& reply) {
  if (const std::optional<Error>& damage = host_.damage().damage())
    return reply({Errc::kCorruption, "the replica is damaged: " + damage->detail()});
  Await([this, slot] { return kv_.facts().applied >= slot; }, std::move(then), std::move(reply));
}

void ViewPinner::Resume() {
  if (writes_.hold() == WriteHold::kNone) return;
  writes_.SetHold(WriteHold::kNone);
  Refuse(context_.Busy("the pause has ended"));
}

void ViewPinner::Await(std::function<bool()> ready, Then then, RpcReply&& reply) {
  DECREE_CHECK(!context_.closed());
  Refuse(context_.Busy("another snapshot is being taken"));
  ready_ = std::move(ready);
  then_ = std::move(then);
  reply_ = std::move(reply);
  RunIfReady();
}

void ViewPinner::RunIfReady() {
  if (!ready_ || !ready_()) return;
  ready_ = nullptr;
  std::exchange(then_, nullptr)(std::exchange(reply_, nullptr));
}

void ViewPinner::Refuse(const RpcResponse& answer) {
  if (!std::exchange(ready_, nullptr)) return;
  then_ = nullptr;
  std::exchange(reply_, nullptr)(answer);
}

}  // namespace decree::node
