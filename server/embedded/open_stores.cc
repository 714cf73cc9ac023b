#include "server/embedded/open_stores.h"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <utility>

#include "kv/base/process_exit.h"
#include "kv/engine/rocksdb/rocks_statics.h"

namespace decree {

// rocksdb::SyncPoint::GetInstance. Only builds of RocksDB with assertions have it, such as Debian's
// shared library, and no installed header declares it.
[[gnu::weak]] void* RocksDbSyncPoints() __asm__("_ZN7rocksdb9SyncPoint11GetInstanceEv");

namespace {

// Every write reads that static object. Creating it when we are loaded makes it outlive the
// program's exit handlers and static objects, while a store may still be running.
[[gnu::constructor]] void CreateRocksDbSyncPoints() {
  if (RocksDbSyncPoints != nullptr) RocksDbSyncPoints();
}

std::atomic<int> open_stores{0};
std::atomic<bool> forked_with_a_store{false};
std::atomic<bool> exiting{false};

// In a child, RocksDB's destructor would wait for its timer thread for ever, and the handlers that
// were registered before it would not run either.
void BeforeRocksDbIsDestroyed(int status, void* /*unused*/) {
  exiting = true;
  if (!forked_with_a_store) return EndMaintenanceForExit();
  std::fflush(nullptr);
  ::_exit(status);
}

}  // namespace

Status OpenStore::CheckProcess() {
  if (exiting) return Error(Errc::kShuttingDown, "cannot open a store: the process is exiting");
  if (!forked_with_a_store) return {};
  return Error(Errc::kInvalidArgument,
               "cannot open a store in a process that was forked while a store was open; fork "
               "first, start the child with exec (Python: the start method \"spawn\"), or connect "
               "to the parent's listen address");
}

OpenStore::OpenStore() {
  static std::once_flag once;
  std::call_once(once, [] {
    ::pthread_atfork(nullptr, nullptr, [] {
      if (open_stores == 0) return;
      forked_with_a_store = true;
      OnDatabasesOpened();  // the first store may still have been opening
    });
    store::CreateTableStatics();
  });
  ++open_stores;
}

OpenStore::~OpenStore() { OnClosed(); }

void OpenStore::OnClosed() {
  if (!std::exchange(closed_, true)) --open_stores;
}

void OpenStore::OnDatabasesOpened() {
  static std::atomic<bool> registered{false};
  if (!registered.exchange(true)) ::on_exit(BeforeRocksDbIsDestroyed, nullptr);
}

bool OpenStore::CanClose() const { return !inherited() && !exiting; }

}  // namespace decree
