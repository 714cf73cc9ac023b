#!/usr/bin/env bash
# Wakes the planted bugs (kv/base/bug_list.h) one after the other and shows that the simulator
# notices each: a table of bug, area, what caught it, after how many seeds.
#   scripts/mutants.sh            all but those of --tests, up to 2,000 seeds each, short ones first
#   scripts/mutants.sh NAME...    some
#   scripts/mutants.sh --quick    a handful that is caught fast: the machinery still works
#   scripts/mutants.sh --tests    those that seeds rarely reach, each found by one test instead
#   scripts/mutants.sh --model    those of the core, found by the model checker instead
# Options: --jobs N (default: cores), --budget SEEDS (default 2000), --first SEED (default 1),
# --fresh (a first seed drawn anew, printed), --control SEEDS (without a bug; default 50).
# Ends with 1 if a bug was not caught, or if the control run failed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

quick=(OWN_VOTE_BEFORE_FSYNC PROMISE_NOT_PERSISTED OLD_VOTE_CHOSEN CAS_AT_PROPOSE
       SESSIONS_LEFT_OUT SECOND_MOVE_TAKEN)
jobs=$(nproc)
budget=2000
first=1
control=50
bugs=()

splits="python3 -B tests/cluster/run.py --build build-bugs --modules placement/splits -k"
scenario="build-bugs/tests/sim/sim_test --gtest_filter=SplitScenarioTest."
planner="build-bugs/tests/rebalance/rebalance_test --gtest_filter=SplitTest."
old="python3 -B tests/cluster/run.py --build build-bugs --directory tests/compat -k"
foreign="build-bugs/tests/store/store_test --gtest_filter=ForeignRowsTest.*"
compaction=${scenario/Split/Compaction}
core="build-bugs/tests/consensus/consensus_test --gtest_filter="
store="build-bugs/tests/store/store_test --gtest_filter="
node="build-bugs/tests/node/node_test --gtest_filter="
location="build-bugs/tests/backup/backup_test --gtest_filter="
recorded="python3 -B tests/cluster/run.py --build build-bugs -k nodes/recordings"
declare -A tests=(
  [CACHE_LEASE_IGNORES_DRIFT]=${scenario/Split/Cache}ASlowClock*
  [ACKNOWLEDGED_BEFORE_DROPPED]=${scenario/Split/Cache}ARevocation*
  [SOLE_VOTER_FORGETS_CACHES]=${scenario/Split/Cache}ASoleVoter*
  [SHORTER_LEASE_FORGETS_LONGER]=${scenario/Split/Cache}ARestartWith*
  [LEASE_GRANTED_WITHOUT_A_ROUND]=${core}ClientLeaseTest.ALeaderWithout*
  [TRANSFER_IGNORES_CACHES]=${scenario/Split/Cache}ALeaderThatStops*
  [SEAL_IGNORES_CACHES]=${scenario/Split/Cache}AMove*
  [TIME_JUMP_IGNORES_CACHES]=${scenario/Split/Cache}AJump*
  [ANSWERED_BEFORE_PUBLISHED]=${node}DirectReaderTest.AWriteIsPublished*
  [TTL_IF_NEW_RENEWED]="build-bugs/tests/embedding/embedding_test --gtest_filter=*.OnlyANewC*"
  [EPHEMERAL_NODE_AWAITED]=${scenario/Split/Ephemeral}AllOfThem*
  [MOVE_STARTS_WHILE_PAUSED]=${scenario/Split/Status}APause*
  [MINORITY_IGNORED]=${scenario/Split/Ephemeral}AllOfThem*
  [NEW_NODE_READY_AT_ONCE]=${scenario/Split/Ephemeral}ANewNode*
  [READ_INDEX_BEFORE_BARRIER]=${core}ReadIndexLeaderTest.AnswersOnly*
  [READ_INDEX_SURVIVES_RESTART]=${core}ReadIndexTest.AReplyFromBefore*
  [READ_INDEX_WITHOUT_A_QUORUM]=${core}ReadIndexLeaderTest.OneFollower*
  [ANY_VOTE]=${core}OwnVoteTest.*
  [TRANSFER_IGNORES_HOLDERS]=${core}ReadLeaseTest.ATransferOutwaits*
  [VOID_VOTES_BELIEVED]=${core}AfterSealTest.*
  [PAGE_READ_PAST_SPLIT]=${core}SplitTest.*
  [CONFIRMATION_IGNORES_LOCKS]=${node}NodeScanTest.AConfirmationWaits*
  [INTERRUPTED_READ_IS_ABSENT]=${node}ColdRowsTest.Closing*
  [STAGING_KEPT]=${store}FileDiskTest.StagingIsEmptiedAtStart
  [SEGMENT_RECYCLED_EARLY]=${store}LogReopenTest.*
  [CORRUPT_IS_ABSENT]=${store}FileLogRecoveryTest.*Damage*
  [OPENED_ROWS_NOT_COMPARED]=${scenario/Split/Repair}*Manifest*
  [LOST_LOG_END_ACCEPTED]=${store}FileDiskControlTest.TheNewestSegment*
  [LOST_FACTS_ACCEPTED]=${store}FileDiskControlTest.CutMetadata*
  [LOG_READ_BEFORE_FLUSH]=${node}ReplicaTableTest.*
  [CHILD_WATCHED_FROM_NOW]=${scenario/Split/Watch}WritesDuringASplit*
  [HOME_RULE_NOT_CLAIMED]="$recorded.0_2_0_starts_without_node_1"
  [RESULTS_MERGED_BY_NEW_RANGES]=${scenario}ABatchThatIsRepeatedAfterSplits*
  [OLD_NODE_JOINS]="$old finalizing_under_load"
  [POLL_SURVIVES_SPLIT]=${scenario/Split/Watch}APollThatWaits*
  [NEW_LEADER_IGNORES_HORIZON]=${scenario/Split/Watch}NoEventIsLost*
  [HISTORY_SURVIVES_A_RESTORE]=${scenario/Split/Watch}ACursorOf*
  [HOLDER_COUNTS_FROM_ANSWER]="build-bugs/tests/embedding/embedding_test --gtest_filter=*.ALate*"
  [SALVAGE_WITHOUT_CONSENT]="build-bugs/tests/embedding/embedding_test --gtest_filter=*.OnlyCons*"
  [SNAPSHOT_CHECKS_LOCKS_AT_PIN]="build-bugs/txn-check snapshot"
  [SNAPSHOT_IGNORES_VERSION]=${scenario/Split/Snapshot}HoldsNoWrite*
  [SNAPSHOT_CONFIRMS_AT_PIN]=${scenario/Split/Snapshot}HoldsNoWrite*
  [TAG_SNAPSHOT_IGNORES_LOCKS]=${scenario/Split/Snapshot}OfATagWaits*
  [SNAPSHOT_LOSES_SPLIT_ROWS]=${scenario/Split/Snapshot}KeepsBothHalves*
  [RANGE_KEY_EXPIRES]="build-bugs/txn-check range-expiry"
  [DROPPED_CHANGES_IGNORED]=${store}RecentChangesTest.*
  [REUSED_SEQUENCE_ANSWERED]=${store}ImplicitSessionTest.*
  [FORGOTTEN_SESSION_REOPENED]=${store}ImplicitSessionTest.*
  [SPILLED_SESSION_RETURNS_EMPTY]=${scenario/Split/Session}LateDuplicatesOfSpilled*
  [SICK_PEER_GETS_LEASES]=${scenario/SplitScenario/Each/SickNode}*SlowNetwork
  [REPAIR_TAKES_OLD_SNAPSHOT]=${scenario/Split/Repair}TheOldRowsStay*
  [REPAIR_IGNORES_QUORUM]=${scenario/Split/Repair}AVoterThatIsNeeded*
  [OUTRUN_COPY_INSTALLED]=${scenario/Split/Repair}ACopyThatTheLog*
  [REPAIR_NEEDS_CURRENT_SOURCE]=${scenario/SplitScenario/Each/LastGoodReplica}*Apply_2Nodes_1Behind
  [VOTES_BEFORE_TRANSFER_KEPT]=${node}LostRowsTest.VotesFromBefore*
  [DAMAGED_REPLICA_TRIMS_LOG]=${scenario/Split/Repair}ASoleVoter*
  [MOUNT_POINT_ADOPTED]=${node}MissingDiskCheckTest.*
  [FENCED_RESTORE_WRITES]=${scenario/Split/RestoreFact}NoAttempt*
  [LATE_RESTORE_BEGINS]=${scenario/Split/RestoreFact}NoAttempt*
  [STOP_SAVES_NOTHING]="python3 -B tests/cluster/run.py --build build-bugs -k scales_to_zero"
  [SHUTDOWN_ACCEPTS_WRITES]=${scenario/Split/Shutdown}NoShard*
  [SHUTDOWN_ENDS_WITHOUT_QUORUM]=${scenario/Split/Shutdown}NoShard*
  [SHUTDOWN_ACKNOWLEDGES_LATE]=${scenario/Split/Shutdown}AWrite*
  [OLD_BACKUP_SAVES_SHUTDOWN]=${planner/Split/PlacementStoreTrace}AShutdown*
  [FULL_LOCATION_NOT_PRUNED]=${location}TimetableTest.BackupsResume*
  [NEW_LEADER_RAISES_BACKUP_ALARM]=${scenario/Split/BackupAlarm}ANewLeader*
  [BACKUP_FLAG_DROPPED]=${scenario/Split/BackupAlarm}ALeaderWithout*
  [BACKUP_HIDES_DAMAGE]="${splits/placement\/splits/storage/damaged_files} a_backup_warns_of_damage"
  [LOCATION_CLOCK_TRUSTED]=${location}LocationRandomTest.*
  [BACKUP_BURIES_OTHER_CLUSTER]=${location}LocationRandomTest.*
  [BACKUP_BUILDS_ON_OLD_INDEX]=${location}LocationRandomTest.*
  [BACKUP_REUSES_MISSING_PACK]=${location}LocationRandomTest.*
  [BACKUP_COMMITS_LATE]=${location}LocationRandomTest.*
  [BACKUP_TRUSTS_STORE]=${location}LocationRandomTest.*
  [BACKUPS_SORT_BY_CLOCK]=${location}LocationRandomTest.*
  [PRUNE_TAKES_BASE]=${location}LocationRandomTest.*
  [PRUNE_TRUSTS_DAMAGED_SUCCESSOR]=${location}LocationRandomTest.*
  [PRUNE_TAKES_YOUNG_PACK]=${location}LocationRandomTest.*
  [PRUNE_SKIPS_UNREADABLE_INDEX]=${location}LocationRandomTest.*
  [PRUNE_TAKES_PACKS_FIRST]=${location}LocationRandomTest.*
  [PRUNE_FOLLOWS_CLOCK_JUMP]=${location}LocationRandomTest.*
  [BACKUP_BUILDS_ON_LATE_INDEX]=${location}PruneTest.NoBackupBuildsOnALate*
  [PRUNE_TRUSTS_LATE_SUCCESSOR]=${location}PruneTest.ALateIndex*
  [PRUNE_TRUSTS_SLOW_LISTING]=${location}PruneTest.AListingThatMisses*
  [MISSING_LOCATION_IS_EMPTY]=${location}OwnerTest.AClaimantWaits*
  [CLAIM_IGNORES_HEARTBEAT]=${location}LocationLifetimesTest.*
  [CLAIM_COUNTS_OUTAGE]=${location}OwnerTest.AnOutage*
  [CLAIM_IGNORES_RIVAL]=${location}LocationLifetimesTest.*
  [FORMER_OWNER_COMMITS]=${location}LocationRandomTest.*
  [BACKUPS_SORT_BY_TIME_ALONE]=${location}OwnerTest.AFormerOwners*
  [RETENTION_GOES_BY_CLUSTER]=${location}OwnerTest.Retention*
  [TAKE_OVER_IGNORES_PRUNE]=${location}OwnerTest.NoTakeOver*
  [PACKS_NOT_REREAD]=${location}LocationLifetimesTest.*
  [DAMAGE_NOT_RECORDED]=${location}ReuseTest.ADamagedFile*
  [BACKUP_FORGETS_FAILED_ATTEMPT]=${location}ReuseTest.AFirstBackup*
  [BACKUP_KEEPS_DISCARDED_PACK]=${location}ReuseTest.ABackupFails*
  [PRUNE_IGNORES_RESERVATION]=${location}ReuseTest.APruneDiscards*
  [PRUNE_KEEPS_FIRST_PACK_ONLY]=${location}ReuseTest.AFileThatSpans*
  [OLD_SLOT_PURGES_NOTHING]="$recorded.0_1_0_replays_as"
  [OLD_SLOT_BEGINS_HASH]="$recorded.0_2_0_replays_as"
  [OLD_SLOT_OPENS_NO_SESSION]="$recorded.0_5_0_replays_as"
  [OLD_SLOT_SPILLS_SESSIONS]="$recorded.0_5_0_replays_as"
  [OLD_CLAIM_RENEWED]="$recorded.0_2_0_replays_as"
  [OLD_EVENT_HAS_EXPIRY]="$recorded.0_2_0_replays_as"
  [OLD_SHARD_HIDES_FOREIGN_ROWS]="$recorded.0_3_0_replays_as"
  [OLD_SKIP_ENDS_HISTORY]="$recorded.0_1_0_replays_as"
  [OLD_QUOTAS_SCALED]="$recorded.0_2_0_replays_as"
  [OLD_JOIN_REFUSED]="$recorded.0_1_0_replays_as"
  [RAISE_KEEPS_FULL_VERIFY]="$recorded.0_1_0_starts_without_node_1"
  [OLD_DRAIN_ENDS_MAINTENANCE]="$recorded.0_4_0_replays_as"
  [OLD_DRAIN_ALLOWS_MAINTENANCE]="$recorded.0_4_0_replays_as"
  [OLD_HIGH_MARK_NOT_STORED]="$recorded.0_5_0_replays_as"
  [CUT_LINK_NOT_BYPASSED]=${scenario/Split/Link}RequestsAreRelayed*
  [FOREIGN_KEY_EXPIRES]=${compaction}KeysExpire*
  [FOREIGN_EVENT_KEPT]=$foreign
  [CUT_MISSES_SPLIT]=${compaction}ABackup*
  [FILTER_IGNORES_OLD_VIEWS]=${compaction}ABackup*
  [RECOUNT_USES_LATER_COUNTERS]=${compaction}ARecount*
  [UPGRADE_FORGETS_SWEEP]=$foreign
  [LATE_SWEEP_APPLIED]=$foreign
  [RECOUNT_IGNORES_DEPTH]=$foreign
  [RECOUNT_APPLIED_TWICE]=$foreign
  [SPLIT_WAITS_FORGOTTEN]=${scenario/Split/Growth}ElectionsDoNotRestartTheWait
  [SHALLOWER_REPLICA_SERVES]=${scenario}AReplicaThatLacksTheSplitServesNoHalf
  [TWIN_IDS_REUSED]=${planner}NoReplicaIdIsUsedTwiceUnderOneRoot
  [TWIN_GETS_LATER_SNAPSHOT]=${scenario}AParentGivesNoLaterSnapshotToATwin
  [SURVIVOR_KEEPS_RANGE]="build-bugs/tests/consensus/consensus_test --gtest_filter=SplitTest.*"
  [CACHE_SURVIVES_SPLIT]=${node}PublishedRowsTest.ACached*
  [BACKUP_READS_FOREIGN_ROWS]=${location}BackupTest.LeavesOutTheKeys*
  [FINALIZE_TURNS_SPLIT_ON]="$recorded.0_2_0_starts_without_node_1"
  [SWEEP_LEAVES_EXPIRY_ROW]="$recorded.0_3_0_replays_as"
  [OLD_PLACEMENT_GROWS]=${planner/Split/PlacementRows}OldLevels*
  [OLD_HIGH_MARK_RESET]=${planner/Split/PlacementRows}OldLevels*
  [OLD_REPAIR_IN_PLACE]=${planner/Split/PlacementRows}OnlyARepair*
  [OLD_SPLIT_STARTS]=${planner}IsRefusedBelow*
  [OLD_TABLE_ADMITS_DURING_PURGE]=${store}ShardQuotasTest.BelowLevel4*
  [MAINTENANCE_KEEPS_VOTE]="build-bugs/tests/sim/sim_test --gtest_filter=TwoNodesScenarioTest.*"
  [REBUILT_WITHOUT_LOG]="$splits a_replica_from_before_the_split"
  [PLACEMENT_STAYS_AT_THREE]=${scenario/Split/Placement}FiveReplicas*
  [RESTART_ENDS_DISK_DRAIN]=${scenario/Split/Placement}ADisk*
  [USED_DISK_REMOVED]=${scenario/Split/Placement}ADisk*
  [MONITOR_HISTORY_FORGOTTEN]=${scenario/Split/Placement}AProbation*
  [ALL_SHARDS_IGNORED]=${scenario/Split/Placement}ANodeWithAllShards*
  [RAISE_KEEPS_OLD_PEERS]=${node}FormatLevelTest.OldDataIsRaised*
  [PLACEMENT_NOT_RAISED]=${node}FormatUpgraderTest.*
  [IDLE_SWEEP_NOT_ENDED]="$recorded.an_idle_shard"
  [FINALIZE_DOES_NOT_WAIT]=${node}FormatLevelTest.AnUpgradeIsFinalized*
  [HOT_TAG_IGNORED]=${planner}SplitsForLoadUnlessOneTagHasIt)

