// Administrative requests of commands that wait for the cluster.
#pragma once

#include <chrono>
#include <string>

#include "client/cli/context.h"

namespace decree::cli {

using PollClock = std::chrono::steady_clock;

// One request. A status of 400 or more is an error.
Result<AdminReply> RequestOnce(Context& context, const char* method, const std::string& target);
bool IsTemporary(const Error& error);
// A GET that is repeated after temporary errors, until an interrupt.
Result<AdminReply> RequestUntilAnswered(Context& context, const std::string& target);

template <class Resource>
Result<Parsed<Resource>> PollAdminOnce(Context& context, const char* method,
                                       const std::string& target) {
  return bulk::ParseAnswer<Resource>(RequestOnce(context, method, target));
}
template <class Resource>
Result<Parsed<Resource>> PollAdmin(Context& context, const std::string& target) {
  return bulk::ParseAnswer<Resource>(RequestUntilAnswered(context, target));
}

void PauseAfterPoll(PollClock::time_point poll_began,
                    PollClock::duration at_least = std::chrono::milliseconds(500));

}  // namespace decree::cli
