#include "tests/sim/runner/seed_options.h"

#include <algorithm>
#include <utility>

namespace decree::sim {
namespace {

NetworkOptions DrawNetwork(Random& random) {
  NetworkOptions network;
  network.min_delay = static_cast<Nanos>(random.Between(20, 300)) * kMicros;
  network.mean_delay = static_cast<Nanos>(random.Between(50, 1'500)) * kMicros;
  network.ordered = random.Chance(0.5);
  if (random.Chance(0.5)) network.loss = static_cast<double>(random.Below(50)) / 1'000;
  if (random.Chance(0.5)) network.duplicate = static_cast<double>(random.Below(50)) / 1'000;
  if (random.Chance(0.3)) network.spike = static_cast<double>(random.Below(20)) / 1'000;
  return network;
}

void DrawTimeouts(Random& random, consensus::Options& options) {
  options.election_min = milliseconds(random.Between(100, 600));
  options.election_max = options.election_min * 2;
  options.heartbeat = options.election_min / static_cast<int>(random.Between(3, 8));
  options.lease = options.election_min * static_cast<int>(random.Between(3, 9)) / 10;
}

ClusterOptions DrawCluster(Random& random) {
  ClusterOptions options;
  options.network = DrawNetwork(random);
  options.disk_times.max_sync = static_cast<Nanos>(random.Between(50, 3'000)) * kMicros;
  if (random.Chance(0.2)) options.disk_times.slow = 0.01;
  if (random.Chance(0.6)) {
    options.disk_times.max_flush = static_cast<Nanos>(random.Between(1, 300)) * kMillis;
  }
  options.shards = 1u << random.Below(random.Chance(0.1) ? 5 : 3);
  options.workers = 1 + random.Below(2);
  options.disks = random.Chance(0.4) ? random.Between(2, 3) : 1;
  // As far as a time daemon slews a clock, with the allowance that a node has by default.
  if (random.Chance(0.3)) {
    options.max_drift_ppm = 83'000;
    options.consensus.lease_drift_ppm = 160'000;
  }
  if (random.Chance(0.3)) options.max_wall_skew_ms = 30'000;
  if (random.Chance(0.3)) options.hops.max = 1 * kMillis;
  // Small limits, so that trimming, snapshots and full pipelines happen in seconds.
  if (random.Chance(0.6)) options.flush_bytes = random.Between(500, 20'000);
  if (random.Chance(0.3)) options.log_goal_bytes = random.Between(5'000, 50'000);
  options.consensus.leases = random.Chance(0.6);
  if (random.Chance(0.5)) DrawTimeouts(random, options.consensus);
  if (random.Chance(0.2)) options.consensus.max_inflight = random.Between(1, 4);
  // Many votes that others never get, for the next leader to begin and seal below.
  if (random.Chance(0.3)) options.max_open_batches = 64;
  if (random.Chance(0.2)) options.consensus.max_page_bytes = random.Between(100, 2'000);
  // Few sessions, soon forgotten: clients meet the end of theirs.
  if (random.Chance(0.2)) options.sessions.sessions = random.Between(2, 6);
  if (random.Chance(0.2)) options.sessions.idle_ms = random.Between(300, 5'000);
  return options;
}

// Some 30 to 60 operations a second, whatever the number of clients.
LoadOptions DrawLoad(Random& random) {
  LoadOptions load;
  load.outside_clients = random.Between(1, 4);
  load.door_clients = random.Between(1, 4);
  load.sleepy_clients = random.Below(2);
  load.ttl_clients = random.Below(3);
  load.keys = random.Between(2, 24);
  if (random.Chance(0.5)) load.hurried = static_cast<double>(random.Below(100)) / 1'000;
  if (random.Chance(0.5)) load.stale = static_cast<double>(random.Below(300)) / 1'000;
  if (random.Chance(0.5)) load.scans = static_cast<double>(random.Below(50)) / 1'000;
  const std::uint64_t clients = load.outside_clients + load.door_clients + load.ttl_clients;
  load.max_think = static_cast<Nanos>(2'000 * clients / random.Between(30, 60)) * kMillis;
  // As much at once, then silence: leaders have many writes open, and elections few between them.
  if (random.Chance(0.3)) {
    const auto share = static_cast<Nanos>(random.Between(8, 30));
    load.period = static_cast<Nanos>(random.Between(800, 3'000)) * kMillis;
    load.burst = load.period * share / 100;
    load.max_think = load.max_think * share / 200;
  }
  load.timeout = milliseconds(random.Between(200, 2'500));
  if (random.Chance(0.3)) load.value_bytes = random.Between(100, 4'000);
  return load;
}

// Drawn apart, as all that came later is, so that a seed without them is what it was before.
LoadOptions WithBatches(LoadOptions load, std::uint64_t seed) {
  Random random(seed ^ 0x6261746368);
  if (random.Chance(0.35)) load.batches = static_cast<double>(random.Between(50, 400)) / 1'000;
  return load;
}

// And those who watch, of a history that may be short: some come back too late for it.
Random WatchDice(std::uint64_t seed) { return Random(seed ^ 0x7761746368); }

ClusterOptions WithHistory(ClusterOptions options, std::uint64_t seed) {
  Random random = WatchDice(~seed);
  options.history.renew_ms = random.Between(1'000, 5'000);
  if (random.Chance(0.5)) options.history.keep_ms = random.Between(1'000, 20'000);
  if (random.Chance(0.5)) options.history.bytes = random.Between(500, 20'000);
  if (random.Chance(0.3)) options.history.trims_per_slot = random.Between(1, 8);
  return options;
}

// Writes with idempotency keys, in as many seeds.
LoadOptions WithKeyedWrites(LoadOptions load, std::uint64_t seed) {
  Random random(seed ^ 0x6b65796564);
  if (random.Chance(0.35)) load.keyed = static_cast<double>(random.Between(50, 500)) / 1'000;
  return load;
}

// Several keys read at once, in as many. Readers at every replica, in most.
LoadOptions WithManyReads(LoadOptions load, std::uint64_t seed) {
  Random random(seed ^ 0x6d616e79);
  if (random.Chance(0.35)) load.many = static_cast<double>(random.Between(20, 200)) / 1'000;
  load.local_readers = random.Chance(0.85);
  return load;
}

// Transactions, in half of the seeds. They take the place of some plain operations.
LoadOptions WithTransactions(LoadOptions load, std::uint64_t seed) {
  Random random(seed ^ 0x7472616e73616374);
  if (random.Chance(0.5)) return load;
  load.max_think = load.max_think * 3 / 2;
  load.crossing = 0.7;
  TransactionOptions& transactions = load.transactions;
  transactions.max_pause = static_cast<Nanos>(random.Between(400, 1'200)) * kMillis;
  transactions.accounts = random.Between(2, 8);
  transactions.lists = random.Between(2, 6);
  transactions.timeout = milliseconds(random.Between(300, 4'000));
  if (random.Chance(0.7)) transactions.backups = 0.1;
  if (random.Chance(0.5)) transactions.extra_steps = 0.1;
  return load;
}

LoadOptions WithRangesAndLocks(LoadOptions load, std::uint64_t seed) {
  Random random(seed ^ 0x72616e676573);
  load.ranges = random.Chance(0.3);
  load.locks = random.Chance(0.6);
  return load;
}

// Their answers are kept for longer than anything is repeated, and for less than the silence of
// Run::BeSilent. Some shards soon have no room for more.
ClusterOptions WithAnswers(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x616e7377657273);
  options.sessions.idempotency.kept_ms = 600'000;
  options.sessions.unscaled_depth = static_cast<Depth>(seed % 3);  // or no limit would be reached
  if (random.Chance(0.1)) options.sessions.idempotency.bytes = random.Between(300, 5'000);
  if (random.Chance(0.4)) {  // the values that batches read are above their first limit
    options.memory.batch_get_bytes = static_cast<std::uint32_t>(random.Between(1, 8));
    options.memory.batch_answer_bytes = random.Between(100, 5'000);
  }
  return options;
}

// One seed of fifteen runs on files. Drawn apart, so that a seed is the same cluster on both tiers.
ClusterOptions OnStorage(ClusterOptions options, const RunOptions& run) {
  const bool files = Random(run.seed ^ 0x73746f72616765).Below(15) == 0;
  options.storage = run.storage.value_or(files ? Storage::kFiles : Storage::kMemory);
  return options;
}

// Drawn apart, too. Shards of five or one, and caps on the memory of logs and rows.
ClusterOptions WithCopies(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x636f70696573);
  const std::uint64_t kind = random.Below(20);
  if (kind < 3) options.replicas = 5;
  if (kind == 3) options.replicas = 1;
  if (random.Chance(0.15)) options.kept_log_bytes = random.Between(500, 20'000);
  if (random.Chance(0.15)) {
    options.memory.unflushed_bytes = random.Between(2'000, 50'000);
    options.memory.log_tail_bytes = random.Between(0, 50'000);
  }
  if (random.Chance(0.15)) {  // snapshots need the log on disk, and it may not fit there either
    options.flush_bytes = random.Between(500, 4'000);
    options.kept_log_bytes = options.memory.log_tail_bytes = random.Between(0, 2'000);
    options.log_archive_bytes = random.Between(0, 100'000);
    options.min_write_limit = 10'000;
  }
  return options;
}

// The first three machines lie in two zones, so that a shard's first voters are badly spread.
// In some runs, one of the first four wants all shards.
ClusterOptions WithZones(ClusterOptions options, std::uint64_t seed) {
  if (seed % 5 == 0) options.all_shards = static_cast<MachineId>(1 + seed / 5 % 4);
  Random random(seed ^ 0x7a6f6e6573);
  if (random.Chance(0.75)) return options;
  options.zones = "aabcbc";
  if (options.replicas == 3 && random.Chance(0.6)) options.replicas = 4;
  return options;
}

// Drawn apart for the same reason. Shards sleep between two uses, after a while, or never.
ClusterOptions WithSleep(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x736c656570);
  const std::uint64_t kind = random.Below(10);
  if (kind < 2) options.consensus.sleep_after = {};
  if (kind >= 4) options.consensus.sleep_after = milliseconds(random.Between(200, 2'000));
  return options;
}

// And workers that are kept from their work now and then, moves that wait for nearly every slot,
// and pauses that end soon if nobody repeats them.
ClusterOptions WithStalls(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x7374616c6c73);
  if (random.Chance(0.15)) options.hops.stall = 0.0005;
  if (random.Chance(0.15)) options.hops.max_opening = 200 * kMillis;
  if (random.Chance(0.3)) {  // who rests lags by what was open when its leader took over
    options.catch_up_gap = random.Between(2, 8);
    options.consensus.max_inflight = options.catch_up_gap - 1;
  }
  if (random.Chance(0.3)) options.fetch_hold = 1500ms;
  return options;
}

// And rows that have to be read from disk: slowly, out of order, and sometimes without success.
ClusterOptions WithDiskReads(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x7265616473);
  if (random.Chance(0.5)) return options;
  options.disk_times.read_miss = random.Chance(0.5) ? 1 : 0.3;
  options.disk_times.max_read = static_cast<Nanos>(random.Between(100, 10'000)) * kMicros;
  if (random.Chance(0.5)) options.disk_times.read_failure = 0.05;
  return options;
}

// And caches of rows and row heads that hold only a few keys.
ClusterOptions WithSmallCaches(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x636163686573);
  if (random.Chance(0.6)) options.memory.head_cache_bytes = random.Below(1'000);
  if (random.Chance(0.3)) options.memory.row_cache_bytes = random.Below(30'000);
  return options;
}

// And how snapshots travel: in chunks or with the answer, from followers or from leaders only.
ClusterOptions WithSnapshots(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x736e617073686f74);
  const bool together = random.Chance(0.3);
  options.inline_snapshot_bytes = together ? random.Between(1'000, 100'000) : 0;
  options.snapshots_from_followers = random.Chance(0.7);
  return options;
}

// When followers hear that a slot is chosen: with the next Accept, or after a while without one.
ClusterOptions WithAnnouncements(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x616e6e6f756e6365);
  if (random.Chance(0.4)) options.consensus.announce_after = milliseconds(random.Below(100));
  return options;
}

// Leases may be on at some machines only, and change when one is started again, as they do while
// an operator turns them on or off (docs/internals/consensus.md, A5).
ClusterOptions WithMixedLeases(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x6c6561736573);
  options.mixed_leases = options.consensus.leases && random.Chance(0.15);
  return options;
}

// Some clusters start at the previous format level, with nodes of its release and of the newest.
ClusterOptions WithUpgrade(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x75706772616465);
  if (random.Chance(0.7)) return options;
  options.old_release = random.Chance(0.5) ? 0.15 : 0.4;
  options.format_level = kOldestLevel;
  if (random.Chance(0.5)) options.finalize_after = milliseconds(random.Between(0, 5'000));
  return options;
}

// Where nothing else waits for the disk, slow reads keep foreign rows around until clients meet
// them.
ClusterOptions WithSplits(ClusterOptions options, const RunOptions& run) {
  options.splits = run.splits || Random(run.seed ^ 0x73706c697473).Chance(0.4);
  const bool reads_wait = options.disk_times.read_miss > 0 || options.storage == Storage::kFiles;
  if (options.splits && !reads_wait) options.disk_times.max_read = 1'500 * kMillis;
  return options;
}

// In half of the seeds the outside clients cache. Some caches, and some leaders, have little room.
std::uint64_t DrawCacheBytes(std::uint64_t seed) {
  Random random(seed ^ 0x6e656172);
  if (random.Chance(0.5)) return 0;
  return random.Chance(0.3) ? random.Between(2'000, 40'000) : 1'000'000;
}

ClusterOptions WithCachingClients(ClusterOptions options, std::uint64_t seed) {
  Random random(seed ^ 0x686f6c64657273);
  options.caching_clients = DrawCacheBytes(seed) != 0;
  if (random.Chance(0.2)) options.memory.cache_holder_bytes = random.Between(2'000, 12'000);
  return options;
}

}  // namespace

std::size_t DrawWatchers(std::uint64_t seed) {
  Random random = WatchDice(seed);
  return random.Chance(0.35) ? random.Between(2, 6) : 0;
}

LoadOptions LoadOf(Random& random, std::uint64_t seed, bool splits) {
  LoadOptions load = WithKeyedWrites(WithBatches(DrawLoad(random), seed), seed);
  if (splits && Random(seed ^ 0x726570656174).Chance(0.3)) {  // batches repeated across splits
    load.batches = load.keyed = load.crossing = 0.7;
    load.keys = std::max<std::size_t>(load.keys, 8);
  }
  load = WithRangesAndLocks(WithTransactions(WithManyReads(load, seed), seed), seed);
  if (splits) load.transactions.backups *= 2;
  load.bulk = seed % 2 == 1;
  load.cache_bytes = DrawCacheBytes(seed);
  return load;
}

ClusterOptions OptionsOf(Random& random, const RunOptions& run) {
  ClusterOptions options = WithSleep(OnStorage(DrawCluster(random), run), run.seed);
  options = WithStalls(WithZones(WithCopies(std::move(options), run.seed), run.seed), run.seed);
  options = WithHistory(WithSnapshots(std::move(options), run.seed), run.seed);
  options = WithDiskReads(WithAnswers(std::move(options), run.seed), run.seed);
  options = WithUpgrade(WithAnnouncements(std::move(options), run.seed), run.seed);
  options = WithSmallCaches(WithMixedLeases(std::move(options), run.seed), run.seed);
  return WithSplits(WithCachingClients(std::move(options), run.seed), run);
}

}  // namespace decree::sim