# Each test must pass without its bug and fail with it.
run_tests() {
  configure_and_build bugs build-bugs decree-sim decreed decree sim_test rebalance_test \
    consensus_test store_test node_test cli_test embedding_test backup_test txn-check \
    decree_faults >&2
  DECREE_RELEASE_BUILD=$(scripts/build-release.sh "${releases[-1]}")
  export DECREE_RELEASE_BUILD
  local bug command status=0
  for bug in $({ build-bugs/decree-sim --bugs | awk '$2 == "test" {print $1}'
                 printf '%s\n' "${!tests[@]}"; } | sort -u); do
    read -ra command <<<"${tests[$bug]}"
    if ! "${command[@]}" &>/dev/null; then
      echo "$bug: **its test fails without it**" && status=1
    elif DECREE_BUG=$bug "${command[@]}" &>/dev/null; then
      echo "$bug: **not caught**" && status=1
    else
      echo "$bug: caught"
    fi
  done
  return $status
}

while (($#)); do
  case $1 in
    --jobs) jobs=$2; shift ;;
    --budget) budget=$2; shift ;;
    --first) first=$2; shift ;;
    --fresh) first=$((1000000 + $(od -An -N4 -tu4 /dev/urandom))) ;;
    --control) control=$2; shift ;;
    --model)
      configure_and_build release build model-check-bugs >&2
      exec nice -n 10 build/model-check-bugs --bugs
      ;;
    --tests) run_tests; exit ;;
    --quick) bugs=("${quick[@]}"); budget=200; control=10 ;;
    -h | --help) sed -n '2,11s/^# \{0,1\}//p' "$0"; exit 0 ;;
    -*) echo "unknown option $1" >&2; exit 2 ;;
    *) bugs+=("$1") ;;
  esac
  shift
