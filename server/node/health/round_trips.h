// The recent round trips of calls to one peer.
#pragma once

#include <deque>
#include <optional>

#include "kv/base/time.h"

namespace decree::node {

class RoundTrips {
 public:
  // A call that timed out is a sample too.
  void Add(Instant sent, Instant now, bool answered);
  void ForgetDelays() { delays_.clear(); }

  // The lowest of the latest ones, which leaves queueing out. A silent peer keeps its figure.
  std::optional<Duration> Lowest() const;
  // How often calls took much longer than that within the last seconds, as after a lost packet. One
  // pause or outage counts once.
  std::size_t delays() const { return delays_.size(); }

 private:
  struct Sample {
    Instant at;
    Duration took;
  };

  std::deque<Sample> samples_;
  std::deque<Instant> delays_;  // when each ended
  bool silent_ = false;
};

}  // namespace decree::node
