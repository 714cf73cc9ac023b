// Clients that compete for one lock, with the requests and the LockLease of decree::Lock. Some of
// their answers are slow, and some holders stop without a release.
//
// The check: no lease is valid once its key is gone, or once a later fencing token was given out.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "kv/routing/lock_lease.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

class LockLoad {
 public:
  explicit LockLoad(TransactionClient& client) : client_(client) {}

  void Step();  // each client without a request under way may start one
  std::uint64_t judged() const { return judged_; }  // grants

 private:
  struct Contender {
    bool busy = false;
    std::string value;
    std::chrono::milliseconds ttl{0};
    std::optional<LockLease> lease;
    std::uint64_t token = 0;
    std::uint64_t renewals_left = 0;
  };

  LockLease::Time Now() { return LockLease::Time(std::chrono::nanoseconds(client_.world().now())); }
  bool Holds(const Contender& who) { return who.lease && who.lease->IsValid(Now()); }
  void Acquire(Contender& who);
  void Renew(Contender& who);
  void Release(Contender& who);
  void Write(Contender& who, const Condition& condition, const TransactionClient::Done& done);
  void CheckHolders();

  TransactionClient& client_;
  std::array<Contender, 3> contenders_;
  std::uint64_t highest_token_ = 0;
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
