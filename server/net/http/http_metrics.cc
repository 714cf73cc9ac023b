#include "server/net/http/http_metrics.h"

#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <span>
#include <system_error>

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

std::string Seconds(double seconds) {
  char text[40];
  std::snprintf(text, sizeof text, "%.6f", seconds);
  return text;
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
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;  // the second number
  figures.resident_bytes = pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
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
  text.Family("process_cpu_seconds_total", "counter", "User and system time.");
  text.Sample("process_cpu_seconds_total", Seconds(process.cpu_seconds));
  text.Gauge("process_resident_memory_bytes", "Memory in use.", process.resident_bytes);
  text.Gauge("process_open_fds", "Open files and sockets.", process.open_files);
  text.Gauge("process_max_fds", "The most it may have open.", process.most_files);
}

void AddBuild(Text& text, const NodeFacts& facts) {
  text.Family("decree_build_info", "gauge", "Which version runs as which node.");
  text.Sample("decree_build_info{version=\"" + std::string(facts.version) + "\",node=\"" +
                  std::to_string(facts.node) + "\"}",
              "1");
}

void AddRequests(Text& text, const node::HostTimes& times) {
  const char* const name = "decree_request_duration_seconds";
  text.Family(name, "histogram",
              "From arrival to answer at the shard, by any protocol; under load of every 16th.");
  text.Durations(name, "op=\"read\"", times.reads);
  text.Durations(name, "op=\"write\"", times.writes);
}

void Add(Text& text, const node::HostTimes& times) {
  AddRequests(text, times);
  text.Family("decree_requests_total", "counter", "Reads and writes that shards here were asked.");
  text.Sample("decree_requests_total{op=\"read\"}", std::to_string(times.reads_asked));
  text.Sample("decree_requests_total{op=\"write\"}", std::to_string(times.writes_asked));
  text.Family("decree_elections_won_total", "counter", "By replicas here; hand-overs count, too.");
  text.Sample("decree_elections_won_total", std::to_string(times.elections_won));
  text.DurationFamily("decree_commit_duration_seconds",
                      "From the proposal of a batch of writes until it is chosen.", times.commits);
  text.DurationFamily("decree_apply_duration_seconds",
                      "Of applying what was chosen together to the rows.", times.applies);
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
           "1 while there is a link; it is dialled when there is something to send.",
           [](const PeerFigures& peer) { return static_cast<int>(peer.up); });
  of_peers("decree_peer_losses_total", "counter", "How often a working link was lost.",
           [](const PeerFigures& peer) { return peer.losses; });
  of_peers("decree_peer_protocol", "gauge",
           "The protocol that the link speaks; 0: there was none yet.",
           [](const PeerFigures& peer) { return peer.protocol; });
  of_peers("decree_peer_sent_bytes_total", "counter", "Handed to the network.",
           [](const PeerFigures& peer) { return peer.sent_bytes; });
  of_peers("decree_peer_queued_bytes", "gauge", "That wait for the network.",
           [](const PeerFigures& peer) { return peer.queued_bytes; });
  const char* const round_trip = "decree_peer_round_trip_seconds";
  text.Family(round_trip, "gauge", "To the node and back, as the kernel has seen it lately.");
  for (const PeerFigures& peer : peers) {
    if (peer.round_trip == Duration{}) continue;
    text.Sample(std::string(round_trip) + "{peer=\"" + ToString(peer.node) + "\"}",
                Seconds(std::chrono::duration<double>(peer.round_trip).count()));
  }
}

// Each move counts at one node, which goes on to tell of it when another one leads.
void Add(Text& text, const node::MoveCounts& moves) {
  const std::string name = "decree_moves_total";
  text.Family(name.c_str(), "counter", "Moves that ended while this node led the placement group.");
  text.Sample(name + "{outcome=\"done\"}", std::to_string(moves.done));
  text.Sample(name + "{outcome=\"rolled_back\"}", std::to_string(moves.rolled_back));
  text.DurationFamily("decree_move_duration_seconds", "Of these moves, from decision to end.",
                      moves.durations, kLongBounds);
  text.DurationFamily("decree_move_pause_seconds", "How long writes waited for their switches.",
                      moves.pauses);
}

// Of the placement leader only: the others do not know. Alerts take what any node says.
void Add(Text& text, const node::NodeFigures::Placement& placement) {
  const node::ClusterCounts& cluster = placement.cluster;
  text.Gauge("decree_nodes_up", "Nodes that report.", cluster.nodes_up);
  text.Gauge("decree_nodes", "Nodes of the cluster.", cluster.nodes_total);
  text.Gauge("decree_shards_healthy", "With a leader and all votes.", cluster.shards_healthy);
  text.Gauge("decree_shards_under_replicated", "With fewer live voters than wanted.",
             cluster.shards_under_replicated);
  text.Gauge("decree_shards_leaderless", "That answer nobody now.", cluster.shards_leaderless);
  text.Gauge("decree_shards_missing_copies", "With fewer live copies than wanted.",
             cluster.shards_missing_copies);
  text.Gauge("decree_moves_active", "Moves under way; on the placement leader only.",
             placement.moves);
  text.Gauge("decree_alarms", "As `decree status` shows them; on the placement leader only.",
             placement.alarms);
  text.DurationFamily("decree_plan_duration_seconds",
                      "Of planning moves; on the placement leader only.", placement.plans);
}

