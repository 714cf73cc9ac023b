// Waiting on the calling thread for something that a node reaches by itself.
#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

#include "decree/result.h"
#include "server/embedded/node_admin.h"

namespace decree {

inline bool MayPass(const Error& error) {
  return error == Errc::kUnavailable || error == Errc::kBusy || error == Errc::kDeadlineExceeded;
}

// Repeats `attempt`, which gets the time that it may take, while its error may pass.
template <class Attempt>
Status PollUntil(std::chrono::milliseconds timeout, const Attempt& attempt) {
  using std::chrono::milliseconds;
  constexpr milliseconds kPollPause{20};
  constexpr milliseconds kShortestAttempt{100};
  const auto began = std::chrono::steady_clock::now();
  const auto left = [&] {
    return std::max(timeout, milliseconds()) -
           std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - began);
  };
  while (true) {
    Status status = attempt(std::clamp(left(), kShortestAttempt, kNodeAdminTimeout));
    if (status || !MayPass(status.error()) || left() <= milliseconds()) return status;
    std::this_thread::sleep_for(kPollPause);
  }
}

}  // namespace decree
