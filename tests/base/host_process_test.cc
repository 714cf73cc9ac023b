#include "kv/base/host_process.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace decree {
namespace {

bool IsBlockedHere(int signal) {
  sigset_t mask;
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  return sigismember(&mask, signal) == 1;
}

bool HoldsInAChild(const std::function<bool()>& condition) {
  const pid_t child = fork();
  if (child == 0) _exit(condition() ? 0 : 1);
  int status = -1;
  return waitpid(child, &status, 0) == child && status == 0;
}

bool SurvivesSignalInABlock(int signal) {
  return HoldsInAChild([signal] {
    if (std::signal(signal, SIG_DFL) == SIG_ERR) return false;
    const SignalBlock block;
    return std::raise(signal) == 0;
  });
}

TEST(HostProcessTest, ABlockDiscardsOnlyTheSignalsOfFailedWrites) {
  EXPECT_TRUE(SurvivesSignalInABlock(SIGXFSZ));
  EXPECT_TRUE(SurvivesSignalInABlock(SIGPIPE));
  EXPECT_FALSE(SurvivesSignalInABlock(SIGTERM));
}

TEST(HostProcessTest, ANewThreadTakesOnlySignalsForFaults) {
  StartThread([] {
    EXPECT_TRUE(IsBlockedHere(SIGTERM) && IsBlockedHere(SIGPIPE));
    EXPECT_FALSE(IsBlockedHere(SIGSEGV));
  }).join();
  EXPECT_FALSE(IsBlockedHere(SIGTERM));
}

TEST(HostProcessTest, OnlyAnObjectFromBeforeTheForkIsInherited) {
  const ForkDetector before;
  EXPECT_TRUE(HoldsInAChild([&] { return before.forked() && !ForkDetector().forked(); }));
  EXPECT_FALSE(before.forked());
}

TEST(HostProcessTest, AChildClosesOurSocketButNotALaterOneWithItsNumber) {
  const auto open = [] { return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0); };
  const int ours = OpenForThisProcess(open);
  ASSERT_GE(ours, 0);
  const auto is_open = [ours] { return fcntl(ours, F_GETFD) >= 0; };
  EXPECT_FALSE(HoldsInAChild(is_open));
  close(ours);
  ASSERT_EQ(open(), ours) << "the lowest free number";
  EXPECT_TRUE(HoldsInAChild(is_open));
  close(ours);
}

}  // namespace
}  // namespace decree
