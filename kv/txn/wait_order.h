// Which of the requests that wait for a shard's locks may go on, and which lock holders are to be
// aborted for them: the wound-wait rule (T8). Every wait is either of a younger request for an
// older one, or ends in an abort, so there is no cycle and the oldest request always proceeds.
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include "kv/txn/lock_table.h"

namespace decree::txn {

// One pass over the waiting requests, oldest first. Their access sets must outlive it.
class WaitOrder {
 public:
  WaitOrder(const LockTable& locks, WallMs now) : locks_(locks), now_(now) {}

  struct Verdict {
    bool proceeds = false;
    std::vector<Attempt> wounded;  // younger holders of locks that it needs
  };
  // A request that takes locks also waits for older requests that need the same keys.
  Verdict Next(const AccessSet& access, Age age, bool takes_locks);
  // For a request that has been let through, but whose locks are not in the table yet.
  void Reserve(const AccessSet& access);

 private:
  bool IsReserved(const AccessSet& access) const;

  const LockTable& locks_;
  WallMs now_;
  std::map<std::string_view, bool> keys_;  // whether an older request writes it
  std::vector<const ScanRange*> ranges_;
};

}  // namespace decree::txn
