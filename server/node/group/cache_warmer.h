// Warms the cache of the replica that is about to lead. A follower applies writes without reading,
// so its tables may be closed and their index and filter blocks uncached. The leader samples the
// keys of requests, and reads them from its successor with an ordinary stale read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class CacheWarmer {
 public:
  static constexpr std::uint64_t kSampleEvery = 16;
  static constexpr std::size_t kMaxKeys = 64;
  static constexpr Duration kTimeout = 100ms;

  CacheWarmer(const ReplicaContext& context, const store::StateMachine& machine)
      : context_(context), machine_(machine) {}

  void OnRequest(std::string_view key) {
    if (++requests_ % kSampleEvery == 0) Sample(key);
  }
  // Uses up the sample. False: it is empty. Otherwise `done` runs later, within kTimeout and
  // whatever the outcome, unless the host has closed.
  bool Warm(NodeId successor, Task done);

 private:
  void Sample(std::string_view key);

  const ReplicaContext& context_;
  const store::StateMachine& machine_;

  std::uint64_t requests_ = 0;
  std::vector<std::string> keys_;  // a ring
};

}  // namespace decree::node
