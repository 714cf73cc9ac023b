#include "kv/base/host_process.h"

#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <map>
#include <mutex>

namespace decree {
namespace {

using FileIdentity = std::pair<dev_t, ino_t>;

FileIdentity IdentityOf(int descriptor) {
  struct stat status = {};
  if (::fstat(descriptor, &status) != 0) return {};
  return {status.st_dev, status.st_ino};
}

struct ForkState {
  std::atomic<std::uint64_t> generation{0};
  std::mutex mutex;  // held across a fork
  std::map<int, FileIdentity> descriptors;
};

ForkState& ProcessForkState();

void AfterForkInChild() {
  ForkState& state = ProcessForkState();
  ++state.generation;
  for (auto& [descriptor, identity] : state.descriptors) {
    if (identity != FileIdentity() && IdentityOf(descriptor) == identity) ::close(descriptor);
    identity = {};
  }
  state.mutex.unlock();
}

// Never destroyed, because threads may still run while the process exits.
ForkState& ProcessForkState() {
  static ForkState* const state = [] {
    ::pthread_atfork([] { ProcessForkState().mutex.lock(); },
                     [] { ProcessForkState().mutex.unlock(); }, AfterForkInChild);
    return new ForkState;
  }();
  return *state;
}

}  // namespace

SignalBlock::SignalBlock() {
  sigset_t blocked;
  sigfillset(&blocked);
  for (const int fault : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP}) {
    sigdelset(&blocked, fault);
  }
  ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
}

// A write that failed meanwhile has returned its error, and its signal would now end the program.
SignalBlock::~SignalBlock() {
  sigset_t of_writes;
  sigemptyset(&of_writes);
  for (const int signal : {SIGPIPE, SIGXFSZ}) {
    if (sigismember(&before_, signal) == 0) sigaddset(&of_writes, signal);
  }
  const int error = errno;
  const timespec no_wait = {};
  while (::sigtimedwait(&of_writes, nullptr, &no_wait) > 0) continue;
  errno = error;
  ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

ForkDetector::ForkDetector() : generation_(ProcessForkState().generation) {}

bool ForkDetector::forked() const {
  return ProcessForkState().generation.load(std::memory_order_relaxed) != generation_;
}

Error InheritedHandleError() {
  return {Errc::kInvalidArgument,
          "this handle was inherited through fork and works only in the parent process; connect "
          "again in the child"};
}

int OpenForThisProcess(const std::function<int()>& open) {
  ForkState& state = ProcessForkState();
  std::unique_lock lock(state.mutex);
  const int descriptor = open();
  const int error = errno;
  if (descriptor >= 0) state.descriptors[descriptor] = IdentityOf(descriptor);
  lock.unlock();
  errno = error;
  return descriptor;
}

void CloseForThisProcess(int descriptor) {
  ForkState& state = ProcessForkState();
  const std::lock_guard lock(state.mutex);
  state.descriptors.erase(descriptor);
  ::close(descriptor);
}

bool IsOpenTwiceInThisProcess(int descriptor) {
  const FileIdentity file = IdentityOf(descriptor);
  ForkState& state = ProcessForkState();
  const std::lock_guard lock(state.mutex);
  return std::ranges::any_of(state.descriptors, [&](const auto& other) {
    return other.first != descriptor && other.second == file;
  });
}

}  // namespace decree
