#include "tests/support/single_step.h"

#include <semaphore.h>
#include <ucontext.h>

#include <atomic>
#include <csignal>
#include <ctime>
#include <thread>
#include <vector>

#if defined(__x86_64__) && !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
#define DECREE_SINGLE_STEP
#endif
#ifdef __has_feature
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#undef DECREE_SINGLE_STEP
#endif
#endif

#ifdef DECREE_SINGLE_STEP
// The linker's names for the bounds of the program's code.
extern "C" const char __executable_start[];  // NOLINT
extern "C" const char etext[];
#endif

namespace decree::test {

#ifdef DECREE_SINGLE_STEP
namespace {

constexpr greg_t kTrapFlag = 0x100;

struct Stepping {
  std::uint64_t next_stop = 0;
  std::uint64_t stride = 1;
  std::uint64_t instructions = 0;
  std::vector<bool> stopped_at = std::vector<bool>(etext - __executable_start);
  Steps steps;
  std::atomic<bool> ended{false};
  sem_t wanted;
  sem_t done;
};
Stepping* stepping = nullptr;

bool AwaitOtherThread() {
  timespec deadline{};
  clock_gettime(CLOCK_REALTIME, &deadline);
  deadline.tv_sec += 20;
  return sem_timedwait(&stepping->done, &deadline) == 0;
}

void OnTrap(int /*signal*/, siginfo_t* /*info*/, void* context) {
  auto& registers = static_cast<ucontext_t*>(context)->uc_mcontext.gregs;
  registers[REG_EFL] &= ~kTrapFlag;
  if (stepping->ended || stepping->steps.blocked > 0) return;
  registers[REG_EFL] |= kTrapFlag;
  const std::uintptr_t at = static_cast<std::uintptr_t>(registers[REG_RIP]) -
                            reinterpret_cast<std::uintptr_t>(__executable_start);
  if (at >= stepping->stopped_at.size() || stepping->instructions++ < stepping->next_stop) return;
  stepping->next_stop += stepping->stride;
  // Only once, or a loop that retries after the other thread's work would never end.
  if (stepping->stopped_at[at]) return;
  stepping->stopped_at[at] = true;
  ++stepping->steps.stops;
  sem_post(&stepping->wanted);
  if (!AwaitOtherThread()) ++stepping->steps.blocked;
}

}  // namespace

Steps RunInSteps(const std::function<void()>& stopped, std::uint64_t first, std::uint64_t stride,
                 const std::function<void()>& meanwhile) {
  Stepping state;
  state.next_stop = first;
  state.stride = stride;
  sem_init(&state.wanted, 0, 0);
  sem_init(&state.done, 0, 0);
  stepping = &state;
  std::thread other([&] {
    while (sem_wait(&state.wanted) == 0 && !state.ended) {
      meanwhile();
      sem_post(&state.done);
    }
  });
  struct sigaction action = {};
  struct sigaction before = {};
  action.sa_sigaction = OnTrap;
  action.sa_flags = SA_SIGINFO;
  sigaction(SIGTRAP, &action, &before);
  std::raise(SIGTRAP);  // its handler sets the trap flag
  stopped();
  state.ended = true;
  sem_post(&state.wanted);
  other.join();
  sigaction(SIGTRAP, &before, nullptr);
  stepping = nullptr;
  return state.steps;
}
#else
Steps RunInSteps(const std::function<void()>& stopped, std::uint64_t /*first*/,
                 std::uint64_t stride, const std::function<void()>& meanwhile) {
  const std::jthread other([&] {
    for (std::uint64_t i = 0; i < stride; ++i) meanwhile();
  });
  for (std::uint64_t i = 0; i < stride; ++i) stopped();
  return {.stops = stride};
}
#endif

}  // namespace decree::test
