#include "server/node/group/stored_replica.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "server/node/group/log_replay.h"
#include "server/node/group/shard_options.h"
#include "server/node/group/sole_voter.h"
#include "server/node/group/stored_leases.h"

namespace decree::node {

// Usually 256 KiB: room for the results that overloaded clients acknowledge late, of which each
// would cost the engine two more writes. A worker with few replicas gives each up to 1 MiB, because
// they have all of its requests in flight.
std::uint64_t PendingTableBytes(HostEnv& env) {
  return env.config().flush_bytes /
         std::clamp<std::uint64_t>(env.flush_scheduler().replicas(), 4, 16);
}

Result<RecoveredReplica> RecoverReplica(HostEnv& env, store::Disk& disk, ReplicaKey key,
                                        StoredReplica<store::StateMachine> stored) {
  stored.rows->SetLimit(PendingTableBytes(env));
  if (const auto& cache = env.row_cache()) {
    const auto owner = DECREE_BUG(CACHE_SURVIVES_SNAPSHOT) ? FlatHash()(key) : cache->NewOwner();
    stored.rows->UseCache(cache, owner, env.config().verify_heads);
  }
  const store::MachineFacts& facts = stored.machine->facts();
  consensus::Recovered& log = stored.log;
  log.config = facts.config;
  log.applied = facts.applied;
  log.shard = key.shard;
  log.range = facts.split.range;
  const Slot trimmed = log.trimmed;
  const Slot watermark = log.watermark;
  const Slot disk_trimmed = RowsPassLog(key.replica, log) ? log.applied : trimmed;
  log.watermark = WatermarkWithSoleVotes(key.replica, log);
  Slot last_vote;
  for (const consensus::Vote& vote : log.votes) last_vote = std::max(last_vote, vote.slot);
  consensus::Options options = OptionsOfShard(key.shard, env.config().consensus);
  options.has_granted_alone = HasLeaseMarker(disk) && !DECREE_BUG(SOLE_VOTER_FORGETS_CACHES);
  if (!DECREE_BUG(SHORTER_LEASE_FORGETS_LONGER)) options.earlier_lease = LoadLeaseLength(disk);
  auto replica = std::make_unique<consensus::Replica>(
      key.replica, std::move(log), options, env.executor().RandomWord(), env.executor().Now());
  // P9: corrupt is not absent. Rows that end below what the log let go of, or from which the log
  // does not lead on to what it knows to be chosen, were lost. The replica must not vote until a
  // transfer has replaced them.
  const bool whole = facts.applied >= trimmed && replica->chosen() >= watermark;
  if (!whole && !DECREE_BUG(LOST_ROWS_ACCEPTED)) {
    return Error(Errc::kCorruption,
                 disk.RowsPath(key) + ": replica data is missing or outdated: it ends at slot " +
                     ToString(facts.applied) + ", but the log holds only slots above " +
                     ToString(trimmed) + " and slot " + ToString(std::max(trimmed, watermark)) +
                     " is known to be chosen");
  }
  if (disk_trimmed > trimmed) disk.log().Trim(key, disk_trimmed);
  return RecoveredReplica{.disk = &disk,
                          .key = key,
                          .rows = std::move(stored.rows),
                          .machine = std::move(stored.machine),
                          .replica = std::move(replica),
                          .last_vote = last_vote,
                          .disk_trimmed = disk_trimmed,
                          .transferred = stored.transferred};
}

}  // namespace decree::node
