#include "server/net/http/http_metrics.h"

#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <span>
#include <system_error>

#include "kv/base/c_locale.h"

namespace decree::net {
namespace {

struct Bound {
  const char* label;
  std::int64_t ns;
};
constexpr Bound kBounds[] = {
    {"0.0001", 100'000},   {"0.00025", 250'000},   {"0.0005", 500'000},   {"0.001", 1'000'000},
    {"0.0025", 2'500'000}, {"0.005", 5'000'000},   {"0.01", 10'000'000},  {"0.025", 25'000'000},
    {"0.05", 50'000'000},  {"0.1", 100'000'000},   {"0.25", 250'000'000}, {"0.5", 500'000'000},
    {"1", 1'000'000'000},  {"2.5", 2'500'000'000}, {"5", 5'000'000'000},
};

// Of what takes as long as moves do.
constexpr Bound kLongBounds[] = {
    {"1", 1'000'000'000},       {"5", 5'000'000'000},         {"15", 15'000'000'000},
    {"60", 60'000'000'000},     {"300", 300'000'000'000},     {"900", 900'000'000'000},
    {"3600", 3600'000'000'000}, {"14400", 14400'000'000'000},
};

std::string Seconds(double seconds) { return FormatDecimal(seconds, 6); }

// Not through a stream, whose descriptor a program that is started meanwhile would inherit.
std::uint64_t ResidentPages() {
  std::FILE* const file = std::fopen("/proc/self/statm", "re");
  if (file == nullptr) return 0;
  unsigned long pages = 0;
  const bool read = std::fscanf(file, "%*u %lu", &pages) == 1;
  std::fclose(file);
  return read ? pages : 0;
}

// A label's value: backslashes, quotes and line ends are escaped.
std::string Escaped(const std::string& value) {
  std::string escaped;
  for (const char c : value) {
    if (c == '\\' || c == '"') escaped += '\\';
    escaped += c == '\n' ? std::string("\\n") : std::string(1, c);
  }
  return escaped;
}

class Text {
 public:
  void Family(const char* name, const char* type, const char* help) {
    out_ += std::string("# HELP ") + name + " " + help + "\n# TYPE " + name + " " + type + "\n";
  }
  void Sample(const std::string& series, const std::string& value) {
    out_ += series + " " + value + "\n";
  }
  void Gauge(const char* name, const char* help, std::uint64_t value) {
    Family(name, "gauge", help);
    Sample(name, std::to_string(value));
  }
  // `label`: such as op="read"; empty: none.
  void Durations(const std::string& name, const std::string& label, const Histogram& histogram,
                 std::span<const Bound> bounds = kBounds) {
    const std::string begin = name + "_bucket{" + label + (label.empty() ? "" : ",") + "le=\"";
    const std::string labels = label.empty() ? "" : "{" + label + "}";
    for (const Bound& bound : bounds) {
      Sample(begin + bound.label + "\"}", std::to_string(histogram.CountUpTo(bound.ns)));
    }
    Sample(begin + "+Inf\"}", std::to_string(histogram.count()));
    Sample(name + "_sum" + labels, Seconds(static_cast<double>(histogram.sum()) * 1e-9));
    Sample(name + "_count" + labels, std::to_string(histogram.count()));
  }
  void DurationFamily(const char* name, const char* help, const Histogram& histogram,
                      std::span<const Bound> bounds = kBounds) {
    Family(name, "histogram", help);
    Durations(name, "", histogram, bounds);
  }
  std::string Take() { return std::move(out_); }

 private:
  std::string out_;
};

}  // namespace

void HttpMetrics::Merge(const HttpMetrics& other) {
  for (std::size_t i = 0; i < by_status.size(); ++i) by_status[i] += other.by_status[i];
  reads.Merge(other.reads);
  writes.Merge(other.writes);
  bytes_in += other.bytes_in;
  bytes_out += other.bytes_out;
  connections += other.connections;
  gave_way += other.gave_way;
  memory_waits += other.memory_waits;
}

ProcessFigures ProcessFigures::Now() {
  ProcessFigures figures;
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0) {
    const auto seconds = [](const timeval& t) {
      return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) * 1e-6;
    };
    figures.cpu_seconds = seconds(usage.ru_utime) + seconds(usage.ru_stime);
  }
  figures.resident_bytes = ResidentPages() * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  std::error_code none;
  for (std::filesystem::directory_iterator fd("/proc/self/fd", none), end; fd != end;
       fd.increment(none)) {
    ++figures.open_files;
  }
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0) figures.most_files = files.rlim_cur;
  return figures;
}

namespace {

void Add(Text& text, const ProcessFigures& process) {
  text.Family("process_cpu_seconds_total", "counter", "User and system CPU time of the process.");
  text.Sample("process_cpu_seconds_total", Seconds(process.cpu_seconds));
  text.Gauge("process_resident_memory_bytes", "Resident memory of the process.",
             process.resident_bytes);
  text.Gauge("process_open_fds", "Open files and sockets.", process.open_files);
  text.Gauge("process_max_fds", "Limit on open files and sockets.", process.most_files);
}

void AddBuild(Text& text, const NodeFacts& facts) {
  text.Family("decree_build_info", "gauge", "Version and identity of this node, as labels.");
  text.Sample("decree_build_info{version=\"" + std::string(facts.version) + "\",node=\"" +
                  std::to_string(facts.node) + "\"}",
              "1");
}

void AddRequests(Text& text, const node::HostTimes& times) {
  const char* const name = "decree_request_duration_seconds";
  text.Family(
      name, "histogram",
      "Request latency at the shard, over all protocols. Under load, 1 in 16 requests is sampled.");
  text.Durations(name, "op=\"read\"", times.reads);
  text.Durations(name, "op=\"write\"", times.writes);
}

void Add(Text& text, const node::ReadSnapshotFigures& figures) {
  const auto seconds = [](Duration time) {
    return Seconds(std::chrono::duration<double>(time).count());
  };
  text.Family("decree_read_snapshots", "gauge", "Read snapshots of which this node holds views.");
  text.Sample("decree_read_snapshots", std::to_string(figures.snapshots));
  text.Family("decree_read_snapshot_oldest_seconds", "gauge", "Age of the oldest of them.");
  text.Sample("decree_read_snapshot_oldest_seconds", seconds(figures.oldest_age));
  text.Family("decree_read_snapshot_memory_bytes", "gauge",
              "Recent writes that they keep in memory.");
  text.Sample("decree_read_snapshot_memory_bytes", std::to_string(figures.pinned_bytes));
  text.Family("decree_read_snapshot_limit_usage_ratio", "gauge",
              "Fraction of one of this node's limits on snapshots that they use.");
  for (std::size_t i = 0; i < figures.limits.size(); ++i) {
    const std::string name = node::kSnapshotLimits.at(i);
    text.Sample("decree_read_snapshot_limit_usage_ratio{limit=\"" + name + "\"}",
                FormatDecimal(static_cast<double>(figures.limits.at(i)) / 100, 2));
  }
  text.Family("decree_read_snapshot_pauses_total", "counter",
              "Times that leaders on this node paused writes for a read snapshot or a backup.");
  text.Sample("decree_read_snapshot_pauses_total", std::to_string(figures.pauses));
  text.Family("decree_read_snapshot_pause_seconds_total", "counter", "Length of those pauses.");
  text.Sample("decree_read_snapshot_pause_seconds_total", seconds(figures.paused));
}

void Add(Text& text, const node::HostTimes& times) {
  AddRequests(text, times);
  text.Family("decree_requests_total", "counter",
              "Read and write requests received by shards on this node.");
  text.Sample("decree_requests_total{op=\"read\"}", std::to_string(times.reads_asked));
  text.Sample("decree_requests_total{op=\"write\"}", std::to_string(times.writes_asked));
  text.Family("decree_elections_won_total", "counter",
              "Elections won by replicas on this node, including leadership transfers.");
  text.Sample("decree_elections_won_total", std::to_string(times.elections_won));
  text.Family("decree_follower_reads_total", "counter",
              "Linearizable reads that followers on this node answered.");
  text.Sample("decree_follower_reads_total", std::to_string(times.follower_reads));
  text.Family("decree_read_lease_waits_total", "counter",
              "Writes that had a quorum and still waited for the holder of a read lease.");
  text.Sample("decree_read_lease_waits_total", std::to_string(times.writes_delayed_by_holders));
  text.Family("decree_cache_revocations_total", "counter",
              "Keys that leaders on this node revoked from the cache of a client.");
  text.Sample("decree_cache_revocations_total", std::to_string(times.cache_revocations));
  text.Family("decree_cache_waits_total", "counter",
              "Writes that waited for a client to drop a key from its cache.");
  text.Sample("decree_cache_waits_total", std::to_string(times.cache_waits));
  text.Family("decree_transactions_total", "counter",
              "Batches across shards that this node coordinated.");
  text.Sample("decree_transactions_total", std::to_string(times.transactions));
  text.Family("decree_transaction_retries_total", "counter",
              "Attempts of batches across shards that were repeated.");
  text.Sample("decree_transaction_retries_total", std::to_string(times.transaction_retries));
  text.Family("decree_lock_waits_total", "counter",
              "Times that a request waited for the lock of a transaction.");
  text.Sample("decree_lock_waits_total", std::to_string(times.lock_waits));
  text.Family("decree_swept_keys_total", "counter",
              "Keys that leaders on this node removed because a split gave them to another shard.");
  text.Sample("decree_swept_keys_total", std::to_string(times.swept_keys));
  text.Family("decree_archived_log_bytes_total", "counter",
              "Bytes of log that were kept on disk for the receiver of a snapshot.");
  text.Sample("decree_archived_log_bytes_total", std::to_string(times.archived_log_bytes));
  text.Family("decree_repeated_snapshots_total", "counter",
              "Times that a replica needed another snapshot before it had caught up.");
  text.Sample("decree_repeated_snapshots_total", std::to_string(times.repeated_snapshots));
  text.Family("decree_repaired_replicas_total", "counter",
              "Damaged replicas that were rebuilt in place from a snapshot.");
  text.Sample("decree_repaired_replicas_total", std::to_string(times.repaired_replicas));
  text.DurationFamily("decree_commit_duration_seconds",
                      "Time from proposing a batch of writes until it is committed.",
                      times.commits);
  text.DurationFamily("decree_apply_duration_seconds",
                      "Time to apply one batch of committed slots to the state machine.",
                      times.applies);
  text.DurationFamily("decree_worker_delay_seconds",
                      "How late a worker ran a due task, sampled while requests arrive.",
                      times.worker_delays);
}

void AddPeers(Text& text, const std::vector<node::PeerFigures>& peers) {
  const auto of_peers = [&](const char* name, const char* type, const char* help, auto value) {
    text.Family(name, type, help);
    for (const node::PeerFigures& peer : peers) {
      text.Sample(std::string(name) + "{peer=\"" + ToString(peer.node) + "\"}",
                  std::to_string(value(peer)));
    }
  };
  using node::PeerFigures;
  of_peers("decree_peer_up", "gauge",
           "1 while connected to the peer. Connections are opened on demand.",
           [](const PeerFigures& peer) { return static_cast<int>(peer.up); });
  of_peers("decree_peer_losses_total", "counter",
           "Established connections to the peer that were lost.",
           [](const PeerFigures& peer) { return peer.losses; });
  of_peers("decree_peer_protocol", "gauge",
           "Protocol version negotiated with the peer, or 0 before the first connection.",
           [](const PeerFigures& peer) { return peer.protocol; });
  of_peers("decree_peer_sent_bytes_total", "counter", "Bytes sent to the peer.",
           [](const PeerFigures& peer) { return peer.sent_bytes; });
  of_peers("decree_peer_queued_bytes", "gauge", "Bytes queued for sending to the peer.",
           [](const PeerFigures& peer) { return peer.queued_bytes; });
  const char* const round_trip = "decree_peer_round_trip_seconds";
  text.Family(round_trip, "gauge",
              "Recent TCP round-trip time to the peer, as estimated by the kernel.");
  for (const PeerFigures& peer : peers) {
    if (peer.round_trip == Duration{}) continue;
    text.Sample(std::string(round_trip) + "{peer=\"" + ToString(peer.node) + "\"}",
                Seconds(std::chrono::duration<double>(peer.round_trip).count()));
  }
}

void AddBackgroundWork(Text& text, const std::vector<node::DiskFigures>& disks) {
  const auto of_disks = [&](const char* name, const char* type, const char* help, auto value) {
    text.Family(name, type, help);
    for (const node::DiskFigures& disk : disks) {
      text.Sample(std::string(name) + "{disk=\"" + Escaped(disk.path) + "\"}",
                  Seconds(value(disk.counts)));
    }
  };
  using store::DiskCounts;
  using InSeconds = std::chrono::duration<double>;
  of_disks("decree_disk_background_share", "gauge",
           "Seconds per second that background work may run: 0.125 to 4, which is full speed.",
           [](const DiskCounts& counts) { return counts.background_share; });
  of_disks("decree_disk_background_running_seconds_total", "counter",
           "Time that flushes, compactions, snapshots, digests and deletions have run.",
           [](const DiskCounts& counts) { return InSeconds(counts.background_running).count(); });
  of_disks("decree_disk_background_paused_seconds_total", "counter",
           "Time that background work has paused for requests.",
           [](const DiskCounts& counts) { return InSeconds(counts.background_paused).count(); });
}

// Each move counts at one node, which goes on to tell of it when another one leads.
void Add(Text& text, const node::MoveCounts& moves) {
  const std::string name = "decree_moves_total";
  text.Family(name.c_str(), "counter", "Moves that ended while this node led the placement group.");
  text.Sample(name + "{outcome=\"done\"}", std::to_string(moves.done));
  text.Sample(name + "{outcome=\"rolled_back\"}", std::to_string(moves.rolled_back));
  const std::string splits = "decree_splits_total";
  text.Family(splits.c_str(), "counter", "Those of decree_moves_total that were splits.");
  text.Sample(splits + "{outcome=\"done\"}", std::to_string(moves.splits_done));
  text.Sample(splits + "{outcome=\"rolled_back\"}", std::to_string(moves.splits_rolled_back));
  text.DurationFamily("decree_move_duration_seconds", "Time from the start to the end of a move.",
                      moves.durations, kLongBounds);
  text.DurationFamily("decree_move_pause_seconds",
                      "Time for which writes were paused during the cutover of a move.",
                      moves.pauses);
}

// Of the placement leader only: the others do not know. Alerts take what any node says.
void Add(Text& text, const node::NodeFigures::Placement& placement) {
  const node::ClusterCounts& cluster = placement.cluster;
  text.Gauge("decree_nodes_up", "Nodes that are up and reporting to the placement leader.",
             cluster.nodes_up);
  text.Gauge("decree_nodes", "Nodes in the cluster, excluding removed nodes.", cluster.nodes_total);
  text.Gauge("decree_shards_healthy", "Shards with a leader and all voters live.",
             cluster.shards_healthy);
  text.Gauge("decree_shards_unavailable", "Shards whose usable voters are no majority.",
             cluster.shards_unavailable);
  text.Gauge("decree_shards_under_replicated", "Shards with fewer live voters than the target.",
             cluster.shards_under_replicated);
  text.Gauge("decree_shards_leaderless", "Shards without a leader.", cluster.shards_leaderless);
  text.Gauge("decree_shards_sweeping",
             "Shards whose counters still include keys that a split gave away.",
             cluster.shards_sweeping);
  text.Gauge("decree_shards_compacting",
             "Shards with a replica that still stores keys that a split gave away.",
             cluster.shards_compacting);
  text.Gauge("decree_shards_missing_copies",
             "Shards with fewer live replicas than the target, counting learners.",
             cluster.shards_missing_copies);
  text.Gauge("decree_shards_diverged", "Shards whose replicas differed at their last comparison.",
             cluster.shards_diverged);
  text.Gauge("decree_shards_zone_majority",
             "Shards, with the placement group, in which one zone holds most voters needlessly.",
             cluster.shards_zone_majority);
  text.Gauge("decree_shards_all_shards_majority",
             "Shards in which nodes with all_shards hold most voters, although others could.",
             cluster.shards_all_shards_majority);
  text.Gauge("decree_nodes_unhealthy", "Nodes that are slow, unsteady or on probation.",
             cluster.nodes_unhealthy);
  text.Family("decree_failures_tolerated", "gauge",
              "Further voters that every group can lose, or -1 if one cannot write.");
  text.Sample("decree_failures_tolerated", std::to_string(cluster.failures_tolerated));
  text.Gauge("decree_replicas_stale",
             "Replicas on restored disks that do not vote until they are replaced.",
             cluster.replicas_stale);
  text.Family("decree_comparisons_total", "counter",
              "Comparisons of a shard's replicas that this node completed as placement leader.");
  text.Sample("decree_comparisons_total", std::to_string(placement.comparisons));
  text.Gauge("decree_moves_active", "Moves in progress. Reported by the placement leader only.",
             placement.moves);
  text.Gauge("decree_moves_throttling",
             "Moves that are slowing their shard's writers. Reported by the placement leader only.",
             placement.throttling_moves);
  text.Gauge("decree_alarms",
             "Alarms of the kinds without their own metric. Reported by the placement leader only.",
             placement.alarms);
  text.DurationFamily("decree_plan_duration_seconds",
                      "Time to compute a rebalancing plan. Reported by the placement leader only.",
                      placement.plans);
}

void Add(Text& text, const std::vector<node::LimitUsage>& limits) {
  text.Family("decree_shard_limit_usage_ratio", "gauge",
              "Highest fraction of a per-shard limit that a replica on this node uses.");
  for (std::size_t i = 0; i < limits.size(); ++i) {
    const std::string name = node::kShardLimits.at(i).name;
    text.Sample("decree_shard_limit_usage_ratio{limit=\"" + name + "\"}",
                FormatDecimal(limits[i].percent / 100.0, 2));
  }
}

void Add(Text& text, const node::RememberedResponses& remembered) {
  text.Gauge("decree_sessions", "Client sessions in all replicas on this node.",
             remembered.sessions);
  text.Gauge(
      "decree_session_bytes",
      "Size of the sessions and their unacknowledged responses in all replicas on this node.",
      remembered.session_bytes);
  text.Gauge(
      "decree_idempotency_bytes",
      "Size of the results kept for idempotency keys and batches across shards on this node.",
      remembered.idempotency_bytes);
}

// A node that has stopped leading keeps its time, which is never later than its successor's.
void Add(Text& text, const node::BackupStatus& backup) {
  if (backup.config.location.empty()) return;
  const auto sample = [&text](const char* name, const char* type, const char* help,
                              const std::string& value) {
    text.Family(name, type, help);
    text.Sample(name, value);
  };
  sample("decree_backup_last_success_timestamp_seconds", "gauge",
         "Time of the newest backup known to this node, in seconds since the Unix epoch, or 0.",
         FormatDecimal(static_cast<double>(backup.state.time_ms) / 1000, 3));
  sample("decree_backup_interval_seconds", "gauge", "Interval between scheduled backups.",
         FormatDecimal(std::chrono::duration<double>(backup.config.every).count(), 3));
  sample("decree_backup_failures_total", "counter", "Scheduled backups that failed on this node.",
         std::to_string(backup.state.failures));
  sample("decree_backup_uploaded_bytes_total", "counter",
         "Bytes that this node uploaded for scheduled backups.",
         std::to_string(backup.state.uploaded_bytes));
}

void Add(Text& text, const node::NodeFigures& figures) {
  Add(text, figures.limits);
  text.Gauge("decree_replicas", "Replicas on this node.", figures.replicas);
  text.Gauge("decree_leaders", "Shards that this node leads.", figures.leaders);
  text.Gauge("decree_replicas_behind", "Replicas on this node that are waiting for a snapshot.",
             figures.behind);
  text.Gauge("decree_data_bytes", "Size of the keys and values in all replicas on this node.",
             figures.bytes);
  text.Family("decree_move_share", "gauge",
              "Fraction of the time that moves may run on the most throttled disk of this node.");
  text.Sample("decree_move_share", Seconds(figures.move_share));
  text.Family("decree_clock_skew_seconds", "gauge",
              "How far this node's wall clock is ahead of the majority's; negative if behind.");
  text.Sample("decree_clock_skew_seconds",
              Seconds(static_cast<double>(figures.clock_skew_ms) / 1000));
  const auto of_disks = [&](const char* name, const char* type, const char* help, auto value) {
    text.Family(name, type, help);
    for (const node::DiskFigures& disk : figures.disks) {
      text.Sample(std::string(name) + "{disk=\"" + Escaped(disk.path) + "\"}",
                  std::to_string(value(disk)));
    }
  };
  using node::DiskFigures;
  of_disks("decree_disk_capacity_bytes", "gauge", "Size of the disk's file system.",
           [](const DiskFigures& disk) { return disk.capacity_bytes; });
  of_disks("decree_disk_used_bytes", "gauge",
           "Space used on the disk's file system, including by other programs.",
           [](const DiskFigures& disk) { return disk.used_bytes; });
  of_disks("decree_disk_failed", "gauge", "1 if the disk has failed and is out of service.",
           [](const DiskFigures& disk) { return static_cast<int>(disk.failed); });
  of_disks("decree_disk_full", "gauge", "1 if only the reserve is left on the disk.",
           [](const DiskFigures& disk) { return static_cast<int>(disk.full); });
  of_disks("decree_disk_moved_bytes_total", "counter",
           "Bytes of replica data that moves copied or verified.",
           [](const DiskFigures& disk) { return disk.moved_bytes; });
  of_disks("decree_disk_log_bytes_total", "counter",
           "Bytes written to the disk's shared write-ahead log.",
           [](const DiskFigures& disk) { return disk.counts.log_bytes; });
  of_disks("decree_disk_flushed_bytes_total", "counter",
           "Bytes of replica data flushed from memory to table files.",
           [](const DiskFigures& disk) { return disk.counts.flushed_bytes; });
  of_disks("decree_disk_compacted_bytes_total", "counter", "Bytes written by compactions.",
           [](const DiskFigures& disk) { return disk.counts.compacted_bytes; });
  of_disks("decree_disk_pending_compaction_bytes", "gauge",
           "Bytes of table files awaiting compaction.",
           [](const DiskFigures& disk) { return disk.counts.pending_bytes; });
  of_disks("decree_disk_stalls_total", "counter",
           "Write stalls: times a shard rejected writes because its database could not keep up.",
           [](const DiskFigures& disk) { return disk.counts.stalls; });
  of_disks("decree_disk_background_reads_total", "counter",
           "Reads handed to the read threads: page cache misses and long scans.",
           [](const DiskFigures& disk) { return disk.counts.background_reads; });
  of_disks(
      "decree_disk_unflushed_bytes", "gauge",
      "Bytes of replica data in memory and in the write-ahead log, but not yet in table files.",
      [](const DiskFigures& disk) { return disk.counts.unflushed_bytes; });
  of_disks("decree_disk_cached_bytes", "gauge", "Bytes of data and indexes in the block cache.",
           [](const DiskFigures& disk) { return disk.counts.cached_bytes; });
  text.Family("decree_disk_sync_duration_seconds", "histogram",
              "Time for one group commit to the write-ahead log, including fdatasync.");
  for (const DiskFigures& disk : figures.disks) {
    text.Durations("decree_disk_sync_duration_seconds", "disk=\"" + Escaped(disk.path) + "\"",
                   disk.counts.syncs);
  }
  AddBackgroundWork(text, figures.disks);
  AddPeers(text, figures.peers);
  Add(text, figures.times);
  Add(text, figures.ended_moves);
  if (figures.placement) Add(text, *figures.placement);
}

}  // namespace

std::string RequestTimes(const NodeFacts& facts, const node::HostTimes& times) {
  Text text;
  AddBuild(text, facts);
  AddRequests(text, times);
  return text.Take();
}

std::string ToPrometheus(const HttpMetrics& metrics, const NodeFacts& facts,
                         const node::NodeFigures& figures, const ProcessFigures& process) {
  Text text;
  AddBuild(text, facts);
  text.Family("decree_ready", "gauge", "1 while /readyz returns 200.");
  text.Sample("decree_ready", facts.ready ? "1" : "0");
  if (facts.certificate_ends != 0) {
    const char* const name = "decree_tls_certificate_expiry_timestamp_seconds";
    text.Family(name, "gauge",
                "Expiry time of this node's certificate, in seconds since the Unix epoch.");
    text.Sample(name, std::to_string(facts.certificate_ends));
  }
  text.Family("decree_uptime_seconds", "gauge", "Time since the HTTP port was opened.");
  text.Sample("decree_uptime_seconds", Seconds(facts.uptime_seconds));
  text.Family("decree_http_requests_total", "counter", "HTTP responses by status code.");
  for (std::size_t status = 0; status < metrics.by_status.size(); ++status) {
    if (metrics.by_status[status] == 0) continue;
    text.Sample("decree_http_requests_total{code=\"" + std::to_string(status) + "\"}",
                std::to_string(metrics.by_status[status]));
  }
  text.Family("decree_http_received_bytes_total", "counter", "Bytes read from HTTP clients.");
  text.Sample("decree_http_received_bytes_total", std::to_string(metrics.bytes_in));
  text.Family("decree_http_sent_bytes_total", "counter", "Bytes written to HTTP clients.");
  text.Sample("decree_http_sent_bytes_total", std::to_string(metrics.bytes_out));
  text.Family("decree_http_connections", "gauge", "Open HTTP connections.");
  text.Sample("decree_http_connections", std::to_string(metrics.connections));
  text.Family("decree_http_idle_closed_total", "counter",
              "Idle HTTP connections closed to admit new ones.");
  text.Sample("decree_http_idle_closed_total", std::to_string(metrics.gave_way));
  text.Family("decree_http_memory_waits_total", "counter",
              "Large HTTP requests that had to wait for memory.");
  text.Sample("decree_http_memory_waits_total", std::to_string(metrics.memory_waits));
  text.Family("decree_http_kv_duration_seconds", "histogram",
              "Latency of single-key HTTP requests.");
  text.Durations("decree_http_kv_duration_seconds", "op=\"read\"", metrics.reads);
  text.Durations("decree_http_kv_duration_seconds", "op=\"write\"", metrics.writes);
  Add(text, figures);
  Add(text, figures.remembered);
  text.Gauge("decree_memory_budget_bytes", "Memory budget of this node, or 0 if it has none.",
             figures.memory_budget_bytes);
  text.Gauge("decree_cache_holders", "Caching clients, counted once for each shard that they use.",
             figures.cache_holders);
  text.Gauge("decree_cache_holder_bytes", "Memory that records which client caches which key.",
             figures.cache_holder_bytes);
  text.Gauge("decree_row_cache_bytes", "Memory that the row cache uses.", figures.row_cache.bytes);
  text.Family("decree_row_cache_hits_total", "counter", "Lookups that the row cache answered.");
  text.Sample("decree_row_cache_hits_total", std::to_string(figures.row_cache.hits));
  text.Family("decree_row_cache_misses_total", "counter", "Lookups that missed the row cache.");
  text.Sample("decree_row_cache_misses_total", std::to_string(figures.row_cache.misses));
  text.Family("decree_local_reads_total", "counter",
              "Reads that ran on the calling thread of an embedding program.");
  text.Sample("decree_local_reads_total", std::to_string(figures.direct_reads));
  Add(text, figures.read_snapshots);
  Add(text, figures.backup);
  Add(text, process);
  return text.Take();
}

}  // namespace decree::net
