// Measures a switch: from the first write that had to wait for it to the first moment writes flow
// again. If that is on another replica, this one only knows when the first write began to wait.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree::node {

class SwitchPause {
 public:
  void OnHold(Epoch epoch) {
    holding_ = epoch;
    left_.reset();
  }
  void OnWriteWaits(Instant now) {
    if (holding_ && !first_wait_) first_wait_ = now;
  }
  // Writes flow again here, in that epoch (the old one if the switch was given up).
  void OnResume(Instant now, Epoch epoch) {
    if (holding_) last_ = {epoch, first_wait_ ? now - *first_wait_ : Duration::zero()};
    End();
  }
  // Another replica leads: those who waited ask there.
  void OnLost() {
    if (holding_) left_ = {holding_, first_wait_};
    End();
  }
  // The epoch whose writes were left to another replica, and since when the first of them waits.
  Epoch left_epoch() const { return left_ ? left_->first : Epoch(); }
  std::uint64_t left_for_ms(Instant now) const {
    const bool waited = left_ && left_->second;
    return waited ? static_cast<std::uint64_t>((now - *left_->second) / milliseconds(1)) : 0;
  }
  bool holding() const { return static_cast<bool>(holding_); }
  Epoch last_epoch() const { return last_.first; }
  // Rounded up: 0 says that nobody waited.
  std::uint64_t last_ms() const {
    const Duration just_below = milliseconds(1) - Duration(1);
    return static_cast<std::uint64_t>((last_.second + just_below) / milliseconds(1));
  }

 private:
  void End() {
    holding_ = {};
    first_wait_.reset();
  }

  Epoch holding_;  // 0: it is not
  std::optional<Instant> first_wait_;
  std::pair<Epoch, Duration> last_;
  std::optional<std::pair<Epoch, std::optional<Instant>>> left_;
};

}  // namespace decree::node
