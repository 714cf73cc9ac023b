// Administrative requests of commands that wait for the cluster.
#pragma once

#include <chrono>
#include <string>

#include "client/cli/context.h"

namespace decree::cli {

using PollClock = std::chrono::steady_clock;

// One request. A status of 400 or more is an error.
Result<json::value> PollAdminOnce(Context& context, const char* method, const std::string& target);
bool IsTemporary(const Error& error);
// A GET that is repeated after temporary errors, until an interrupt.
Result<json::value> PollAdmin(Context& context, const std::string& target);
void PauseAfterPoll(PollClock::time_point poll_began,
                    PollClock::duration at_least = std::chrono::milliseconds(500));

}  // namespace decree::cli
