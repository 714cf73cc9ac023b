// Stops a thread between the instructions of this program, as a scheduler may, and lets another
// thread work meanwhile. It does not stop inside shared libraries, such as the allocator.
// That needs x86-64 without a sanitizer. Elsewhere the two threads just run at the same time.
#pragma once

#include <cstdint>
#include <functional>

namespace decree::test {

struct Steps {
  std::uint64_t stops = 0;
  std::uint64_t blocked = 0;  // `meanwhile` did not end while the thread was stopped
};

// Runs `stopped` once. After every `stride` instructions from `first` on, it waits until
// `meanwhile` has run on another thread. After a stop that blocked, it makes no further one.
Steps RunInSteps(const std::function<void()>& stopped, std::uint64_t first, std::uint64_t stride,
                 const std::function<void()>& meanwhile);

}  // namespace decree::test
