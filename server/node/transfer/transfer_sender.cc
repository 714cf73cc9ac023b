#include "server/node/transfer/transfer_sender.h"

#include <string>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// A placeholder for files that another member serves.
class NoFiles : public store::SnapshotSource {
 public:
  const std::vector<store::SnapshotFile>& files() const override { return files_; }
  Result<std::string> Read(const std::string& file, std::uint64_t /*offset*/,
                           std::size_t /*size*/) const override {
    return Error(Errc::kNotFound, "no snapshot file " + file);
  }

 private:
  const std::vector<store::SnapshotFile> files_;
};

// Time for this replica to step down, and for the others to elect a leader.
constexpr int kIsolatedElections = 6;
constexpr std::uint64_t kCaughtUpSlots = 16;  // more than a leader has in flight

Error TransferSourceClosing() { return Error(Errc::kUnavailable, "the replica is closing"); }

}  // namespace

// The log is pinned first: the checkpoint will hold at least what is applied now.
void TransferSender::Open(ReplicaId reader, Done done, const std::shared_ptr<store::RowCut>& cut) {
  if (context_.closed()) return done(TransferSourceClosing());
  const bool voter = replica_.config().IsVoter(reader);
  const std::uint64_t pin = reader ? pins_.Begin(reader, context_.facts().applied, voter) : 0;
  const std::uint64_t id = ++last_opening_;
  opening_[id] = std::move(done);
  auto frozen = context_.OnWorker([this, id, reader, pin](Result<Files> files) {
    OnCheckpoint(id, reader, pin, std::move(files));
  });
  cut ? cut->TakeCheckpoint(engine_, std::move(frozen)) : engine_.Checkpoint(std::move(frozen));
}

void TransferSender::OnCheckpoint(std::uint64_t id, ReplicaId reader, std::uint64_t pin,
                                  Result<Files> files) {
  const auto opening = opening_.extract(id);
  DECREE_CHECK(!opening.empty());  // only Close answers early, and then this does not run
  if (files) {
    pins_.Frozen(pin, *files);
  } else {
    pins_.End(pin);
    const bool unready = replica_.role() == consensus::Role::kLeader && !replica_.ReadyLeader();
    if (unready && replica_.config().IsVoter(reader)) {
      isolated_until_ =
          context_.Now() + kIsolatedElections * context_.config().consensus.election_max;
    }
  }
  opening.mapped()(std::move(files));
}

std::optional<FitSource> TransferSender::FindSource(ReplicaId reader, ReplicaId avoid) const {
  if (context_.closed() || !replica_.ReadyLeader()) return std::nullopt;
  const consensus::Config& config = replica_.config();
  const consensus::Member* lagging = config.Find(reader);
  if (lagging == nullptr || lagging->node == context_.env().node()) return std::nullopt;
  const Instant oldest = context_.Now() - context_.config().consensus.election_min;
  std::optional<FitSource> best;
  for (const consensus::Member& member : config.voters) {
    if (member.id == context_.key().replica || member.id == reader || member.id == avoid) continue;
    const std::optional<Slot> durable = replica_.DurableChosenOf(member.id);
    const std::optional<Instant> heard = replica_.HeardAt(member.id);
    if (!durable || !heard || *heard < oldest || *durable < replica_.trimmed()) continue;
    if (durable->value + context_.config().catch_up_gap < context_.facts().applied.value) continue;
    const bool nearer = member.node == lagging->node;
    if (!best || nearer || *durable > best->slot) best = FitSource{member, *durable};
    if (nearer) break;
  }
  return best;
}

TransferSender::Files TransferSender::PinLog(ReplicaId reader, Slot slot) {
  Files pin = std::make_shared<NoFiles>();
  pins_.Frozen(pins_.Begin(reader, slot, replica_.config().IsVoter(reader)), pin);
  return pin;
}

// A leader goes by the reader's reports instead, which remain true if the reader crashes.
void TransferSender::OnLearn(ReplicaId reader, Slot from) {
  if (replica_.role() != consensus::Role::kLeader) pins_.Advance(reader, from.Prev());
}

// A learner keeps its pin after it has caught up, because it may fall behind again before its Seal.
std::optional<Slot> TransferSender::LowestPin(Slot first, Slot flushed) {
  const consensus::Config& config = replica_.config();
  for (const auto* members : {&config.voters, &config.learners}) {
    for (const consensus::Member& member : *members) {
      if (const auto durable = replica_.DurableChosenOf(member.id))
        pins_.Advance(member.id, *durable);
    }
  }
  return pins_.Lowest(context_.Now(), [&](const SnapshotPins::Pin& pin) {
    if (pin.slot.Next() < first) return true;
    if (pin.copying() || config.IsLearner(pin.reader)) return false;
    if (!config.IsVoter(pin.reader)) return true;
    // A learner that became a voter without asking here has caught up from another member.
    if (!pin.installed) return !pin.for_voter;
    // The next flush would drop what a voter lacks, even if all of that is in memory now.
    return pin.slot >= flushed && pin.slot.value + kCaughtUpSlots >= context_.facts().applied.value;
  });
}

void TransferSender::Close() {
  DECREE_CHECK(context_.closed());
  if (!opening_.empty()) SOMETIMES(snapshot_refused_while_closing);
  const auto refused = std::exchange(opening_, {});
  for (const auto& [id, done] : refused) done(TransferSourceClosing());
  pins_.Clear();
}

}  // namespace decree::node