done

configure_and_build bugs build-bugs decree-sim >&2
sim=build-bugs/decree-sim
if ((${#bugs[@]} == 0)); then
  while read -r bug its_area _; do
    [[ $its_area == test || $its_area == model || -v tests[$bug] ]] || bugs+=("$bug")
  done < <($sim --bugs)
fi
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT

# The words of the first failure of a seed tell which checker spoke.
caught_by() {
  case $1 in
    *"a damaged move"*) echo "damaged moves" ;;
    *"a new cluster of"*) echo "first writes" ;;
    *"a busy move"*) echo "busy moves" ;;
    *INV-*) grep -o 'INV-[0-9]*' <<<"$1" | head -1 ;;
    *"breaks rule "[TX]*) grep -o 'rule [TX][0-9]*' <<<"$1" | head -1 ;;
    *"which a split gave"* | *"the sweep has left"*) echo "ranges of shards" ;;
    *"not strictly serializable"*) echo "serializability" ;;
    *"a snapshot has changed"*) echo "snapshots" ;;
    *"a phantom"*) echo "phantoms" ;;
    *"wrong total"* | *"wrong balance"*) echo "bank" ;;
    *"transaction records are left"*) echo "records left" ;;
    *"the history of key"* | *"answered twice"*) echo "linearizability" ;;
    *"went back from version"*) echo "shard maps" ;;
    *"taken for restored"*) echo "restored disks" ;;
    *"its owner"* | *"keep its expiry"*) echo "keys that expire" ;;
    *"the watch of"*) echo "watches" ;;
    *"wrong range"*) echo "ranges" ;;
    *"the lock's"*) echo "lock" ;;
    *"a torn batch"*) echo "torn batch" ;;
    *"an exception left a task"*) echo "own check" ;;
    *"of session"* | *"was given out"* | *"facts are"* | *"rows are not"* | *"other results"* | \
      *"wrong sum"* | *"an acknowledged write"* | \
      *"executed more often"* | *"another answer than before"* | *"was taken for another write"*)
      echo "what was applied" ;;
    *"never compare"*) echo "moves compared" ;;
    *"two values"* | *"said it had promised"* | *"keeps it from ballot"* | *"no EpochStart"* | \
      *"void vote"*)
      echo "wire" ;;
    *"differ at one slot"* | *"digest"*) echo "digests" ;;
    *"liveness: "* | *"does not come to rest"* | \
      *"takes no write"* | *"does not form"* | *"do not serve"* | \
      *"never answered"* | *"cannot read"* | *"does not come up"*) echo "liveness" ;;
    *"stopped for good"* | *"does not start"*) echo "recovery refused" ;;
    *"second run of the seed"*) echo "determinism" ;;
    *) echo "${1:0:60}" ;;
  esac
}

