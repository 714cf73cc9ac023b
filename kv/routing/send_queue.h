// The requests that wait for room in the SendWindow of one node. Giving up a request here costs
// nothing, and its outcome is certain.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "kv/base/check.h"
#include "kv/routing/send_window.h"

namespace decree {

class SendQueue {
 public:
  explicit SendQueue(std::size_t max_window) : window_(max_window) {}

  SendWindow& window() { return window_; }
  Instant heard_at() const { return heard_at_; }  // the node's last response
  void OnResponse(Instant now) { heard_at_ = now; }

  // Ids give the order. A request that has a sequence number goes first, because it holds up its
  // session. `half_time` is when half of its timeout has passed.
  void Add(std::uint64_t id, bool has_sequence, Instant half_time) {
    Waiting& waiting = has_sequence ? begun_ : fresh_;
    waiting.emplace_hint(waiting.end(), id, half_time);
  }
  // The request must be in the queue.
  void Remove(std::uint64_t id) {
    const std::size_t removed = begun_.erase(id) + fresh_.erase(id);
    DECREE_CHECK(removed == 1);
  }
  bool empty() const { return begun_.empty() && fresh_.empty(); }
  // The oldest request, or the newest if the oldest is past its half time. Otherwise all would be
  // sent at their last moment and answered too late. The queue must not be empty.
  std::uint64_t Next(Instant now) const {
    DECREE_CHECK(!empty());
    const Waiting& waiting = begun_.empty() ? fresh_ : begun_;
    return now > waiting.begin()->second ? waiting.rbegin()->first : waiting.begin()->first;
  }

 private:
  using Waiting = std::map<std::uint64_t, Instant>;

  SendWindow window_;
  Waiting fresh_;
  Waiting begun_;
  Instant heard_at_;
};

}  // namespace decree
