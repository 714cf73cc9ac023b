#include "client/cli/interrupt.h"

#include <signal.h>
#include <unistd.h>

#include <atomic>

#include "client/cli/exit_code.h"

namespace decree::cli {
namespace {

constexpr unsigned kPatience = 2;  // seconds

std::atomic<int> guards{0};
std::atomic<int> hasty{0};

void OnSignal(int) {
  if (guards == 0 || bulk::interrupted.exchange(true)) _exit(kExitInterrupted);
  if (hasty > 0) alarm(kPatience);
}

void OnAlarm(int) { _exit(kExitInterrupted); }

}  // namespace

void CatchInterrupts() {
  struct sigaction action {};
  action.sa_handler = OnSignal;
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  action.sa_handler = OnAlarm;
  sigaction(SIGALRM, &action, nullptr);
  struct sigaction ignore {};  // a closed pipe or connection is an error of that write, no more
  ignore.sa_handler = SIG_IGN;
  sigaction(SIGPIPE, &ignore, nullptr);
}

InterruptGuard::InterruptGuard(End end) : hasty_(end == End::kSoon) {
  hasty += hasty_ ? 1 : 0;
  ++guards;
}

InterruptGuard::~InterruptGuard() {
  --guards;
  hasty -= hasty_ ? 1 : 0;
}

}  // namespace decree::cli