# Seconds-long seeds first, then those that count. A seed that a bug makes endless fails by itself
# (half an hour of processor time); the limits here only end what nobody wants to wait for.
run_seeds() {
  local bug=$1 small=$((budget < 400 ? budget : 400))
  timeout 3600 $sim --jobs 1 --bug "$bug" --small --seeds "$first-$((first + small - 1))" \
    --until-failed || return $?
  ((budget == small)) ||
    timeout 7200 $sim --jobs 1 --bug "$bug" --seeds "$((first + small))-$((first + budget - 1))" \
      --until-failed
}

run_bug() {
  local bug=$1 out code=0 seeds why
  out=$results/$bug.out
  run_seeds "$bug" >"$out" 2>&1 || code=$?
  seeds=$(grep -acE '^(ok|FAIL) +seed' "$out" || true)
  if ((code == 0)); then
    echo "$bug - $seeds" >"$results/$bug"
  elif grep -aq '^FAIL' "$out"; then
    why=$(grep -a -A1 -m1 '^FAIL' "$out" | tail -1 | sed 's/^ *//')
    echo "$bug $(caught_by "$why" | tr ' ' '_') $seeds $why" >"$results/$bug"
  else  # misuse, a signal, out of time: nothing was caught
    echo "$bug - $seeds" >"$results/$bug"
    tail -3 "$out" >&2
  fi
  cut -d' ' -f1-3 "$results/$bug" >&2
}

echo "first seed $first, up to $budget seeds a bug, $jobs at a time" >&2
for bug in "${bugs[@]}"; do
  while (($(jobs -rp | wc -l) >= jobs)); do wait -n; done
  run_bug "$bug" &
done
wait

declare -A area
while read -r name its_area _; do area[$name]=$its_area; done < <($sim --bugs)
caught=0
echo "| bug | area | caught by | seeds |"
echo "| --- | --- | --- | --- |"
for bug in "${bugs[@]}"; do
  read -r _ by seeds _ <"$results/$bug"
  if [[ $by == - ]]; then by="**not caught**"; else caught=$((caught + 1)); fi
  echo "| $bug | ${area[$bug]:-?} | ${by//_/ } | $seeds |"
done
failed=0
if ((control > 0)); then
  $sim --seeds "$first-$((first + control - 1))" >"$results/control" || failed=1
  $sim --small --seeds "$first-$((first + control - 1))" >>"$results/control" || failed=1
  nothing=$([[ $failed == 0 ]] && echo nothing || echo "**failed**")
  echo "| (none) | control | $nothing | $control |"
fi
echo "mutants ${#bugs[@]}, caught $caught"
((caught == ${#bugs[@]} && failed == 0))
