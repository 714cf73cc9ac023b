#include "client/backup/objects/pause.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "kv/base/interrupt.h"
#include "kv/base/process_exit.h"

namespace decree::objects {

Status SleepUnlessInterrupted(Duration duration) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point end = Clock::now() + duration;
  for (Clock::time_point now = Clock::now(); now < end; now = Clock::now()) {
    PauseIfExiting();
    if (Interrupted()) return GivenUp();
    std::this_thread::sleep_for(std::min<Duration>(end - now, kStopCheckInterval));
  }
  return {};
}

}  // namespace decree::objects
