// How much a replica's files have grown since its last compaction. This bounds the garbage that
// overwrites have added to the disk: a value may be compressed, or be replaced while in memory.
#pragma once

#include <algorithm>
#include <cstdint>

namespace decree::node {

class FileGrowth {
 public:
  void Observe(std::uint64_t file_bytes) {
    freed_ += latest_ - std::min(latest_, file_bytes);
    if (freed_ >= expected_gain_ / 2) futile_compactions_ = 0;
    latest_ = file_bytes;
    least_ = std::min(least_, file_bytes);
  }
  // A compaction counts as futile until the files shrink by half of `expected_gain`.
  void OnCompactionStarted(std::uint64_t expected_gain) {
    expected_gain_ = expected_gain;
    freed_ = 0;
    least_ = UINT64_MAX;
    ++futile_compactions_;
  }

  std::uint64_t bytes() const { return latest_ - std::min(latest_, least_); }
  std::uint64_t futile_compactions() const { return futile_compactions_; }  // in a row

 private:
  std::uint64_t latest_ = 0;
  std::uint64_t least_ = UINT64_MAX;  // since the last compaction began
  std::uint64_t freed_ = 0;           // likewise
  std::uint64_t expected_gain_ = 0;
  std::uint64_t futile_compactions_ = 0;
};

}  // namespace decree::node
