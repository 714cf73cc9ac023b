// The report of `decree bench put|get|ycsb|txn`.
#pragma once

#include "bench/cluster/results/report.h"

namespace decree::cli::report {

// One figure over several runs.
struct Range {
  double median = 0;
  double least = 0;
  double most = 0;
};
BOOST_DESCRIBE_STRUCT(Range, (), (median, least, most))

struct ServeRun : Traffic {
  double load_cpu_us_per_op = 0;
  Omittable<double> server_cpu_us_per_op;
  Omittable<double> disk_bytes_per_byte_put;
  // Of transfers:
  Omittable<std::uint64_t> least_served;
  Omittable<double> rate_to_puts;
  Omittable<double> p50_to_puts;
};
BOOST_DESCRIBE_STRUCT(ServeRun, (Traffic),
                      (load_cpu_us_per_op, server_cpu_us_per_op, disk_bytes_per_byte_put,
                       least_served, rate_to_puts, p50_to_puts))

// One workload at one pace.
struct ServeCase {
  std::string workload;
  Omittable<std::vector<ServeRun>> runs;
  Omittable<std::uint64_t> in_flight;
  Omittable<double> rate;
  Range ops_per_s;
  Omittable<Range> failed;
  Omittable<Range> server_cpu_us_per_op;
  Omittable<Range> load_cpu_us_per_op;
  Omittable<Range> disk_bytes_per_byte_put;
  Omittable<Range> least_served;
  Omittable<Range> rate_to_puts;
  Omittable<Range> p50_to_puts;
  Omittable<Range> p50_ms;
  Omittable<Range> p99_ms;
  Omittable<Range> p999_ms;
  // With --cache:
  Omittable<Range> hit_percent;
  Omittable<Range> p50_us;
  Omittable<Range> p99_us;
  Omittable<Range> rate_to_uncached;
};
BOOST_DESCRIBE_STRUCT(ServeCase, (),
                      (workload, runs, in_flight, rate, ops_per_s, failed, server_cpu_us_per_op,
                       load_cpu_us_per_op, disk_bytes_per_byte_put, least_served, rate_to_puts,
                       p50_to_puts, p50_ms, p99_ms, p999_ms, hit_percent, p50_us, p99_us,
                       rate_to_uncached))

struct ServeCluster : ClusterSize {
  Omittable<bool> started_for_it;
};
BOOST_DESCRIBE_STRUCT(ServeCluster, (ClusterSize), (started_for_it))

struct ServeSettings {
  std::uint64_t keys = 0;
  std::uint64_t value_bytes = 0;
  double seconds = 0;
  double warm_up = 0;
  Omittable<std::string> protocol;
  std::uint32_t runs = 0;
  Omittable<std::uint64_t> cache_bytes;
};
BOOST_DESCRIBE_STRUCT(ServeSettings, (),
                      (keys, value_bytes, seconds, warm_up, protocol, runs, cache_bytes))

struct BankAudit {
  std::uint64_t accounts = 0;
  std::int64_t total = 0;
  std::int64_t expected_total = 0;
};
BOOST_DESCRIBE_STRUCT(BankAudit, (), (accounts, total, expected_total))

struct Serve : Header {
  ServeCluster cluster;
  ServeSettings settings;
  std::vector<ServeCase> results;
  Omittable<BankAudit> bank;
};
BOOST_DESCRIBE_STRUCT(Serve, (Header), (cluster, settings, results, bank))

}  // namespace decree::cli::report
