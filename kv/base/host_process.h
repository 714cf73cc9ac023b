// What the library owes to the process that it lives in: its threads take none of the program's
// signals, and a child made by fork neither uses nor holds what belongs to the parent.
#pragma once

#include <signal.h>

#include <cstdint>
#include <functional>
#include <thread>
#include <utility>

#include "decree/result.h"

namespace decree {

// Blocks the calling thread's signals while it lives, and so those of the threads that it starts.
// Signals for faults stay open, or the program's crash handler would not run.
class SignalBlock {
 public:
  SignalBlock();
  ~SignalBlock();
  SignalBlock(const SignalBlock&) = delete;
  SignalBlock& operator=(const SignalBlock&) = delete;

 private:
  sigset_t before_{};
};

template <class Body>
std::thread StartThread(Body body) {
  const SignalBlock block;
  return std::thread(std::move(body));
}

// A child has the parent's memory but none of its threads, and any mutex may be locked for good.
class ForkDetector {
 public:
  ForkDetector();
  bool forked() const;  // this process is a descendant of the one that made this object

 private:
  std::uint64_t generation_;
};

Error InheritedHandleError();

// Lets go of an owning pointer without running a destructor that would wait for absent threads.
template <class Pointer>
void Abandon(Pointer owner) {
  [[maybe_unused]] static Pointer* volatile last = nullptr;  // leak checkers can still reach it
  last = new Pointer(std::move(owner));
}

// Calls `open`, which returns a descriptor or -1, while no fork can happen. A child made by fork
// closes that descriptor. Keeps errno.
int OpenForThisProcess(const std::function<int()>& open);
// Closes a file from OpenForThisProcess. A socket may be closed in any way, because a later one
// never has its inode number.
void CloseForThisProcess(int descriptor);
// Whether another descriptor from OpenForThisProcess refers to the same file.
bool IsOpenTwiceInThisProcess(int descriptor);

}  // namespace decree
