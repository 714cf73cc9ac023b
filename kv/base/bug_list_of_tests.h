// The planted bugs that neither seeds nor a model reach. scripts/mutants.sh names a test for each.
// The columns are those of bug_list.h.
#pragma once

// clang-format off
#define DECREE_BUG_LIST_OF_TESTS(BUG)                                                             \
  BUG(OPENED_ROWS_NOT_COMPARED, "test", "kv/engine/rocksdb/integrity/rocks_opening.cc",           \
      "rows open as the earlier state that a damaged manifest shows (P9)")                        \
  BUG(LOST_LOG_END_ACCEPTED, "test", "kv/wal/log_recovery.cc",                                    \
      "a log opens although it has lost its synced end (P9)")                                     \
  BUG(LOST_FACTS_ACCEPTED, "test", "kv/engine/rocksdb/disk/file_disk_facts.cc",                   \
      "the metadata of a disk opens as an earlier state (P9)")                                    \
  BUG(LOG_READ_BEFORE_FLUSH, "test", "server/node/worker/replica_table.cc",                       \
      "a replica reopens without the records that its former life has queued (P7)")               \
  BUG(DROPPED_CHANGES_IGNORED, "test", "kv/state/recent_changes.cc",                              \
      "a shard confirms a read that is older than its list of changes (C3)")                      \
  BUG(REUSED_SEQUENCE_ANSWERED, "test", "kv/state/sessions.cc",                                   \
      "another request under the same sequence number gets the first result")                     \
  BUG(MAINTENANCE_KEEPS_VOTE, "test", "rebalance/move/move_members.cc",                           \
      "a node under maintenance stays the only voter of a shard that has a learner")              \
  BUG(SWEEP_LEAVES_EXPIRY_ROW, "test", "kv/state/kv_apply.cc",                                    \
      "the sweep leaves a key's expiry row (X12)")                                                \
  BUG(SHALLOWER_REPLICA_SERVES, "test", "server/node/context/replica_context.cc",                 \
      "a replica that lacks a Split serves a request for one half (X3)")                          \
  BUG(TWIN_IDS_REUSED, "test", "rebalance/placement/placement_splits.cc",                         \
      "a second attempt to split uses the replica ids of the first (X4)")                         \
  BUG(TWIN_GETS_LATER_SNAPSHOT, "test", "server/node/transfer/transfer_server.cc",                \
      "a twin installs its parent's snapshot from after the Split (X8)")                          \
  BUG(REBUILT_WITHOUT_LOG, "test", "server/node/control/recovery/last_resort_copy.cc",            \
      "a shard that is rebuilt from an older replica lacks its unflushed writes (X10)")           \
  BUG(SURVIVOR_KEEPS_RANGE, "test", "consensus/alone.cc",                                         \
      "a recovered replica that missed a Split keeps the whole range (X10)")                      \
  BUG(BACKUP_READS_FOREIGN_ROWS, "test", "client/backup/directory/backup_files.cc",               \
      "a backup returns keys of the other half (X20)")                                            \
  BUG(LOCATION_CLOCK_TRUSTED, "test", "client/backup/location/repository.cc",                     \
      "a backup is written or pruned although the clocks differ")                                 \
  BUG(BACKUP_BURIES_OTHER_CLUSTER, "test", "client/backup/location/ownership.cc",                 \
      "a cluster backs up onto another's backups without --take-over")                            \
  BUG(BACKUP_BUILDS_ON_OLD_INDEX, "test", "client/backup/location/upload.cc",                     \
      "a backup builds on an index that is not the newest")                                       \
  BUG(BACKUP_BUILDS_ON_LATE_INDEX, "test", "client/backup/location/upload.cc",                    \
      "a backup builds on an index that was stored after its deadline")                           \
  BUG(BACKUP_REUSES_MISSING_PACK, "test", "client/backup/location/upload.cc",                     \
      "a backup builds on an index whose packs are missing")                                      \
  BUG(BACKUP_COMMITS_LATE, "test", "client/backup/location/commit.cc",                            \
      "a backup commits after more than 12 hours")                                                \
  BUG(BACKUP_TRUSTS_STORE, "test", "client/backup/location/commit.cc",                            \
      "a backup commits although the store has lost one of its packs")                            \
  BUG(BACKUPS_SORT_BY_CLOCK, "test", "client/backup/location/upload.cc",                          \
      "a backup from a clock that was ahead stays the newest")                                    \
  BUG(MISSING_LOCATION_IS_EMPTY, "test", "client/backup/location/ownership.cc",                   \
      "a successor claims a location that was never created (B3)")                                \
  BUG(CLAIM_IGNORES_HEARTBEAT, "test", "client/backup/location/ownership.cc",                     \
      "a successor displaces a running owner (B2)")                                               \
  BUG(CLAIM_COUNTS_OUTAGE, "test", "client/backup/location/ownership.cc",                         \
      "an outage of the location counts as its owner's silence (B2)")                             \
  BUG(CLAIM_IGNORES_RIVAL, "test", "client/backup/location/ownership.cc",                         \
      "two clusters confirm one generation (B2)")                                                 \
  BUG(FORMER_OWNER_COMMITS, "test", "client/backup/location/owner.cc",                            \
      "a backup succeeds after another cluster has claimed the location (B2)")                    \
  BUG(BACKUPS_SORT_BY_TIME_ALONE, "test", "client/backup/location/repository.cc",                 \
      "a former owner's late commit is the newest backup (B2)")                                   \
  BUG(RETENTION_GOES_BY_CLUSTER, "test", "client/backup/location/prune.cc",                       \
      "each generation of a store keeps a backup of each day (B1)")                               \
  BUG(TAKE_OVER_IGNORES_PRUNE, "test", "client/backup/location/take_over.cc",                     \
      "a take-over names packs that a prune is deleting (B1)")                                    \
  BUG(PACKS_NOT_REREAD, "test", "client/backup/location/reread.cc",                               \
      "later backups reuse a damaged pack (B5)")                                                  \
  BUG(DAMAGE_NOT_RECORDED, "test", "client/backup/location/reread.cc",                            \
      "a backup with a damaged pack is listed as intact (B5)")                                    \
  BUG(BACKUP_FORGETS_FAILED_ATTEMPT, "test", "client/backup/location/upload.cc",                  \
      "each attempt at a backup uploads everything again (B6)")                                   \
  BUG(BACKUP_KEEPS_DISCARDED_PACK, "test", "client/backup/location/unfinished.cc",                \
      "a backup commits although a prune has deleted its notes (B6)")                             \
  BUG(PRUNE_IGNORES_RESERVATION, "test", "client/backup/location/unfinished.cc",                  \
      "a prune discards packs of a backup that is committing (B6)")                               \
  BUG(PRUNE_KEEPS_FIRST_PACK_ONLY, "test", "client/backup/location/prune.cc",                     \
      "a prune deletes all packs of a file but the first")                                        \
  BUG(PRUNE_TAKES_BASE, "test", "client/backup/location/prune.cc",                                \
      "an index goes before its successor has been stored for a day")                             \
  BUG(PRUNE_TRUSTS_DAMAGED_SUCCESSOR, "test", "client/backup/location/prune.cc",                  \
      "an index goes although no newer one is intact")                                            \
  BUG(PRUNE_TRUSTS_LATE_SUCCESSOR, "test", "client/backup/location/prune.cc",                     \
      "an index goes for a successor that was stored after its deadline")                         \
  BUG(PRUNE_TAKES_YOUNG_PACK, "test", "client/backup/location/prune.cc",                          \
      "a pack of a running backup goes")                                                          \
  BUG(PRUNE_SKIPS_UNREADABLE_INDEX, "test", "client/backup/location/prune.cc",                    \
      "packs go although an index could not be read")                                             \
  BUG(PRUNE_TRUSTS_SLOW_LISTING, "test", "client/backup/location/prune.cc",                       \
      "packs go after a listing that took half a day")                                            \
  BUG(PRUNE_TAKES_PACKS_FIRST, "test", "client/backup/location/prune.cc",                         \
      "packs go before the indexes that name them")                                               \
  BUG(PRUNE_FOLLOWS_CLOCK_JUMP, "test", "client/backup/location/prune.cc",                        \
      "a clock that jumps ahead expires all backups at once")                                     \
  BUG(FINALIZE_TURNS_SPLIT_ON, "test", "rebalance/placement/placement_format.cc",                 \
      "raising the format level turns splitting on (X21)")                                        \
  BUG(SICK_PEER_GETS_LEASES, "test", "server/node/group/lease_gate.cc",                           \
      "a leader grants read leases to a peer that is late or far")                                \
  BUG(REPAIR_TAKES_OLD_SNAPSHOT, "test", "server/node/repair/repair_controller.cc",               \
      "damaged rows are replaced by a copy from which the log does not lead on")                  \
  BUG(REPAIR_IGNORES_QUORUM, "test", "server/node/repair/repair_controller.cc",                   \
      "a damaged replica closes for its transfer although the shard needs its vote")              \
  BUG(OUTRUN_COPY_INSTALLED, "test", "server/node/repair/repair_controller.cc",                   \
      "a copy is installed although the log has been trimmed past it meanwhile")                  \
  BUG(REPAIR_NEEDS_CURRENT_SOURCE, "test", "server/node/group/log_replay.cc",                     \
      "a repair waits for a source that only the damaged replica could bring up to date")         \
  BUG(VOTES_BEFORE_TRANSFER_KEPT, "test", "server/node/group/log_replay.cc",                      \
      "after a crash, votes from before a transfer pass for chosen values (P5)")                  \
  BUG(DAMAGED_REPLICA_TRIMS_LOG, "test", "server/node/group/log_truncator.cc",                    \
      "a damaged replica drops the log that its repair needs")                                    \
  BUG(BACKUP_HIDES_DAMAGE, "test", "kv/engine/rocksdb/read/rocks_snapshot.cc",                    \
      "a node sends a damaged file to a backup and does not report it")                           \
  BUG(CUT_LINK_NOT_BYPASSED, "test", "server/node/context/host_env.h",                            \
      "a node keeps sending requests over a link that it knows to be cut")                        \
  BUG(HOT_TAG_IGNORED, "test", "rebalance/planner/split_planner.cc",                              \
      "a shard splits for the load of one tag (X25)")                                             \
  BUG(RAISE_KEEPS_OLD_PEERS, "test", "server/node/upgrade/startup_raise.cc",                      \
      "a node that raises its data still admits the previous release (U1)")                       \
  BUG(PLACEMENT_NOT_RAISED, "test", "server/node/upgrade/format_upgrader.cc",                     \
      "the placement group stays at a level that no node runs (U4)")                              \
  BUG(IDLE_SWEEP_NOT_ENDED, "test", "server/node/write/write_pipeline.cc",                        \
      "an idle shard keeps the counts of before its split (U5)")                                  \
  BUG(FINALIZE_DOES_NOT_WAIT, "test", "server/node/upgrade/format_upgrader.cc",                   \
      "an upgrade is finalized as soon as the last node has the release")                         \
  BUG(CACHE_SURVIVES_SPLIT, "test", "server/node/read/direct_reader.cc",                          \
      "a cached row is served although a split gave its key to the other half")                   \
  BUG(FOREIGN_KEY_EXPIRES, "test", "kv/state/kv_apply.cc",                                        \
      "a foreign key expires where compaction has left it (X26)")                                 \
  BUG(FOREIGN_EVENT_KEPT, "test", "kv/state/history.cc",                                          \
      "a foreign event is kept for a watched prefix, with or without its value (X26)")            \
  BUG(FILTER_IGNORES_OLD_VIEWS, "test", "server/node/split/split_compactor.cc",                   \
      "foreign rows are dropped under a cut or digest from before the Split (X28)")               \
  BUG(CUT_MISSES_SPLIT, "test", "kv/state/state_machine.cc",                                      \
      "a backup's cut has the range of a later Split (X28)")                                      \
  BUG(RECOUNT_USES_LATER_COUNTERS, "test", "server/node/split/recounter.cc",                      \
      "a count is compared with the counters of a later slot (X29)")                              \
  BUG(RECOUNT_IGNORES_DEPTH, "test", "kv/state/kv_apply.cc",                                      \
      "a count from before a further split is applied (X29)")                                     \
  BUG(RECOUNT_APPLIED_TWICE, "test", "kv/state/kv_apply.cc",                                      \
      "a repeated count is subtracted again (X29)")                                               \
  BUG(UPGRADE_FORGETS_SWEEP, "test", "kv/state/kv_apply.cc",                                      \
      "format level 4 takes an unfinished sweep for a finished one (X31)")                        \
  BUG(LATE_SWEEP_APPLIED, "test", "kv/state/kv_apply.cc",                                         \
      "a sweep command is applied at format level 4 (X31)")                                       \
  BUG(SPLIT_WAITS_FORGOTTEN, "test", "rebalance/planner/split_planner.cc",                        \
      "a new placement leader waits for a split from the start")                                  \
  BUG(MONITOR_HISTORY_FORGOTTEN, "test", "rebalance/monitor/cluster_monitor.cc",                  \
      "a new placement leader forgets speeds and probations")                                     \
  BUG(ALL_SHARDS_IGNORED, "test", "rebalance/planner/goals/all_shards_goal.cc",                   \
      "a node with all_shards gets no missing replicas")                                          \
  BUG(NEW_LEADER_IGNORES_HORIZON, "test", "kv/state/history.cc",                                  \
      "a new leader stamps events before a time that the former one has closed")                  \
  BUG(HISTORY_SURVIVES_A_RESTORE, "test", "kv/state/kv_apply.cc",                                 \
      "a watch from before a restore or unsafe recovery continues without a reset")               \
  BUG(HOLDER_COUNTS_FROM_ANSWER, "test", "client/src/lock_holder.cc",                             \
      "a lock's holder counts a renewal from its response")                                       \
  BUG(POLL_SURVIVES_SPLIT, "test", "server/node/worker/kv_shard.cc",                              \
      "a poll that waits while its shard splits is answered by one half (X17)")                   \
  BUG(RANGE_KEY_EXPIRES, "test", "kv/txn/lock_table.cc",                                          \
      "a key expires within a locked range (T15)")                                                \
  BUG(SNAPSHOT_IGNORES_VERSION, "test", "kv/state/shard_stamp.cc",                                \
      "a read snapshot does not confirm that a shard's version is unchanged")                     \
  BUG(SNAPSHOT_CHECKS_LOCKS_AT_PIN, "test", "kv/state/shard_stamp.cc",                            \
      "a read snapshot looks for prepared writes only when it pins")                              \
  BUG(SNAPSHOT_CONFIRMS_AT_PIN, "test", "server/node/read_snapshot/read_snapshot_attempt.cc",     \
      "a read snapshot confirms a shard before all are pinned")                                   \
  BUG(TAG_SNAPSHOT_IGNORES_LOCKS, "test", "server/node/read_snapshot/view_pinner.cc",             \
      "the read snapshot of a tag does not wait for a prepared write")                            \
  BUG(SNAPSHOT_LOSES_SPLIT_ROWS, "test", "server/node/read_snapshot/view_pinner.cc",              \
      "a split's compaction removes rows that a read snapshot needs (X28)")                       \
  BUG(MOUNT_POINT_ADOPTED, "test", "server/node/control/startup/missing_disk_check.cc",           \
      "an empty directory becomes a disk while the only copy of a shard is missing")              \
  BUG(FENCED_RESTORE_WRITES, "test", "kv/state/kv_apply.cc",                                      \
      "a shard applies the writes of a restore that was replaced or has ended")                   \
  BUG(LATE_RESTORE_BEGINS, "test", "rebalance/placement/placement_store.cc",                      \
      "a restorer that was paused after its checks begins in a store that serves")                \
  BUG(STOP_SAVES_NOTHING, "test", "client/backup/schedule/last_backup.cc",                        \
      "the last node stops without a backup of its unsaved writes")                               \
  BUG(SHUTDOWN_ACCEPTS_WRITES, "test", "server/node/worker/request_dispatcher.cc",                \
      "the shards that keep a quorum accept writes after the last backup (B6)")                   \
  BUG(SHUTDOWN_ACKNOWLEDGES_LATE, "test", "server/node/worker/request_dispatcher.cc",             \
      "a write that was under way is acknowledged after the last backup has begun (B6)")          \
  BUG(SHUTDOWN_ENDS_WITHOUT_QUORUM, "test", "server/node/admin/stop_check.cc",                    \
      "the store takes writes again while it cannot make a backup (B6)")                          \
  BUG(OLD_BACKUP_SAVES_SHUTDOWN, "test", "rebalance/placement/placement_store.cc",                \
      "the backup of an earlier shutdown counts for a later one (B6)")                            \
  BUG(FULL_LOCATION_NOT_PRUNED, "test", "client/backup/schedule/timetable.cc",                    \
      "only a successful backup is followed by a prune (B6)")                                     \
  BUG(NEW_LEADER_RAISES_BACKUP_ALARM, "test", "server/node/control/state/backup_monitor.cc",      \
      "a new placement leader calls the backups stale before it has listed them")                 \
  BUG(BACKUP_FLAG_DROPPED, "test", "server/node/placement/report_changes.cc",                     \
      "the placement leader does not learn that other nodes schedule backups")                    \
  BUG(SALVAGE_WITHOUT_CONSENT, "test", "server/node/control/recovery/salvage.cc",                 \
      "a dry run gives up the damaged shards of a single node")                                   \
  BUG(OLD_SLOT_PURGES_NOTHING, "test", "kv/state/kv_apply.h",                                     \
      "a slot without a header removes no expired keys")                                          \
  BUG(OLD_SLOT_BEGINS_HASH, "test", "kv/upgrade/shard_rules.h",                                   \
      "a slot of level 1 or 2 begins the apply hash")                                             \
  BUG(OLD_SLOT_OPENS_NO_SESSION, "test", "kv/upgrade/shard_rules.h",                              \
      "a slot of level 5 opens no implicit session")                                              \
  BUG(OLD_SLOT_SPILLS_SESSIONS, "test", "kv/upgrade/shard_rules.h",                               \
      "a slot of level 5 spills the sessions that it evicts")                                     \
  BUG(OLD_CLAIM_RENEWED, "test", "kv/upgrade/shard_rules.h",                                      \
      "a repeat renews its claim below level 3")                                                  \
  BUG(OLD_EVENT_HAS_EXPIRY, "test", "kv/upgrade/shard_rules.h",                                   \
      "an event records its expiry below level 3")                                                \
  BUG(OLD_SHARD_HIDES_FOREIGN_ROWS, "test", "kv/upgrade/shard_rules.h",                           \
      "a shard of level 3 neither sweeps nor expires its foreign keys")                           \
  BUG(OLD_SKIP_ENDS_HISTORY, "test", "kv/upgrade/shard_rules.h",                                  \
      "a restore ends the history below level 4")                                                 \
  BUG(OLD_QUOTAS_SCALED, "test", "kv/upgrade/shard_rules.h",                                      \
      "quotas grow with the hash range below level 4")                                            \
  BUG(OLD_JOIN_REFUSED, "test", "kv/upgrade/placement_rules.h",                                   \
      "a join of release 0.1.0 is refused when it is replayed")                                   \
  BUG(RAISE_KEEPS_FULL_VERIFY, "test", "kv/upgrade/placement_rules.h",                            \
      "a cluster that is raised from level 1 or 2 still verifies moves in full")                  \
  BUG(OLD_DRAIN_ENDS_MAINTENANCE, "test", "kv/upgrade/placement_rules.h",                         \
      "a drain ends a maintenance below level 5")                                                 \
  BUG(OLD_DRAIN_ALLOWS_MAINTENANCE, "test", "kv/upgrade/placement_rules.h",                       \
      "a maintenance begins during a drain below level 5")                                        \
  BUG(OLD_HIGH_MARK_NOT_STORED, "test", "kv/upgrade/placement_rules.h",                           \
      "a change of follower_reads at level 5 does not store the high mark")                       \
  BUG(OLD_PLACEMENT_GROWS, "test", "rebalance/placement/placement.cc",                            \
      "the placement group wants five replicas below level 5")                                    \
  BUG(OLD_HIGH_MARK_RESET, "test", "rebalance/placement/placement.cc",                            \
      "a high mark of 0 is accepted at level 5")                                                  \
  BUG(OLD_REPAIR_IN_PLACE, "test", "rebalance/placement/placement_moves.cc",                      \
      "a repair stays on its disk at level 1")                                                    \
  BUG(OLD_SPLIT_STARTS, "test", "rebalance/placement/placement_splits.cc",                        \
      "a split starts below level 3")                                                             \
  BUG(OLD_TABLE_ADMITS_DURING_PURGE, "test", "kv/state/idempotency.cc",                           \
      "a full table admits keys during its purge below level 4")                                  \
  BUG(CACHE_LEASE_IGNORES_DRIFT, "test", "server/node/cache/cache_service.cc",                    \
      "a client's lease allows for no clock drift (C3)")                                          \
  BUG(ACKNOWLEDGED_BEFORE_DROPPED, "test", "kv/routing/cache/cache_client.cc",                    \
      "a revocation is acknowledged while other threads still find its entry (C6)")               \
  BUG(LEASE_GRANTED_WITHOUT_A_ROUND, "test", "consensus/lease.cc",                                \
      "a lease is granted without a quorum's promise after its request (C3)")                     \
  BUG(TRANSFER_IGNORES_CACHES, "test",                                                            \
      "consensus/transfer.cc server/node/cache/cache_service.cc",                                 \
      "leadership is transferred while a client holds a lease (C7)")                              \
  BUG(SEAL_IGNORES_CACHES, "test", "consensus/proposer.cc server/node/cache/cache_service.cc",    \
      "a Seal or Split is proposed while a client holds a lease (C7)")                            \
  BUG(SOLE_VOTER_FORGETS_CACHES, "test", "server/node/group/stored_replica.cc",                   \
      "a sole voter that restarts does not outwait the leases that it granted (C7)")              \
  BUG(SHORTER_LEASE_FORGETS_LONGER, "test", "server/node/group/stored_replica.cc",                \
      "a restart with a shorter lease does not outwait the longer ones before it (C7)")           \
  BUG(TIME_JUMP_IGNORES_CACHES, "test", "server/node/context/cache_holders.cc",                    \
      "a jump of the time changes a key that a client still serves (C8)")                         \
  BUG(READ_INDEX_BEFORE_BARRIER, "test", "consensus/read_index.cc",                               \
      "a new leader names a read index before its own barrier is chosen")                         \
  BUG(READ_INDEX_SURVIVES_RESTART, "test", "consensus/read_index.cc",                             \
      "a follower takes the read index that it asked for before its restart")                     \
  BUG(READ_INDEX_WITHOUT_A_QUORUM, "test", "consensus/read_index.cc",                             \
      "a follower and the leader confirm a read, although they are two of five")                  \
  BUG(ANSWERED_BEFORE_PUBLISHED, "test", "server/node/worker/kv_shard.cc",                        \
      "a write is answered before other threads can read it")                                     \
  BUG(TTL_IF_NEW_RENEWED, "test", "kv/txn/batch.cc",                                              \
      "an add with ttl_if_new renews the TTL of a counter that exists")                           \
  BUG(EPHEMERAL_NODE_AWAITED, "test", "rebalance/placement/pending_repairs.cc",                   \
      "the replicas of a dead ephemeral node are replaced only after the repair delay")           \
  BUG(MINORITY_IGNORED, "test", "rebalance/move/move_members.cc",                                 \
      "ephemeral and all_shards nodes get a majority of a shard's voters")                        \
  BUG(NEW_NODE_READY_AT_ONCE, "test", "server/node/control/reporting/new_node_readiness.cc",      \
      "a new node is ready while the cluster could not lose another one")                         \
  BUG(PLACEMENT_STAYS_AT_THREE, "test", "rebalance/placement/placement.cc",                       \
      "the placement group has three replicas although the shards have five")                     \
  BUG(RESTART_ENDS_DISK_DRAIN, "test", "rebalance/placement/placement_nodes.cc",                  \
      "a node that registers again forgets the drain of its disk")                                \
  BUG(USED_DISK_REMOVED, "test", "rebalance/placement/placement_nodes.cc",                        \
      "a disk that still holds replicas is removed")
// clang-format on
