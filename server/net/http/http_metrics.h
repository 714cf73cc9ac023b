// What the HTTP door counts. One object a worker, used on it only; /metrics merges copies.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "kv/base/histogram.h"
#include "server/node/common/node_figures.h"

namespace decree::net {

struct HttpMetrics {
  std::array<std::uint64_t, 600> by_status{};
  Histogram reads;   // GET and HEAD of keys, from the request to its answer
  Histogram writes;  // PUT and DELETE of keys
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t connections = 0;  // open now
  std::uint64_t gave_way = 0;     // idle ones that were closed as others needed their place
  std::uint64_t memory_waits = 0;

  void Merge(const HttpMetrics& other);
};

// Of this process, as the kernel says.
struct ProcessFigures {
  double cpu_seconds = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t open_files = 0;
  std::uint64_t most_files = 0;
  static ProcessFigures Now();
};

// What else a page of metrics tells.
struct NodeFacts {
  double uptime_seconds = 0;
  std::string_view version;
  std::uint64_t node = 0;
  bool ready = false;
  std::int64_t certificate_ends = 0;  // seconds since 1970; 0: there is none
};

// Of the next page which node tells it, and how long requests took: what charts are made of.
std::string RequestTimes(const NodeFacts& facts, const node::HostTimes& times);

// Prometheus text format, version 0.0.4.
std::string ToPrometheus(const HttpMetrics& metrics, const NodeFacts& facts,
                         const node::NodeFigures& figures, const ProcessFigures& process);

}  // namespace decree::net
