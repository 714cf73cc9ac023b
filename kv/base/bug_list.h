// The planted bugs (kv/base/bug.h): name, area, the files that hold it, the rule that it breaks.
// This list and bug_list_of_tests.h own these facts; a test keeps them equal to the code.
#pragma once

// clang-format off
#define DECREE_BUG_LIST(BUG)                                                                      \
  BUG(REPLY_BEFORE_FSYNC, "consensus", "consensus/durability.cc",                                 \
      "a reply leaves before what it reveals is durable (P7)")                                    \
  BUG(PROMISE_NOT_PERSISTED, "consensus", "consensus/durability.cc",                              \
      "the record of a promise does not hold it (P1)")                                            \
  BUG(OWN_VOTE_BEFORE_FSYNC, "consensus", "consensus/proposer.cc",                                \
      "a leader counts its own vote before its fsync (P4)")                                       \
  BUG(LEARNERS_COUNTED, "consensus", "consensus/proposer.cc",                                     \
      "a learner counts as if it had voted (P4)")                                                 \
  BUG(ANY_VOTE, "consensus", "consensus/recovery.cc",                                             \
      "a new leader proposes any vote again, not that of the highest ballot (P2)")                \
  BUG(NOOP_OVER_TRIMMED, "consensus", "consensus/recovery.cc",                                    \
      "a new leader fills slots that others have chosen and trimmed with NoOp (P2)")              \
  BUG(PROMISES_MIXED, "consensus", "consensus/recovery.cc",                                       \
      "promise pages of another ballot count for this one (P1)")                                  \
  BUG(NONCONTIGUOUS_ACCEPT, "consensus", "consensus/acceptor.cc",                                 \
      "a vote is cast above a hole (P3)")                                                         \
  BUG(ACCEPT_BELOW_PROMISE, "consensus", "consensus/acceptor.cc",                                 \
      "an Accept below the promise is taken (P3)")                                                \
  BUG(ACCEPT_OVERWRITES_CHOSEN, "consensus", "consensus/acceptor.cc",                             \
      "an Accept overwrites what is chosen here (P6)")                                            \
  BUG(OLD_VOTE_CHOSEN, "consensus", "consensus/learner.cc",                                       \
      "a watermark makes a vote of an older ballot chosen (P5)")                                  \
  BUG(LEARNED_NOT_STORED, "consensus", "consensus/learner.cc",                                    \
      "learned values are not written, only the watermark above them (P7)")                       \
  BUG(HEARTBEAT_ANSWERED_EARLY, "consensus", "consensus/peers.cc",                                \
      "the answer to a heartbeat reveals a promise that is not durable yet (P7)")                 \
  BUG(BALLOT_REUSED, "consensus", "consensus/recovery.cc",                                        \
      "Prepare leaves before its ballot is durable at the candidate")                             \
  BUG(RESTART_RESUMES_LEADERSHIP, "consensus", "consensus/core.cc",                               \
      "a replica that restarts goes on leading its ballot (P2)")                                  \
  BUG(PROPOSAL_ABOVE_SEAL, "seal", "consensus/proposer.cc",                                       \
      "the Seal is proposed below an own later proposal (step 7)")                                \
  BUG(SEAL_ABOVE_OPEN_SLOTS, "seal", "consensus/proposer.cc",                                     \
      "a Seal is proposed although slots below it are not chosen (step 7)")                       \
  BUG(BARRIER_ABOVE_SEAL, "seal", "consensus/recovery.cc",                                        \
      "a barrier follows a recovered Seal (P2)")                                                  \
  BUG(VOID_VOTES_BELIEVED, "seal", "consensus/acceptor.cc consensus/recovery.cc",                 \
      "votes of the old epoch above its Seal are believed in the new one (P2)")                   \
  BUG(SEALED_BELIEVED, "seal", "consensus/learner.cc",                                            \
      "hearing Sealed is taken for knowing everything up to the Seal (step 8)")                   \
  BUG(PROMOTED_WITH_GAP, "seal", "consensus/core.cc",                                             \
      "a voter takes part in an epoch whose beginning it does not know yet (step 9)")             \
  BUG(OLD_MAJORITY_STARTS_EPOCH, "seal", "consensus/recovery.cc",                                 \
      "the old leader begins the new epoch on the promises of the old one (step 10)")             \
  BUG(READ_OF_OLD_ROUND, "reads", "consensus/reads.cc",                                           \
      "a read counts answers to rounds that began before it")                                     \
  BUG(READ_INDEX_NOT_AWAITED, "reads", "consensus/read_index.cc",                                 \
      "a follower reads although it lacks slots up to the read index")                            \
  BUG(READ_BEFORE_BARRIER, "reads", "consensus/reads.cc",                                         \
      "a new leader reads before its own barrier is chosen")                                      \
  BUG(REMOVED_MEMBER_SERVES_READS, "reads", "server/node/read/read_queue.cc",                     \
      "a removed replica answers reads of clients with a stale map")                              \
  BUG(COUNT_KEEPS_LAST_PAGE, "reads", "kv/routing/key_scan.cc",                                   \
      "a count forgets the earlier pages")                                                        \
  BUG(REVERSE_SCAN_IGNORES_AFTER, "reads", "kv/routing/key_scan.cc",                              \
      "a reverse scan with an end starts there again on every page")                              \
  BUG(INTERRUPTED_READ_IS_ABSENT, "reads", "server/node/read/read_executor.cc",                   \
      "a read that a move, a split or a transfer interrupts finds no key (S1)")                   \
  BUG(SCAN_SKIPS_DROPPED_ROWS, "reads", "server/node/read/scan_merge.cc",                         \
      "a shard's page continues after the rows that the merge dropped")                           \
  BUG(LEASE_KEPT_AT_TRANSFER, "lease", "consensus/transfer.cc",                                   \
      "a leader that hands over keeps its lease")                                                 \
  BUG(COMMIT_IGNORES_HOLDERS, "lease", "consensus/proposer.cc",                                   \
      "a slot is chosen before the holders of read leases have it")                               \
  BUG(READ_LEASE_IGNORES_FENCE, "lease", "consensus/lease.cc",                                    \
      "a follower takes a read lease although it lacks chosen slots")                             \
  BUG(READ_LEASE_FROM_GRANT, "lease", "consensus/read_lease.cc",                                  \
      "a read lease counts from the grant's arrival")                                             \
  BUG(LEASE_RESUMED_AFTER_TRANSFER, "model", "consensus/transfer.cc",                             \
      "a leader that gives a transfer up uses leases again in the same ballot")                   \
  BUG(READ_LEASE_IGNORES_DRIFT, "model", "consensus/lease.cc",                                    \
      "a read lease allows for no clock drift")                                                   \
  BUG(READ_LEASE_KEPT_AT_SEAL, "model", "consensus/lease.cc",                                     \
      "a follower keeps its read lease after it has voted for a Seal")                            \
  BUG(READ_REQUEST_SURVIVES_RELEASE, "model", "consensus/read_lease.cc",                          \
      "a follower takes a read lease that it requested before a release")                         \
  BUG(READ_REQUEST_SURVIVES_RESTART, "model", "consensus/read_lease.cc",                          \
      "a follower takes a read lease that it requested before a restart")                         \
  BUG(OLD_RELEASE_ENDS_READ_LEASE, "model", "consensus/read_lease.cc",                            \
      "a delayed release makes the leader forget a later read lease")                             \
  BUG(TRANSFER_IGNORES_HOLDERS, "lease", "consensus/transfer.cc",                                 \
      "leadership is transferred while a read lease lasts")                                       \
  BUG(STEP_DOWN_FORGETS_HOLDERS, "model", "consensus/lease.cc",                                   \
      "a leader promises a higher ballot while a read lease lasts")                               \
  BUG(RESTART_FORGETS_HOLDERS, "model", "consensus/lease.cc",                                     \
      "a restarted leader promises a higher ballot while a read lease lasts")                     \
  BUG(LEASE_KEPT_AT_SEAL, "lease", "consensus/lease.cc",                                          \
      "a leader that proposed a Seal or Split keeps its lease (step 7, X6)")                      \
  BUG(CLOCK_CACHED_OVER_PAUSE, "lease", "consensus/reads.cc",                                     \
      "a lease is compared with a clock that was read before a pause")                            \
  BUG(GRANT_FORGOTTEN_AT_RESTART, "lease", "consensus/lease.cc",                                  \
      "a grantor that restarts promises at once")                                                 \
  BUG(GRANT_NOT_KEPT, "lease", "consensus/lease.cc",                                              \
      "a grantor promises to others while its grant lasts")                                       \
  BUG(LEASE_FROM_ANSWER, "lease", "consensus/lease.cc",                                           \
      "a lease is counted from the answer that grants it, not from the question")                 \
  BUG(READ_DOOR_LEFT_OPEN, "lease", "server/node/read/read_publisher.cc",                         \
      "who reads past the worker goes on when the lease was given up")                            \
  BUG(HOLDER_IGNORES_RECEIVED, "lease", "server/node/read/read_publisher.cc",                     \
      "a follower reads a key that a received slot changes")                                      \
  BUG(SCAN_IGNORES_UNAPPLIED, "lease", "server/node/context/read_state.cc",                       \
      "a scan ignores the unapplied writes within its range")                                     \
  BUG(READ_IGNORES_UNAPPLIED_TIME, "lease", "server/node/context/read_state.cc",                  \
      "a read returns a key that an unapplied slot expires")                                      \
  BUG(READ_IGNORES_UNAPPLIED_PREPARE, "lease", "server/node/context/write_set.cc",                \
      "a read ignores the locks that an unapplied slot takes")                                    \
  BUG(LEASED_READ_BEFORE_APPLY, "lease", "server/node/read/read_publisher.cc",                    \
      "a leader reads under its lease before it has applied all chosen slots")                    \
  BUG(INLINE_READ_IGNORES_LOCKS, "transaction", "server/node/context/read_state.cc",              \
      "a get that is answered inline does not wait for an exclusive lock (T6)")                   \
  BUG(LOCK_VALID_FROM_ANSWER, "lease", "kv/routing/lock_lease.cc",                                \
      "a lock's validity is counted from the answer to a renewal, not from the request")          \
  BUG(FAILED_SYNC_IGNORED, "log", "server/node/group/replica_host.cc",                            \
      "a replica goes on after a failed fsync as if it had succeeded (P8)")                       \
  BUG(TRIM_ABOVE_SNAPSHOT, "log", "server/node/group/log_truncator.cc",                           \
      "the log is trimmed above the durable rows (P10)")                                          \
  BUG(TRIM_ONE_TOO_MANY, "log", "kv/wal/log_merge.cc",                                            \
      "a trim of the log takes the slot above with it")                                           \
  BUG(REPLAY_LOWEST_VOTE, "log", "kv/wal/log_merge.cc",                                           \
      "replay keeps the vote of the lowest ballot of a slot")                                     \
  BUG(SEGMENT_RECYCLED_EARLY, "log", "kv/wal/log_recycling.cc",                                   \
      "a segment is recycled although votes in it are live")                                      \
  BUG(CORRUPT_IS_ABSENT, "log", "kv/wal/log_recovery.cc",                                         \
      "a damaged record reads as the end of the log (P9)")                                        \
  BUG(LOST_ROWS_ACCEPTED, "log", "server/node/group/stored_replica.cc",                           \
      "a replica whose rows were lost starts all the same (P9)")                                  \
  BUG(SEQUENCE_STAYS_ZERO, "log", "kv/engine/rocksdb/database/rocks_database.cc",                 \
      "the first rows of a database are ingested at sequence number 0")                           \
  BUG(IDLE_DATABASE_NOT_FLUSHED, "log", "kv/engine/rocksdb/database/lazy_database.cc",            \
      "an idle database is closed without a flush (S6)")                                          \
  BUG(SESSION_CHECK_AT_PROPOSE, "session", "kv/state/kv_apply.cc",                                \
      "apply runs a command again that its session has run")                                      \
  BUG(RETRY_ANSWERED_FRESH, "session", "kv/state/sessions.cc",                                    \
      "a retry is told that its own first try failed its condition")                              \
  BUG(EXPIRED_SESSION_EXECUTES, "session", "kv/state/kv_apply.cc",                                \
      "a command of an expired session runs")                                                     \
  BUG(CAS_AT_PROPOSE, "session", "server/node/write/write_pipeline.cc",                           \
      "a condition is decided when it is proposed, not when it is applied")                       \
  BUG(DELETE_FORGETS_VERSION, "session", "kv/state/kv_apply.cc",                                  \
      "a key that was deleted begins again at its first version")                                 \
  BUG(UNKNOWN_SAID_AS_REFUSED, "session", "server/node/write/proposer.cc",                        \
      "a write that may be chosen later is answered as not done")                                 \
  BUG(RETRIED_IN_A_NEW_SESSION, "session", "kv/routing/caller.cc",                                \
      "a write that may have run goes again under another session when its own is lost")          \
  BUG(SPILLED_SESSION_RETURNS_EMPTY, "session", "kv/state/spilled_sessions.cc",                   \
      "a session that returns from disk has forgotten which commands have run")                   \
  BUG(FORGOTTEN_SESSION_REOPENED, "session", "kv/state/sessions.cc",                              \
      "a late duplicate opens an implicit session that the shard has forgotten")                  \
  BUG(IDEMPOTENCY_KEY_FORGOTTEN, "session", "kv/state/idempotency.cc",                            \
      "a write that is sent again under its idempotency key runs again")                          \
  BUG(FULL_DISK_REFUSES_REPEAT, "session", "server/node/write/space_gate.cc",                     \
      "a write that was applied is refused for space when its idempotency key is repeated")       \
  BUG(ROW_TAKEN_FOR_FRESH, "session", "kv/state/kv_apply.cc",                                     \
      "a row is written as if its key had none: deleted soon, the old one comes back")            \
  BUG(PURGED_KEY_STAYS_COUNTED, "session", "kv/state/kv_apply.cc",                                \
      "a purge removes the row of an expired key, but leaves it in the key count")                \
  BUG(PURGED_ROW_REMEMBERED, "session", "kv/state/kv_apply.cc",                                   \
      "a key that was purged when it had expired still counts as there")                          \
  BUG(STALE_PREFETCH_USED, "session", "kv/state/row_heads.cc",                                    \
      "a prefetched head is used although the key has changed since")                             \
  BUG(STALE_HINT_USED, "session", "kv/state/head_index.cc",                                       \
      "a leader's hint is used although the key may have changed since (S2)")                     \
  BUG(FAILED_PREFETCH_IS_ABSENT, "session", "kv/state/state_machine.cc",                          \
      "a key whose prefetch failed is treated as absent (P9)")                                    \
  BUG(EXPIRY_SEARCH_MISSES_PUT, "session", "kv/state/earliest_expiry.cc",                         \
      "a key written during a background search of the expiry index is purged late (S3)")         \
  BUG(READ_LOCK_NOT_TAKEN, "transaction", "kv/txn/lock_table.cc",                                 \
      "a prepare does not lock the keys that it only reads (T3)")                                 \
  BUG(DECIDE_OVERRULES_ABORT, "transaction", "kv/txn/home.cc",                                    \
      "an attempt commits although its abort is recorded (T4)")                                   \
  BUG(LATE_PREPARE_COMMITTED, "transaction", "kv/txn/participant.cc",                             \
      "the intent of a late duplicate of a prepare is committed again (T5)")                      \
  BUG(READ_IGNORES_LOCKS, "transaction", "server/node/txn/lock_queue.cc",                         \
      "a linearizable read does not wait for an exclusive lock (T6)")                             \
  BUG(LOCK_RELEASED_ON_TIMEOUT, "transaction", "server/node/txn/transaction_recovery.cc",         \
      "a participant drops an intent without asking the home (T7)")                               \
  BUG(HOLDER_NEVER_WOUNDED, "transaction", "kv/txn/wait_order.cc",                                \
      "an older request waits for a younger lock holder (T8)")                                    \
  BUG(LOCKED_KEY_EXPIRES, "transaction", "kv/state/kv_apply.cc",                                  \
      "a locked key is purged when its time is up (T9)")                                          \
  BUG(DECISION_WITHOUT_SESSION, "transaction", "kv/txn/coordinator.cc",                           \
      "the home does not record an answer under the client's session (T10)")                      \
  BUG(FENCE_IGNORED, "transaction", "kv/txn/participant.cc",                                      \
      "a prepare passes a backup's fence (T11)")                                                  \
  BUG(CUT_NOT_UNDONE, "transaction", "kv/engine/row_cut.cc",                                      \
      "a backup contains rows that were written after its cut (T11)")                             \
  BUG(READS_NOT_VALIDATED, "transaction", "kv/txn/coordinator.cc",                                \
      "a read-only batch is answered after its first round (T12)")                                \
  BUG(READ_NOT_CONFIRMED, "transaction", "kv/routing/consistent_read.cc",                         \
      "a read of several shards is answered after its first round (C2)")                          \
  BUG(CONFIRMATION_IGNORES_LOCKS, "transaction", "server/node/read/read_queue.cc",                \
      "a shard confirms a read although a transaction has locked its keys (C3)")                  \
  BUG(WITHHELD_VALUES_IGNORED, "transaction", "kv/txn/coordinator.cc",                            \
      "a batch goes on without the part of a shard that withheld its values")                     \
  BUG(HOME_RULE_NOT_CLAIMED, "transaction", "kv/routing/keyed_batch.cc",                          \
      "a batch that is repeated under its idempotency key may get another home (T2)")             \
  BUG(BATCH_CHECKS_AS_IT_GOES, "batch", "kv/txn/batch.cc",                                        \
      "a batch is done up to the operation whose condition does not hold")                        \
  BUG(BATCH_LOSES_ITS_LAST_OP, "batch", "kv/txn/batch.cc",                                        \
      "the last operation of a batch is answered and not done")                                   \
  BUG(HISTORY_CUT_IN_SILENCE, "watch", "kv/state/history.cc",                                     \
      "a watch goes on over events that were trimmed, without a reset")                           \
  BUG(PREFIX_OVERFLOW_NOT_NOTED, "watch", "kv/state/prefix_history.cc",                           \
      "a watch goes on over events for which its prefix had no room, without a reset")            \
  BUG(CURSOR_OF_THE_LATEST, "watch", "kv/routing/watch/feed_positions.h",                         \
      "a watch resumes from the time of its latest shard, not of its earliest")                   \
  BUG(INITIAL_VALUES_STALE, "watch", "kv/routing/watch/initial_values.cc",                        \
      "the initial values of a watch come from a replica that is behind")                         \
  BUG(RESUMES_BEFORE_SYNCED, "watch", "kv/routing/watch/key_watch.cc",                            \
      "a watch that broke off within its initial values resumes without the others")              \
  BUG(SESSIONS_LEFT_OUT, "snapshot", "server/node/transfer/transfer_receiver.cc",                 \
      "the session table is left out of a snapshot")                                              \
  BUG(IMPORT_KEEPS_OLD_ROWS, "snapshot",                                                          \
      "tests/support/mem_disk.cc kv/engine/rocksdb/disk/file_disk_rows.cc",                       \
      "an import leaves the rows standing that were there before")                                \
  BUG(STAGING_KEPT, "snapshot", "kv/engine/rocksdb/disk/file_disk_rows.cc",                       \
      "a start leaves what was staged before it in the places of later imports")                  \
  BUG(APPLIED_NOT_IN_BATCH, "snapshot", "kv/state/kv_apply.cc",                                   \
      "the applied slot is not in the batch of the rows it stands for")                           \
  BUG(CLOCK_OFFSET_NOT_STORED, "snapshot", "kv/state/kv_apply.cc",                                \
      "the clock offset is applied in memory only, and lost in a restart or a move")              \
  BUG(VOTES_IGNORE_ZONES, "move", "rebalance/move/move_members.cc",                               \
      "a zone keeps most votes of a shard that has a learner in another zone")                    \
  BUG(DIGESTS_NOT_COMPARED, "move", "rebalance/move/move.cc",                                     \
      "a move goes to its switch without comparing digests (step 5)")                             \
  BUG(FILE_CHECKSUMS_NOT_COMPARED, "move", "kv/engine/rocksdb/read/rocks_snapshot.cc",            \
      "a table that was damaged on the sender's disk is installed")                               \
  BUG(CHUNK_CHECKSUM_IGNORED, "move", "server/node/transfer/staging_job.cc",                      \
      "a chunk that was damaged in transit is written")                                           \
  BUG(MISSING_FILE_IGNORED, "move", "kv/engine/rocksdb/read/rocks_snapshot.cc",                   \
      "a snapshot that lacks a table is installed")                                               \
  BUG(HASH_OMITS_VALUES, "move", "kv/state/apply_hash.cc",                                        \
      "a slot that was applied with a wrong value leaves the apply hash right")                   \
  BUG(SENDER_TRUSTED, "move", "rebalance/move/move.cc",                                           \
      "a target that equals its sender passes although most voters differ")                       \
  BUG(SOURCE_DESTROYED_EARLY, "move", "rebalance/move/move.cc",                                   \
      "the old replica is destroyed before EpochStart is chosen (step 10)")                       \
  BUG(ROLLBACK_DESTROYS_FIRST, "move", "rebalance/move/move.cc",                                  \
      "a rollback destroys the target before RemoveLearner is chosen (step 13)")                  \
  BUG(TOMBSTONE_FORGOTTEN, "move", "server/node/control/state/catalogs.cc",                       \
      "a destroyed replica leaves no tombstone (step 12)")                                        \
  BUG(PAGE_READ_PAST_SPLIT, "split", "consensus/learner.cc",                                      \
      "a twin learns the parent's slots that follow the Split (X7)")                              \
  BUG(SPLIT_WITH_LAGGING_TWINS, "split", "consensus/proposer.cc",                                 \
      "a Split is proposed although the twins lack earlier slots (X5)")                           \
  BUG(LOCATE_STOPS_AT_FIRST_SPLIT, "split", "kv/api/shard_ranges.cc",                             \
      "a key's owner is sought only one split deep (X1)")                                         \
  BUG(DIRECT_READ_IGNORES_RANGE, "split", "server/node/read/direct_reader.cc",                    \
      "a direct read serves a key of the other half (X14)")                                       \
  BUG(CHILD_RESTARTS_VERSIONS, "split", "kv/state/kv_apply.cc",                                   \
      "a child counts its versions from 0 (X13)")                                                 \
  BUG(SCAN_SHOWS_FOREIGN_KEYS, "split", "server/node/read/row_source.cc",                         \
      "a scan returns keys of the other half (X11)")                                              \
  BUG(RESULTS_MERGED_BY_NEW_RANGES, "split", "kv/txn/coordinator.cc",                             \
      "a recorded commit is matched to the shards of after a split (X19)")                        \
  BUG(REROUTED_IN_A_NEW_SESSION, "split", "kv/routing/caller.cc",                                 \
      "a write gets a new sequence number after a split (X15)")                                   \
  BUG(HOME_IS_THE_HIGHEST_ID, "split",                                                            \
      "kv/routing/shard_request.cc server/node/worker/request_checks.cc",                         \
      "a repeated batch goes to the shard with the highest id (X18)")                             \
  BUG(SCAN_FORGETS_THE_CHILD, "split", "kv/routing/key_scan.cc",                                  \
      "a scan continues only in the parent (X16)")                                                \
  BUG(CHILD_WATCHED_FROM_NOW, "split", "kv/routing/watch/shard_feeds.cc",                         \
      "a watch starts in the child from now (X17)")                                               \
  BUG(TWINS_DESTROYED_FIRST, "split", "rebalance/move/split.cc",                                  \
      "a rollback destroys the twins before RemoveLearner is chosen (X9)")                        \
  BUG(HELD_WRITES_OUTLIVE_A_SPLIT, "split", "server/node/worker/kv_shard.cc",                     \
      "writes that were held for a Split are proposed after it (X2)")                             \
  BUG(HELD_READS_OUTLIVE_A_SPLIT, "split", "server/node/worker/kv_shard.cc",                      \
      "reads that were held for a Split are served after it (X11)")                               \
  BUG(SPLIT_IGNORES_INTENTS, "split", "server/node/group/membership_changer.cc",                  \
      "a Split is proposed while a transaction holds locks (X5)")                                 \
  BUG(MAP_VERSION_BACKWARDS, "placement", "server/node/control/state/map_cache.cc",               \
      "a node takes an older shard map for its own")                                              \
  BUG(OLD_NODE_JOINS, "placement",                                                                \
      "rebalance/placement/placement_format.cc server/node/control/placement/placement_service.cc",\
      "a node joins although it does not support the format level (F3)")                          \
  BUG(FINALIZE_SKIPS_SILENT_NODES, "placement", "server/node/upgrade/format_upgrader.cc",         \
      "the format level rises although a node did not respond (F3)")                              \
  BUG(WIPED_FOUNDER_VOTES, "placement", "rebalance/placement/founding.cc",                        \
      "an emptied disk recreates the voters that the founding gave it (P9)")                      \
  BUG(PLACEMENT_FOUNDED_ALONE, "placement", "rebalance/placement/founding.cc",                    \
      "the placement group of three founders starts with one voter")                              \
  BUG(STAMP_NOT_SAVED, "placement", "server/node/control/recovery/restore_guard.cc",              \
      "peers hear of a disk's stamp that is not durable")                                         \
  BUG(ARCHIVE_SKIPS_A_SLOT, "snapshot", "server/node/group/log_archive.cc",                       \
      "the log is served from disk under the wrong slot numbers")                                 \
  BUG(LOG_NOT_ARCHIVED, "snapshot", "server/node/group/log_truncator.cc",                         \
      "the log that a snapshot needs is dropped when it outgrows memory")                         \
  BUG(PIN_ENDS_AT_FIRST_REPORT, "snapshot", "server/node/transfer/snapshot_pins.cc",              \
      "the log is kept until a snapshot is installed, but not while its receiver catches up")     \
  BUG(ONLY_LEADER_ASKED_FOR_LOG, "snapshot", "server/node/transfer/log_search.cc",                \
      "a change of leader during a copy makes it start again")                                    \
  BUG(WRITE_LIMIT_IGNORED, "move", "server/node/write/write_throttle.h",                          \
      "a move that cannot keep up does not slow the writers")                                     \
  BUG(LATE_READ_FILLS_CACHE, "reads", "kv/engine/row_cache.cc",                                   \
      "a background read caches a row that was replaced meanwhile")                               \
  BUG(VIEW_SEES_LATER_ROWS, "snapshot", "kv/engine/layered_view.cc",                              \
      "a view shows rows that were written after it was taken")                                   \
  BUG(FROZEN_ROWS_UNREAD, "reads", "kv/engine/table_queue.cc",                                    \
      "reads miss the rows that are on their way into the engine")                                \
  BUG(FLUSH_OVERTAKES_TABLES, "snapshot", "kv/engine/table_queue.cc",                             \
      "a flush ends before the engine has the frozen tables")                                     \
  BUG(EXPIRED_ROW_STAYS_CACHED, "reads", "kv/engine/pending_rows.cc",                             \
      "a row that expiry has removed stays in the cache")                                         \
  BUG(CACHE_SURVIVES_SNAPSHOT, "reads", "server/node/group/stored_replica.cc",                    \
      "cached rows are served after a snapshot has replaced them")                                \
  BUG(PUT_LEAVES_RANGE_EMPTY, "reads", "kv/engine/empty_ranges.cc",                               \
      "scans skip a key that was put into a range of tombstones")                                 \
  BUG(LATE_RANGE_TRUSTED, "reads", "server/node/context/tombstone_tracker.cc",                    \
      "scans skip a key that was put while its range was found empty")                            \
  BUG(FOREIGN_ROWS_DIGESTED, "split", "kv/state/foreign_rows.cc",                                 \
      "a digest includes the foreign rows that compaction has left (X26)")                        \
  BUG(FILTER_BEFORE_FLUSH, "split", "server/node/split/split_compactor.cc",                       \
      "foreign rows are dropped before the Split is durable (X27)")                               \
  BUG(COMPACTION_FORGOTTEN, "split", "kv/state/state_machine.cc",                                 \
      "a restart or a snapshot forgets that foreign rows are left (X30)")                         \
  BUG(COMPACTION_COVERS_NEXT_SPLIT, "split", "server/node/split/split_compactor.cc",              \
      "a compaction counts for a split that came after it began (X30)")                           \
  BUG(INHERITANCE_NOT_STORED, "split", "kv/state/kv_apply.cc",                                    \
      "a restart forgets what a split added to the shard's limits")                               \
  BUG(WATCH_JOINS_FROM_BEHIND, "watch", "kv/routing/watch/key_watch.cc",                          \
      "a watch joins a feed that has passed its position")                                        \
  BUG(OLD_POLL_MOVES_A_NEW_WATCH, "watch", "kv/routing/watch/key_watch.cc",                       \
      "a poll that lacks a watch's prefix moves that watch's position")                           \
  BUG(TIME_CLOSED_OVER_OPEN_BATCH, "watch", "server/node/write/watch_clock.cc",                   \
      "a cursor passes the time of a batch that is not applied yet")                              \
  BUG(IDLE_SHARD_HOLDS_CURSOR, "watch", "kv/routing/watch/watch_hub.cc",                          \
      "idle shards are not asked to pass the time of delivered events")                           \
  BUG(SYNCED_BEFORE_OLD_EVENTS, "watch", "kv/routing/watch/initial_values.cc",                    \
      "the cursor of synced lies before events that the initial values replace")                  \
  BUG(READ_BY_OLD_TIME, "reads", "server/node/read/read_queue.cc",                                \
      "a read judges expiry by the time of the last batch, however old that is")                  \
  BUG(FEED_RESET_IGNORED, "watch", "kv/routing/watch/watch_hub.cc",                               \
      "watches stay attached to a feed that has skipped events")                                  \
  BUG(RANGE_LOCK_NOT_TAKEN, "transaction", "kv/txn/lock_table.cc",                                \
      "a prepare does not lock the range that it has checked (T15)")                              \
  BUG(RANGE_IGNORES_INTENTS, "transaction", "kv/txn/lock_table.cc",                               \
      "a range check does not wait for a prepared insert (T15)")                                  \
  BUG(RANGE_SKIPS_THE_CHILD, "split", "kv/txn/coordinator.cc",                                    \
      "a range is not checked in a shard that a split has created (T14)")                         \
  BUG(RANGE_READ_MISSES_WRITES, "transaction", "kv/state/range_heads.cc",                         \
      "a range that was read before its slot lacks the writes in between")                        \
  BUG(RANGE_HINT_MISSES_WRITES, "transaction", "kv/state/range_hints.cc",                         \
      "a range hint is used without the writes that were applied after it (T16)")                 \
  BUG(TTL_NOT_KEPT, "transaction", "kv/txn/batch.cc",                                             \
      "a put that is to keep the TTL removes it")                                                 \
  BUG(CACHED_RANGE_MISSES_INSERT, "transaction", "kv/state/range_cache.cc",                       \
      "a cached range lacks a key that was inserted after its last check")                        \
  BUG(PROPOSED_KEY_IS_CACHED, "cache", "server/node/cache/cache_service.cc",                      \
      "a key is cached although a change of it is in the log (C2)")                               \
  BUG(CACHE_LEASE_FROM_GRANT, "cache", "kv/routing/cache/cache_client.cc",                        \
      "a client counts its lease from the grant's arrival (C3)")                                  \
  BUG(CACHE_IGNORES_THE_CLOCK, "cache", "kv/routing/cache/cache_table.h",                         \
      "an entry is served after its lease has ended (C4)")                                        \
  BUG(CACHE_IGNORES_TTL, "cache", "kv/routing/cache/cache_client.cc",                             \
      "an entry is served after its key has expired (C4)")                                        \
  BUG(WRITE_IGNORES_CACHES, "cache", "server/node/context/cache_holders.cc",                    \
      "a write does not wait for its revocations (C5)")                                           \
  BUG(QUEUED_WRITE_REVOKES_NOTHING, "cache", "server/node/write/write_pipeline.cc",               \
      "a key that was cached while its write was queued is not revoked (C5)")                     \
  BUG(OVERTAKEN_FILL_IS_CACHED, "cache", "kv/routing/cache/cache_client.cc",                      \
      "an answer is cached although a revocation has overtaken it (C6)")                          \
  BUG(GRANT_BEFORE_REVOCATIONS, "cache", "kv/routing/cache/cache_registration.h",                 \
      "a grant is taken before the revocations that precede it (C6)")                             \
  BUG(CACHE_SURVIVES_ITS_REGISTRATION, "cache", "kv/routing/cache/cache_registration.h",          \
      "entries are served after their registration was released (C1)")                            \
  BUG(GRANT_REVIVES_RELEASED_CACHE, "cache", "kv/routing/cache/cache_registration.h",             \
      "a late grant is taken for a registration that was released (C6)")                          \
  BUG(PREPARE_IGNORES_CACHES, "cache", "server/node/write/revocation_queue.cc",                   \
      "a transaction locks a key that a client still serves (C8)")                                \
  BUG(SECOND_MOVE_TAKEN, "placement", "rebalance/placement/placement_moves.cc",                   \
      "a second move of a shard is taken beside the one that runs")                               \
  BUG(MOVE_STARTS_WHILE_PAUSED, "placement", "rebalance/placement/placement_moves.cc",            \
      "a move starts while all moves are paused")                                                 \
  BUG(MOVE_ID_REUSED, "placement", "rebalance/placement/placement_moves.cc",                      \
      "a new move gets the id of the last one")                                                   \
  BUG(REPLICA_ID_REUSED, "placement", "rebalance/placement/placement_moves.cc",                   \
      "a rolled-back move's replica id is given out again")
// clang-format on
