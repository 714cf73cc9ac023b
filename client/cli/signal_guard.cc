#include "client/cli/signal_guard.h"

#include <algorithm>

#include "client/bulk/progress.h"

namespace decree::cli {
namespace {

constexpr int kHarmlessSignals[] = {SIGCHLD, SIGCONT, SIGTSTP, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH};
constexpr int kFaultSignals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL};

void OnFatalSignal(int number, siginfo_t* info, void* /*context*/) {
  bulk::interrupted = true;
  // An instruction that has really faulted runs again, and must then end the program.
  if (info->si_code > 0 && std::ranges::count(kFaultSignals, number) > 0) signal(number, SIG_DFL);
}

}  // namespace

SignalGuard::SignalGuard() {
  struct sigaction action{};
  action.sa_sigaction = OnFatalSignal;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction old{};
    // An ignored signal stays ignored, as nohup expects.
    if (sigaction(number, nullptr, &old) != 0 || old.sa_handler == SIG_IGN) continue;
    if (std::ranges::count(kHarmlessSignals, number) > 0) continue;
    if (sigaction(number, &action, nullptr) == 0) replaced_[number] = old;
  }
}

SignalGuard::~SignalGuard() {
  for (const auto& [number, old] : replaced_) sigaction(number, &old, nullptr);
}

}  // namespace decree::cli
