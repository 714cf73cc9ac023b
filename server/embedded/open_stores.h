// RocksDB keeps a timer thread for the whole process while any database is open, and stops it in a
// static destructor. This tracks the embedded stores, so that fork and exit are safe in spite of
// it.
#pragma once

#include <atomic>

#include "decree/result.h"
#include "kv/base/host_process.h"

namespace decree {

// Made before a store opens its databases.
class OpenStore {
 public:
  // An error if this process was forked while a store was open: RocksDB's mutexes may be locked.
  // Also once `exit` has reached RocksDB.
  static Status CheckProcess();

  OpenStore();
  ~OpenStore();
  OpenStore(const OpenStore&) = delete;
  OpenStore& operator=(const OpenStore&) = delete;

  // Call when RocksDB has made its static objects, so that our exit handler runs before they go.
  static void OnDatabasesOpened();

  void OnClosed();

  bool inherited() const { return fork_.forked(); }
  // False in a child, and once `exit` has reached RocksDB. The store is then left as it is, which
  // loses nothing, like a crash.
  bool CanClose() const;
  // The program has let go of such a store, and may destroy what its callbacks use.
  void LeaveRunning() { left_running_ = true; }
  bool left_running() const { return left_running_; }

 private:
  ForkDetector fork_;
  bool closed_ = false;
  std::atomic<bool> left_running_{false};
};

}  // namespace decree
