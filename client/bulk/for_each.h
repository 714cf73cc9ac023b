// Does something so many times, a window of them at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>

#include "client/bulk/progress.h"
#include "client/bulk/window.h"
#include "decree/result.h"

namespace decree::bulk {

// Starts once for each number below `count`; `done` is called on any thread. What failed first, if
// anything did. Ctrl-C ends it early.
inline Status ForEach(
    std::uint64_t count, std::size_t places,
    const std::function<void(std::uint64_t number, std::function<void(Status)> done)>& start) {
  Window window(places);
  std::mutex mutex;
  Status first;
  for (std::uint64_t i = 0; i < count && !Interrupted(); ++i) {
    window.Acquire();
    start(i, [&](const Status& done) {
      if (!done) {
        const std::lock_guard lock(mutex);
        if (first) first = done;
      }
      window.Release();
    });
  }
  window.Drain();
  return Interrupted() ? Status(GivenUp()) : first;
}

}  // namespace decree::bulk
