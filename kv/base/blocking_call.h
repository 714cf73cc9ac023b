// A thread that starts a request and then only waits for the answer. An idle event loop may hand it
// the work, which spares both threads a wake-up.
#pragma once

#include <functional>
#include <utility>

namespace decree {

// Lives while the request is being started. Its destructor does the work, because by then the
// thread holds none of the locks that the answer may need.
class BlockingCall {
 public:
  BlockingCall() { Slot() = this; }
  ~BlockingCall() {
    Slot() = nullptr;
    if (work_) work_();
  }
  BlockingCall(const BlockingCall&) = delete;
  BlockingCall& operator=(const BlockingCall&) = delete;

  static bool AcceptsWork() { return Slot() != nullptr; }  // on this thread
  // Only if AcceptsWork, which is false afterwards. The work must not throw.
  static void Assign(std::function<void()> work) {
    std::exchange(Slot(), nullptr)->work_ = std::move(work);
  }

 private:
  static BlockingCall*& Slot() {
    thread_local BlockingCall* call = nullptr;
    return call;
  }

  std::function<void()> work_;
};

}  // namespace decree
