// How reads of rows go wrong on a test disk. By default every row is in memory and no read fails.
#pragma once

#include <functional>

#include "kv/base/executor.h"

namespace decree::store {

struct ReadFaults {
  // Whether a non-blocking read would have to wait for the disk.
  std::function<bool()> misses = [] { return false; };
  // Whether a background read fails with kBusy, as it does when too many files are open.
  std::function<bool()> fails = [] { return false; };
  // Runs a step of a background read: the read, then its completion. Empty: as other jobs are run.
  std::function<void(Task)> run;
};

}  // namespace decree::store
