// Finds out whether most of a shard's requests name one hash, so that a split would not divide its
// load. It is a majority vote (Boyer and Moore) over a sample, with a bounded lead so that it
// follows changes. Any thread; a sample may be lost in a race.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <span>

namespace decree::node {

class HotTagDetector {
 public:
  // True for one in 16 numbers, without a period that a client's loop could share.
  static bool Samples(std::uint64_t request) { return Mix(request) >> 60 == 0; }

  // `hashes` are those of all keys in a sampled request.
  void Add(std::uint64_t request, std::span<const std::uint64_t> hashes) {
    if (hashes.empty()) return;
    std::uint64_t vote = vote_.load(std::memory_order_relaxed);
    const auto is_candidate = [vote](std::uint64_t hash) { return (hash ^ vote) <= kMaxLead; };
    const std::uint64_t lead = vote & kMaxLead;
    if (std::ranges::any_of(hashes, is_candidate)) {
      vote += lead < kMaxLead ? 1 : 0;
    } else if (lead > 0) {
      --vote;
    } else {
      vote = hashes[(Mix(request) >> 32) % hashes.size()] & ~kMaxLead;
    }
    vote_.store(vote, std::memory_order_relaxed);
  }
  bool found() const { return (vote_.load(std::memory_order_relaxed) & kMaxLead) > kMaxLead / 2; }

 private:
  static constexpr std::uint64_t kMaxLead = 127;

  static std::uint64_t Mix(std::uint64_t number) { return number * 0x9e3779b97f4a7c15; }

  std::atomic<std::uint64_t> vote_{0};  // the candidate's hash, with its lead in the lowest bits
};

}  // namespace decree::node
