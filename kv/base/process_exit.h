// One rule keeps `exit` safe: Decree's threads pause when it begins, before any static object is
// destroyed. They run again only for the rest of an exit handler that needs them, which is one that
// calls Decree or takes more than a second. Pausing for good loses nothing, like a crash.
#pragma once

#include <cstdint>
#include <functional>

namespace decree {

// Marks the calling thread as running library code while it lives. At exit, the thread should soon
// end the scope or call PauseIfExiting. The constructor does that too.
class PausableScope {
 public:
  enum class Work : std::uint8_t { kRequests, kMaintenance };

  explicit PausableScope(Work work);
  // For an event loop. `wake` is called from any thread, and makes the loop call PauseIfExiting.
  explicit PausableScope(std::function<void()> wake);
  ~PausableScope();
  PausableScope(const PausableScope&) = delete;
  PausableScope& operator=(const PausableScope&) = delete;

 private:
  std::function<void()> wake_;
};

bool IsExiting();
// Does nothing outside a PausableScope. The thread must hold no lock that a request needs.
void PauseIfExiting();
// Call before waiting for one of Decree's threads. Does nothing except on the thread in `exit`.
void ResumeForExitHandler();
// Call from the exit handler that precedes RocksDB's. It pauses the threads, and maintenance never
// runs again, because flushes and compactions use objects that are then gone.
void EndMaintenanceForExit();
bool HasMaintenanceEnded();

}  // namespace decree
