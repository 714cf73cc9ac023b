// How many requests a client has in flight to a node. More wait on this side, where giving
// them up costs nothing, instead of in the sockets and queues of a node that cannot keep up: there
// all of them would be answered too late.
//
// The window shrinks by an eighth when the node turns requests away, is silent, or lets them queue
// for a quarter of the time that they have; it grows by one with each window of answers, by an
// eighth if they are quick. What the quickest answer took is no queueing: the node may be far away.
// One that is sent with little of its time left says nothing. A large request takes several places.
#pragma once

#include <algorithm>
#include <cstddef>

#include "kv/base/time.h"

namespace decree {

class SendWindow {
 public:
  static constexpr std::size_t kFirst = 512;
  static constexpr std::size_t kLeast = 16;
  static constexpr std::size_t kMost = 1024;  // beyond it a node reads no more

  enum class Outcome { kDone, kRefused, kTurnedAway, kSilence };

  SendWindow() = default;
  // Never larger than `most`; for tests.
  explicit SendWindow(std::size_t most) : most_(most), size_(std::min(kFirst, most)) {}

  bool full() const { return open_ >= size_; }
  std::size_t size() const { return size_; }

  static std::size_t PlacesOf(std::size_t bytes) { return std::min(1 + bytes / 2048, kFirst / 16); }
  void Sent(std::size_t places = 1) { open_ += places; }
  void Ended(Instant now, Instant sent, Instant deadline, Outcome outcome, std::size_t places = 1);

 private:
  void Shrink(Instant now, Instant sent);

  std::size_t most_ = kMost;
  std::size_t open_ = 0;
  std::size_t size_ = kFirst;
  std::size_t answers_ = 0;  // while it was full, since it grew
  Duration usual_{};         // that an answer takes, on the average of late
  Duration patience_{};      // the time that a request had, likewise
  Duration quickest_ = Duration::max();
  Instant rests_until_{};  // what was sent before says nothing new
};

}  // namespace decree
