// A key with its value and expiry, on its way from a file or a backup into a cluster.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "client/bulk/cluster_time.h"

namespace decree::bulk {

struct Record {
  std::string key;
  std::string value;
  // At most one of these is set; zero means that the record never expires.
  std::int64_t expires_at_ms = 0;    // since 1970
  std::chrono::milliseconds ttl{0};  // from the time of the write
};

// The TTL to write the record with now. Zero: none. Negative: it has expired.
inline std::chrono::milliseconds RemainingTtl(const Record& record, const ClusterTime& time) {
  using std::chrono::milliseconds;
  if (record.expires_at_ms == 0) return record.ttl;
  const milliseconds left(record.expires_at_ms - static_cast<std::int64_t>(time.NowMs()));
  return left.count() == 0 ? milliseconds(-1) : left;
}

}  // namespace decree::bulk
