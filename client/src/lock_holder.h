// Renews and releases an acquired lock (decree/lock.h).
//
// The key's value is unique to the holder. A renewal is a compare-and-swap of that value with
// itself, so it is safe to repeat after an unknown outcome, and cannot touch another holder's key.
#pragma once

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "decree/client.h"
#include "decree/lock.h"
#include "kv/base/host_process.h"
#include "kv/routing/lock_lease.h"

namespace decree::detail {

// Unlike steady_clock, this clock counts the time for which the machine was suspended.
LockLease::Time LockTime();

// A successful write of the lock's key. Its TTL began no earlier than `sent`.
struct LockWrite {
  Version version;
  LockLease::Time sent;
  std::uint64_t restores_followed = 0;  // by the client, before it was sent
};

class LockHolder : public std::enable_shared_from_this<LockHolder> {
 public:
  LockHolder(const Client& client, std::string key, std::string value, LockOptions options,
             LockWrite acquired);
  ~LockHolder();

  // The thread keeps this object alive until Release is called or the lock is lost.
  void StartRenewing();
  bool held() const;
  Version fencing_token() const { return fencing_token_; }
  Status Release();

 private:
  // Returns why the lock was lost, or nothing if it was released.
  std::optional<Error> RenewUntilEnd();
  bool WasRestored() const;
  void SendRenewal();
  void OnRenewal(LockLease::Time sent, const Result<Version>& result);
  Status DeleteOwnKey(Version version) const;

  const Client& client_;
  const std::string key_;
  const std::string value_;
  const LockOptions options_;
  const Version fencing_token_;
  const std::uint64_t restores_followed_;
  const ForkDetector fork_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  Version version_;  // of the last write known to have succeeded
  LockLease lease_;
  bool renewing_ = false;  // a renewal is waiting for its response
  bool replaced_ = false;  // a renewal found another value, or no key
  bool released_ = false;
  std::string last_failure_;
  std::thread thread_;
};

}  // namespace decree::detail
