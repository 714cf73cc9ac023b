// The parts that all reports of `decree bench` share. Scripts and bench/report read them as JSON,
// so the name of a member never changes.
#pragma once

#include <boost/describe/class.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "client/cli/output.h"

namespace decree::cli::report {

struct Header {
  std::string benchmark;
  std::string version = DECREE_VERSION;
  json::object machine;
  json::object daemon;  // the options of a local node
};
BOOST_DESCRIBE_STRUCT(Header, (), (benchmark, version, machine, daemon))

struct ClusterSize {
  std::uint64_t nodes = 0;
  std::uint64_t shards = 0;
};
BOOST_DESCRIBE_STRUCT(ClusterSize, (), (nodes, shards))

struct Latency {
  std::uint64_t count = 0;
  double p50_ms = 0;
  double p99_ms = 0;
  double p999_ms = 0;
  double max_ms = 0;
};
BOOST_DESCRIBE_STRUCT(Latency, (), (count, p50_ms, p99_ms, p999_ms, max_ms))

// What was served in an Interval.
struct Traffic {
  std::string phase;
  double from_s = 0;
  double seconds = 0;
  std::uint64_t ops = 0;
  double ops_per_s = 0;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;
  std::uint64_t retries = 0;
  std::uint64_t redirects = 0;
  Latency all;
  Latency reads;
  Latency writes;
  Omittable<Latency> read;
  Omittable<Latency> update;
  Omittable<Latency> insert;
  Omittable<Latency> scan;
  Omittable<Latency> read_modify_write;
  Omittable<double> longest_gap_ms;
  Omittable<std::uint64_t> longest_gap_shard;
  Omittable<std::vector<double>> longest_gaps_ms;
};
BOOST_DESCRIBE_STRUCT(Traffic, (),
                      (phase, from_s, seconds, ops, ops_per_s, failed, unknown, retries, redirects,
                       all, reads, writes, read, update, insert, scan, read_modify_write,
                       longest_gap_ms, longest_gap_shard, longest_gaps_ms))

// Scripts select a target by `target`, which therefore never changes. The texts are for people.
struct Target {
  std::string target;
  std::string target_text;
  std::string wanted;
  std::string wanted_text;
  std::optional<std::variant<double, std::uint64_t>> reached;  // a count stays an integer
  std::string reached_text;
  std::optional<bool> met;  // empty if it was not measured or not judged
  std::string met_text;
};
BOOST_DESCRIBE_STRUCT(Target, (),
                      (target, target_text, wanted, wanted_text, reached, reached_text, met,
                       met_text))

}  // namespace decree::cli::report