void Add(Text& text, const node::NodeFigures& figures) {
  text.Gauge("decree_replicas", "Replicas on this node.", figures.replicas);
  text.Gauge("decree_leaders", "Shards that this node leads.", figures.leaders);
  text.Gauge("decree_replicas_behind", "Replicas that wait for a snapshot.", figures.behind);
  text.Gauge("decree_data_bytes", "Keys and values in all replicas here.", figures.bytes);
  text.Family("decree_move_share", "gauge", "Part of the rate of moves that requests here bear.");
  text.Sample("decree_move_share", Seconds(figures.move_share));
  const auto of_disks = [&](const char* name, const char* type, const char* help, auto value) {
    text.Family(name, type, help);
    for (const node::DiskFigures& disk : figures.disks) {
      text.Sample(std::string(name) + "{disk=\"" + Escaped(disk.path) + "\"}",
                  std::to_string(value(disk)));
    }
  };
  using node::DiskFigures;
  of_disks("decree_disk_capacity_bytes", "gauge", "Size of its file system.",
           [](const DiskFigures& disk) { return disk.capacity_bytes; });
  of_disks("decree_disk_used_bytes", "gauge", "Used on it, by everybody.",
           [](const DiskFigures& disk) { return disk.used_bytes; });
  of_disks("decree_disk_failed", "gauge", "1 once the disk was taken out.",
           [](const DiskFigures& disk) { return static_cast<int>(disk.failed); });
  of_disks("decree_disk_moved_bytes_total", "counter", "Rows that moves copied or compared.",
           [](const DiskFigures& disk) { return disk.moved_bytes; });
  of_disks("decree_disk_log_bytes_total", "counter", "Written to the log that all shards share.",
           [](const DiskFigures& disk) { return disk.counts.log_bytes; });
  of_disks("decree_disk_flushed_bytes_total", "counter", "Rows written from memory to tables.",
           [](const DiskFigures& disk) { return disk.counts.flushed_bytes; });
  of_disks("decree_disk_compacted_bytes_total", "counter", "Tables written to merge others.",
           [](const DiskFigures& disk) { return disk.counts.compacted_bytes; });
  of_disks("decree_disk_pending_compaction_bytes", "gauge", "Of tables that wait to be merged.",
           [](const DiskFigures& disk) { return disk.counts.pending_bytes; });
  of_disks("decree_disk_stalls_total", "counter",
           "How often a shard turned writes away as its rows could not keep up.",
           [](const DiskFigures& disk) { return disk.counts.stalls; });
  of_disks("decree_disk_unflushed_bytes", "gauge",
           "Rows that are in memory only; the log has them.",
           [](const DiskFigures& disk) { return disk.counts.unflushed_bytes; });
  of_disks("decree_disk_cached_bytes", "gauge", "Rows and indexes in the block cache.",
           [](const DiskFigures& disk) { return disk.counts.cached_bytes; });
  text.Family("decree_disk_sync_duration_seconds", "histogram",
              "One write to the log and its fdatasync, for all that waited.");
  for (const DiskFigures& disk : figures.disks) {
    text.Durations("decree_disk_sync_duration_seconds", "disk=\"" + Escaped(disk.path) + "\"",
                   disk.counts.syncs);
  }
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
  text.Family("decree_ready", "gauge", "1 while /readyz answers 200.");
  text.Sample("decree_ready", facts.ready ? "1" : "0");
  if (facts.certificate_ends != 0) {
    const char* const name = "decree_tls_certificate_expiry_timestamp_seconds";
    text.Family(name, "gauge", "When this node's certificate ends, since 1970.");
    text.Sample(name, std::to_string(facts.certificate_ends));
  }
  text.Family("decree_uptime_seconds", "gauge", "Since the HTTP port was opened.");
  text.Sample("decree_uptime_seconds", Seconds(facts.uptime_seconds));
  text.Family("decree_http_requests_total", "counter", "Answers by status.");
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
              "Idle connections closed to make room for others.");
  text.Sample("decree_http_idle_closed_total", std::to_string(metrics.gave_way));
  text.Family("decree_http_kv_duration_seconds", "histogram",
              "Time from a request for a key to its answer.");
  text.Durations("decree_http_kv_duration_seconds", "op=\"read\"", metrics.reads);
  text.Durations("decree_http_kv_duration_seconds", "op=\"write\"", metrics.writes);
  Add(text, figures);
  Add(text, process);
  return text.Take();
}

}  // namespace decree::net
