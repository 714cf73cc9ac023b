// Tells from a disk's counts whether its log syncs are slow, rather than one of them having been.
#pragma once

#include <cstdint>

#include "kv/base/time.h"
#include "kv/fs/disk_counts.h"

namespace decree::node {

class SlowDiskDetector {
 public:
  // To be called regularly. Returns how long a sync takes if the disk is slow, and otherwise zero.
  Duration Observe(Instant now, const store::DiskCounts& counts);

 private:
  std::uint64_t syncs_ = 0;  // as of the last call
  Duration sync_time_{};
  // The unbroken run of slow syncs that ends with the latest one.
  Duration slow_time_{};
  Duration slow_mean_{};
  Instant slow_at_;
};

}  // namespace decree::node
