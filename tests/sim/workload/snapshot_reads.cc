#include "tests/sim/workload/snapshot_reads.h"

#include "kv/routing/read_snapshots.h"

namespace decree::sim {

void SnapshotReads::Start(TransactionClient& client, std::string prefix,
                          std::vector<std::string> keys, Judge judge) {
  const auto self =
      std::make_shared<SnapshotReads>(client, std::move(prefix), std::move(keys), std::move(judge));
  Random& random = client.random();
  const TakeReadSnapshot take{.prefix = random.Chance(0.5) ? self->prefix_ : "",
                              .ttl_ms = random.Between(500, 4000),
                              .reader = random.Chance(0.5) ? kOwnNode : NodeId()};
  client.Send(TakeSnapshotOperation(take, {}), [self](const OperationResult& taken) {
    if (taken.code != Errc::kOk) return;
    self->snapshot_ = taken.snapshot;
    self->taken_ = self->client_.world().Stamp();
    self->ReadLater(static_cast<int>(self->client_.random().Between(2, 4)));
  });
}

void SnapshotReads::ReadLater(int reads_left) {
  if (reads_left == 0) return End();
  const Nanos pause = client_.world().Between(0, client_.random().Chance(0.3) ? kSeconds : kMillis);
  client_.After(pause, [self = shared_from_this(), reads_left] {
    const Task next = [self, reads_left] { self->ReadLater(reads_left - 1); };
    if (self->client_.random().Chance(0.5)) return self->Scan(next);
    const auto pending = std::make_shared<std::size_t>(self->keys_.size());
    for (const std::string& key : self->keys_) {
      self->Get(key, [pending, next] {
        if (--*pending == 0) next();
      });
    }
  });
}

void SnapshotReads::Scan(const Task& done) {
  Operation scan = ToOperation({.prefix = prefix_, .reverse = client_.random().Chance(0.5)}, {});
  scan.snapshot = snapshot_;
  client_.Send(scan, [self = shared_from_this(), done](const OperationResult& page) {
    if (page.code != Errc::kOk || !page.scan.complete) return done();
    Rows found;
    for (const ScanRow& row : page.scan.rows) found[row.key] = {row.value, row.version};
    for (const std::string& key : self->keys_) self->Saw(key, found[key]);
    done();
  });
}

void SnapshotReads::Get(const std::string& key, const Task& done) {
  if (client_.random().Chance(0.3) && ReadHere(key)) return done();
  client_.Send({.key = key, .snapshot = snapshot_},
               [self = shared_from_this(), key, done](const OperationResult& got) {
                 if (got.code == Errc::kOk || got.code == Errc::kNotFound) self->Saw(key, got.read);
                 done();
               });
}

// As a thread of a program that embeds any node.
bool SnapshotReads::ReadHere(const std::string& key) {
  const std::optional<MachineId> at = client_.cluster().AnyUp();
  if (!at) return false;
  const node::DirectReader reader = client_.cluster().node(*at).core().reader().AsOf(*snapshot_);
  const std::optional<ReadResult> row = reader.Get(key, Consistency::kLinearizable);
  if (row) Saw(key, *row);
  return row.has_value();
}

void SnapshotReads::Saw(const std::string& key, const ReadResult& row) {
  const ReadResult& first = rows_.try_emplace(key, row).first->second;
  if (first.version == row.version && first.value == row.value) return;
  client_.world().Fail("a snapshot has changed: " + key + " had version " +
                       std::to_string(first.version) + ", and then " + std::to_string(row.version));
}

// The others stand for clients that have died.
void SnapshotReads::End() {
  if (rows_.size() == keys_.size()) judge_(rows_, taken_);
  if (client_.random().Chance(0.7)) {
    client_.Send(ReleaseSnapshotOperation(snapshot_), [](const OperationResult&) {});
  }
}

}  // namespace decree::sim
