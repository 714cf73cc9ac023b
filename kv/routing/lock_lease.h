// When the holder of a lock (decree/lock.h) may rely on it, and when it has to renew it.
// It does no I/O: the caller sends the requests and passes the time.
#pragma once

#include <chrono>

namespace decree {

class LockLease {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // How long after a write of the lock's key was sent the holder may rely on it.
  static std::chrono::milliseconds Validity(std::chrono::milliseconds ttl,
                                            std::chrono::milliseconds safety_margin);

  // `sent` is when the acquiring write was sent. An `interval` of zero is a third of the validity.
  LockLease(std::chrono::milliseconds validity, std::chrono::milliseconds interval, Time sent);

  bool IsValid(Time now) const { return now < valid_until_; }  // once false, it stays so
  Time valid_until() const { return valid_until_; }
  Time next_renewal() const { return next_renewal_; }

  void OnRenewed(Time sent, Time now);
  void OnRenewalFailed(Time now);

 private:
  std::chrono::milliseconds validity_;
  std::chrono::milliseconds interval_;
  Time valid_until_;
  Time next_renewal_;
};

}  // namespace decree
