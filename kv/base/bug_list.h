// The planted bugs (kv/base/bug.h): name, area, the files that hold it, the rule that it breaks.
// This list is the one owner of these facts; a test keeps it equal to what stands in the code.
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
  BUG(READ_LEASE_OUTLASTS_LEADERS, "lease", "consensus/lease.cc",                                 \
      "a read lease lasts longer than the leader's own")                                          \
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
  BUG(OPENED_ROWS_NOT_COMPARED, "test", "kv/engine/rocksdb/integrity/rocks_opening.cc",           \
      "rows open as the earlier state that a damaged manifest shows (P9)")                        \
  BUG(LOST_LOG_END_ACCEPTED, "test", "kv/wal/log_recovery.cc",                                    \
      "a log opens although it has lost its synced end (P9)")                                     \
  BUG(LOST_FACTS_ACCEPTED, "test", "kv/engine/rocksdb/disk/file_disk_facts.cc",                   \
      "the metadata of a disk opens as an earlier state (P9)")                                    \
  BUG(LOG_READ_BEFORE_FLUSH, "test", "server/node/worker/replica_table.cc",                       \
      "a replica reopens without the records that its former life has queued (P7)")               \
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
  BUG(DROPPED_CHANGES_IGNORED, "test", "kv/state/recent_changes.cc",                              \
      "a shard confirms a read that is older than its list of changes (C3)")                      \
  BUG(REUSED_SEQUENCE_ANSWERED, "test", "kv/state/sessions.cc",                                   \
      "another request under the same sequence number gets the first result")                     \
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
  BUG(MAINTENANCE_KEEPS_VOTE, "test", "rebalance/move/move_members.cc",                           \
      "a node under maintenance stays the only voter of a shard that has a learner")              \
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
  BUG(SWEEP_LEAVES_EXPIRY_ROW, "test", "kv/state/kv_apply.cc",                                    \
      "the sweep leaves a key's expiry row (X12)")                                                \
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
  BUG(MAP_VERSION_BACKWARDS, "placement", "server/node/control/state/map_cache.cc",               \
      "a node takes an older shard map for its own")                                              \
  BUG(OLD_NODE_JOINS, "placement",                                                                \
      "rebalance/placement/placement_format.cc server/node/control/placement/placement_service.cc",\
      "a node joins although it does not support the format level (F3)")                          \
  BUG(RAISE_KEEPS_OLD_PEERS, "test", "server/node/upgrade/startup_raise.cc",                      \
      "a node that raises its data still admits the previous release (U1)")                       \
  BUG(PLACEMENT_NOT_RAISED, "test", "server/node/upgrade/format_upgrader.cc",                     \
      "the placement group stays at a level that no node runs (U4)")                              \
  BUG(IDLE_SWEEP_NOT_ENDED, "test", "server/node/write/write_pipeline.cc",                        \
      "an idle shard keeps the counts of before its split (U5)")                                  \
  BUG(FINALIZE_DOES_NOT_WAIT, "test", "server/node/upgrade/format_upgrader.cc",                   \
      "an upgrade is finalized as soon as the last node has the release")                         \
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
  BUG(CACHE_SURVIVES_SPLIT, "test", "server/node/read/direct_reader.cc",                          \
      "a cached row is served although a split gave its key to the other half")                   \
  BUG(PUT_LEAVES_RANGE_EMPTY, "reads", "kv/engine/empty_ranges.cc",                               \
      "scans skip a key that was put into a range of tombstones")                                 \
  BUG(LATE_RANGE_TRUSTED, "reads", "server/node/context/tombstone_tracker.cc",                    \
      "scans skip a key that was put while its range was found empty")                            \
  BUG(FOREIGN_KEY_EXPIRES, "test", "kv/state/kv_apply.cc",                                        \
      "a foreign key expires where compaction has left it (X26)")                                 \
  BUG(FOREIGN_ROWS_DIGESTED, "split", "kv/state/foreign_rows.cc",                                 \
      "a digest includes the foreign rows that compaction has left (X26)")                        \
  BUG(FOREIGN_EVENT_KEPT, "test", "kv/state/history.cc",                                          \
      "a foreign event is kept for a watched prefix, with or without its value (X26)")            \
  BUG(FILTER_BEFORE_FLUSH, "split", "server/node/split/split_compactor.cc",                       \
      "foreign rows are dropped before the Split is durable (X27)")                               \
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
  BUG(COMPACTION_FORGOTTEN, "split", "kv/state/state_machine.cc",                                 \
      "a restart or a snapshot forgets that foreign rows are left (X30)")                         \
  BUG(COMPACTION_COVERS_NEXT_SPLIT, "split", "server/node/split/split_compactor.cc",              \
      "a compaction counts for a split that came after it began (X30)")                           \
  BUG(UPGRADE_FORGETS_SWEEP, "test", "kv/state/kv_apply.cc",                                      \
      "format level 4 takes an unfinished sweep for a finished one (X31)")                        \
  BUG(LATE_SWEEP_APPLIED, "test", "kv/state/kv_apply.cc",                                         \
      "a sweep command is applied at format level 4 (X31)")                                       \
  BUG(INHERITANCE_NOT_STORED, "split", "kv/state/kv_apply.cc",                                    \
      "a restart forgets what a split added to the shard's limits")                               \
  BUG(SPLIT_WAITS_FORGOTTEN, "test", "rebalance/planner/split_planner.cc",                        \
      "a new placement leader waits for a split from the start")                                  \
  BUG(MONITOR_HISTORY_FORGOTTEN, "test", "rebalance/monitor/cluster_monitor.cc",                  \
      "a new placement leader forgets speeds and probations")                                     \
  BUG(ALL_SHARDS_IGNORED, "test", "rebalance/planner/goals/all_shards_goal.cc",                   \
      "a node with all_shards gets no missing replicas")                                          \
  BUG(WATCH_JOINS_FROM_BEHIND, "watch", "kv/routing/watch/key_watch.cc",                          \
      "a watch joins a feed that has passed its position")                                        \
  BUG(OLD_POLL_MOVES_A_NEW_WATCH, "watch", "kv/routing/watch/key_watch.cc",                       \
      "a poll that lacks a watch's prefix moves that watch's position")                           \
  BUG(TIME_CLOSED_OVER_OPEN_BATCH, "watch", "server/node/write/watch_clock.cc",                   \
      "a cursor passes the time of a batch that is not applied yet")                              \
  BUG(NEW_LEADER_IGNORES_HORIZON, "test", "kv/state/history.cc",                                  \
      "a new leader stamps events before a time that the former one has closed")                  \
  BUG(IDLE_SHARD_HOLDS_CURSOR, "watch", "kv/routing/watch/watch_hub.cc",                          \
      "idle shards are not asked to pass the time of delivered events")                           \
  BUG(SYNCED_BEFORE_OLD_EVENTS, "watch", "kv/routing/watch/initial_values.cc",                    \
      "the cursor of synced lies before events that the initial values replace")                  \
  BUG(READ_BY_OLD_TIME, "reads", "server/node/read/read_queue.cc",                                \
      "a read judges expiry by the time of the last batch, however old that is")                  \
  BUG(FEED_RESET_IGNORED, "watch", "kv/routing/watch/watch_hub.cc",                               \
      "watches stay attached to a feed that has skipped events")                                  \
  BUG(HISTORY_SURVIVES_A_RESTORE, "test", "kv/state/kv_apply.cc",                                 \
      "a watch from before a restore or unsafe recovery continues without a reset")               \
  BUG(HOLDER_COUNTS_FROM_ANSWER, "test", "client/src/lock_holder.cc",                             \
      "a lock's holder counts a renewal from its response")                                       \
  BUG(POLL_SURVIVES_SPLIT, "test", "server/node/worker/kv_shard.cc",                              \
      "a poll that waits while its shard splits is answered by one half (X17)")                   \
  BUG(RANGE_LOCK_NOT_TAKEN, "transaction", "kv/txn/lock_table.cc",                                \
      "a prepare does not lock the range that it has checked (T15)")                              \
  BUG(RANGE_IGNORES_INTENTS, "transaction", "kv/txn/lock_table.cc",                               \
      "a range check does not wait for a prepared insert (T15)")                                  \
  BUG(RANGE_KEY_EXPIRES, "test", "kv/txn/lock_table.cc",                                          \
      "a key expires within a locked range (T15)")                                                \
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
  BUG(SECOND_MOVE_TAKEN, "placement", "rebalance/placement/placement_moves.cc",                   \
      "a second move of a shard is taken beside the one that runs")                               \
  BUG(PLACEMENT_STAYS_AT_THREE, "test", "rebalance/placement/placement.cc",                       \
      "the placement group has three replicas although the shards have five")                     \
  BUG(RESTART_ENDS_DISK_DRAIN, "test", "rebalance/placement/placement_nodes.cc",                  \
      "a node that registers again forgets the drain of its disk")                                \
  BUG(USED_DISK_REMOVED, "test", "rebalance/placement/placement_nodes.cc",                        \
      "a disk that still holds replicas is removed")                                              \
  BUG(MOVE_ID_REUSED, "placement", "rebalance/placement/placement_moves.cc",                      \
      "a new move gets the id of the last one")                                                   \
  BUG(REPLICA_ID_REUSED, "placement", "rebalance/placement/placement_moves.cc",                   \
      "a rolled-back move's replica id is given out again")
// clang-format on
