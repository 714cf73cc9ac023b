// Spreads the removal of expired keys over time while clients are active (S3). Reads hide an
// expired key at once; only its space and its watch event wait. Leaders decide, and put the limit
// into each batch.
#pragma once

#include <cstddef>
#include <cstdint>

#include "kv/base/client_activity.h"
#include "kv/base/time.h"

namespace decree::node {

// Shared by the leaders of one worker.
class PurgeBudget {
 public:
  static constexpr double kKeysPerSecond = 6'000;

  struct Grant {
    std::size_t keys = 0;
    Duration pause{};  // before the shard asks again
  };

  explicit PurgeBudget(const ClientActivity& clients) : clients_(clients) {}

  Grant Take(Instant now);

 private:
  const ClientActivity& clients_;
  Instant refilled_at_;
  double keys_ = 0;
};

// Of one shard.
class PurgePacer {
 public:
  explicit PurgePacer(PurgeBudget& budget) : budget_(budget) {}

  // The purge limit of a batch that is proposed while keys are overdue.
  std::uint32_t LimitFor(std::size_t puts_with_ttl, Instant now);
  Instant next_at() const { return next_at_; }  // an empty batch would remove nothing before

 private:
  PurgeBudget& budget_;
  Instant next_at_;
  std::size_t credit_ = 0;
};

}  // namespace decree::node
