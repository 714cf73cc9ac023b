// While it lives, every catchable signal that would end the program only sets Interrupted(),
// however often it comes. This is for commands that must undo a change to a cluster.
#pragma once

#include <csignal>
#include <map>

namespace decree::cli {

class SignalGuard {
 public:
  SignalGuard();
  ~SignalGuard();
  SignalGuard(const SignalGuard&) = delete;
  SignalGuard& operator=(const SignalGuard&) = delete;

 private:
  std::map<int, struct sigaction> replaced_;
};

}  // namespace decree::cli
