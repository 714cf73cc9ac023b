#include "kv/engine/rocksdb/database/rocks_recovery.h"

#include <rocksdb/convenience.h>
#include <rocksdb/io_status.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <thread>

#include "kv/base/process_exit.h"

namespace decree::store {
namespace {

class RecoveryListener : public rocksdb::EventListener {
 public:
  static constexpr std::string_view kName = "DecreeRecoveryListener";
  const char* Name() const override { return kName.data(); }

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    const bool retryable = rocksdb::status_to_io_status(rocksdb::Status(*error)).GetRetryable();
    if (retryable && reason != rocksdb::BackgroundErrorReason::kCompaction) any_began_ = true;
  }
  // RocksDB hears of a lack of space only when the node stops waiting for some. Its recovery from
  // that would ignore the shutdown until space returns.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status error,
                            bool* recovers) override {
    if (error.IsNoSpace()) *recovers = false;
  }
  bool any_began() const { return any_began_; }

 private:
  std::atomic<bool> any_began_{false};
};

bool HasBegunARecovery(rocksdb::DB& db) {
  return std::ranges::any_of(db.GetDBOptions().listeners, [](const auto& listener) {
    return listener->Name() == RecoveryListener::kName &&
           static_cast<const RecoveryListener&>(*listener).any_began();
  });
}

bool HasRunningJobs(rocksdb::DB& db) {
  std::uint64_t flushes = 0;
  std::uint64_t compactions = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kNumRunningFlushes, &flushes);
  db.GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &compactions);
  return flushes + compactions > 0;
}

}  // namespace

std::shared_ptr<rocksdb::EventListener> NewRecoveryListener() {
  return std::make_shared<RecoveryListener>();
}

void EndErrorRecovery(rocksdb::DB& db) {
  constexpr bool kClosingCanHang = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 809;
  if (!kClosingCanHang || HasMaintenanceEnded()) return;  // a shutdown needs RocksDB's static timer
  // Waiting here would also wait for queued jobs, which stand behind those of other replicas.
  rocksdb::CancelAllBackgroundWork(&db, /*wait=*/false);
  // A running job could still start a recovery. Resume is busy until one has seen the shutdown.
  // After other errors it would begin a recovery itself.
  while (HasRunningJobs(db) || (HasBegunARecovery(db) && db.Resume().IsBusy())) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

}  // namespace decree::store
