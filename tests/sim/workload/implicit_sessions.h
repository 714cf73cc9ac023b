// Numbers writes as an HTTP client does (docs/http-api.md), but changes its session often.
#pragma once

#include <cstdint>
#include <set>

#include "kv/api/command.h"
#include "kv/api/implicit_session.h"
#include "kv/base/random.h"

namespace decree::sim {

class ImplicitSessions {
 public:
  SessionRef Begin(Random& random) {
    if (sequence_ == kWritesPerSession) Renew(issued_ms_ + 1);
    if (sequence_ == 0) client_ = random.Between(1, std::uint64_t{1} << 62);
    unfinished_.insert(++sequence_);
    return {client_, sequence_, *unfinished_.begin(), ImplicitlyOpened(issued_ms_)};
  }
  void End(const SessionRef& write) {
    if (write.client == client_) unfinished_.erase(write.sequence);
  }
  void Renew(WallMs issued_ms) {
    issued_ms_ = issued_ms;
    sequence_ = 0;
    unfinished_.clear();
  }

 private:
  static constexpr std::uint64_t kWritesPerSession = 6;

  std::uint64_t client_ = 0;
  std::uint64_t sequence_ = 0;
  WallMs issued_ms_ = 1;  // far in the past, until a shard asks for a later one
  std::set<std::uint64_t> unfinished_;
};

}  // namespace decree::sim
