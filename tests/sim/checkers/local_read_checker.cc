#include "tests/sim/checkers/local_read_checker.h"

#include <algorithm>

#include "kv/api/payload.h"
#include "kv/state/kv_rows.h"

namespace decree::sim {

void LocalReadChecker::OnReadLease(ReplicaKey key, const consensus::Replica& replica,
                                   Nanos read_until) {
  Shard& shard = shards_[key.shard];
  const auto fail = [&](ReplicaId id, const char* what) {
    world_.Fail("replica " + ToString(ReplicaKey{key.shard, id}) + " breaks INV-23: " + what);
  };
  if (replica.role() == consensus::Role::kLeader) {
    shard.leads = std::max(shard.leads, replica.promised());
  }
  shard.chosen = std::max(shard.chosen, replica.chosen());
  shard.holders[key.replica] = {replica.promised(), read_until, replica.received()};
  for (const auto& [id, holder] : shard.holders) {
    if (holder.until <= world_.now()) continue;
    if (holder.received < shard.chosen) fail(id, "it holds a read lease and lacks a chosen slot");
    if (holder.ballot < shard.leads) fail(id, "it holds a read lease, and a later ballot leads");
  }
}

void LocalReadChecker::Announce(const std::vector<std::string>& keys) const {
  if (keys.empty()) return;
  for (const auto& [name, listener] : listeners) listener(keys);
}

void LocalReadChecker::OnChosen(ShardId id, const consensus::ChosenDecree& chosen) {
  Shard& shard = shards_[id];
  if (id == kPlacementShard || chosen.slot <= shard.applied) return;
  if (chosen.decree.kind != consensus::DecreeKind::kCommandBatch) return;
  const DecodedPayload payload(chosen.decree.payload);
  if (payload.batch() == nullptr) return;
  std::vector<std::string> keys;
  for (const CommandView& command : payload.batch()->commands) {
    VisitKeys(command, [&](const KeyAccess& access) {
      if (access.writes) shard.unapplied.emplace(chosen.slot, keys.emplace_back(access.key));
    });
  }
  Announce(keys);
}

void LocalReadChecker::OnApplied(ShardId id, const node::AppliedRun& run,
                                 std::vector<std::string> written) {
  Shard& shard = shards_[id];
  const auto* machine = dynamic_cast<const store::KvMachine*>(&run.machine);
  if (machine == nullptr || machine->facts().applied <= shard.applied) return;
  shard.applied = machine->facts().applied;
  shard.time_ms = machine->facts().time_ms;
  shard.locks = machine->transactions().locks();
  shard.unapplied.erase(shard.unapplied.begin(), shard.unapplied.upper_bound(shard.applied));
  for (const std::string& key : written) {
    const Result<RowHead> head = store::HeadOf(run.rows.Get(store::DataKey(key)));
    rows_[key] = head ? std::optional(*head) : std::nullopt;
    if (head && head->expires_at_ms != 0) shard.expiries.emplace(head->expires_at_ms, key);
  }
  while (!shard.expiries.empty() && shard.expiries.begin()->first <= shard.time_ms) {
    written.push_back(shard.expiries.extract(shard.expiries.begin()).mapped());
  }
  Announce(written);
}

void LocalReadChecker::CheckRead(const std::string& key, std::uint64_t version,
                                 WallMs lock_time_ms) {
  const Shard& shard = shards_[ranges_.Locate(key)];
  const auto fail = [&](const std::string& what) {
    world_.Fail("a local read of " + key + " breaks " + what);
  };
  for (const auto& [slot, written] : shard.unapplied) {
    if (written == key) return fail("INV-21: slot " + ToString(slot) + " was known to be chosen");
  }
  if (shard.locks.Blocks(key, false, lock_time_ms)) return fail("rule T6: its key is locked");
  const auto known = rows_.find(key);
  const std::optional<RowHead> row = known == rows_.end() ? RowHead() : known->second;
  if (!row) return;
  const auto latest = store::HasExpired(row->expires_at_ms, shard.time_ms) ? 0 : row->version;
  if (version == latest) return;
  fail("INV-21: it found version " + std::to_string(version) + ", not " + std::to_string(latest));
}

void LocalReadChecker::CheckPage(const txn::ScanRange& covered, const std::vector<ScanRow>& rows) {
  for (const ScanRow& row : rows) {
    if (!covered.Contains(row.key)) world_.Fail("a local scan has the wrong range: " + row.key);
    CheckGet(row.key, row.version);
  }
  auto known = rows_.lower_bound(covered.lowest());
  for (; known != rows_.end() && covered.Contains(known->first); ++known) {
    if (std::ranges::count(rows, known->first, &ScanRow::key) != 1) CheckGet(known->first, 0);
  }
}

}  // namespace decree::sim
