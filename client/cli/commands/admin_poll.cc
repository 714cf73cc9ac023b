#include "client/cli/commands/admin_poll.h"

#include <algorithm>
#include <thread>

#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr auto kLongestMovePollInterval = std::chrono::seconds(5);
constexpr auto kInterruptPollInterval = std::chrono::milliseconds(50);

}  // namespace

Result<AdminReply> RequestOnce(Context& context, const char* method, const std::string& target) {
  auto reply = context.db().Admin(method, target, {}, context.timeout());
  if (!reply || reply->status < 400) return reply;
  const Errc code = reply->status >= 503 || reply->status == 429 ? Errc::kUnavailable : Errc::kIo;
  return Error(code, bulk::ProblemOf(*reply).detail);
}

bool IsTemporary(const Error& error) {
  return IsRetryable(error.code()) || MaybeApplied(error.code());
}

// Moves include those of the placement group, so its leader may change during the wait.
Result<AdminReply> RequestUntilAnswered(Context& context, const std::string& target) {
  const auto deadline = PollClock::now() + context.patience();
  while (!Interrupted()) {
    auto answer = RequestOnce(context, "GET", target);
    if (answer || !IsTemporary(answer.error())) return answer;
    if (PollClock::now() >= deadline) return Error(Errc::kUnavailable, answer.error().detail());
    std::this_thread::sleep_for(kInterruptPollInterval);
  }
  return GivenUp();
}

// Planning thousands of shards is slow, so a poll takes at most a tenth of the leader's time.
void PauseAfterPoll(PollClock::time_point poll_began, PollClock::duration at_least) {
  const auto now = PollClock::now();
  const auto until = now + std::clamp<PollClock::duration>(9 * (now - poll_began), at_least,
                                                           kLongestMovePollInterval);
  while (!Interrupted() && PollClock::now() < until) {
    std::this_thread::sleep_for(kInterruptPollInterval);
  }
}

}  // namespace decree::cli
