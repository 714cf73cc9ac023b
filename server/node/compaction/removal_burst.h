// A run of deletes or overwrites. It ends when their rate falls to an eighth of its peak, so that
// light traffic afterwards does not prolong it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "kv/base/time.h"

namespace decree::node {

class RemovalBurst {
 public:
  explicit RemovalBurst(Duration window) : window_(window) {}  // over which rates are taken

  void Add(std::uint64_t bytes, Instant now) {
    if (bytes == 0) return;
    if (now >= window_end_) {
      window_end_ = now + window_;
      in_window_ = 0;
    }
    bytes_ += bytes;
    in_window_ += bytes;
    peak_ = std::max(peak_, in_window_);
    since_prolonged_ += bytes;
    if (8 * since_prolonged_ < peak_) return;
    since_prolonged_ = 0;
    ends_at_ = now + window_;
  }
  // Returns its bytes, and starts over.
  std::uint64_t End() { return std::exchange(*this, RemovalBurst(window_)).bytes_; }
  void OnCompactionStarted() { bytes_ = 0; }

  Instant ends_at() const { return ends_at_; }
  std::uint64_t bytes() const { return bytes_; }  // since the last compaction

 private:
  Duration window_;
  Instant window_end_;
  Instant ends_at_ = kNever;
  std::uint64_t bytes_ = 0;
  std::uint64_t in_window_ = 0;
  std::uint64_t peak_ = 0;  // of any window
  std::uint64_t since_prolonged_ = 0;
};

}  // namespace decree::node
