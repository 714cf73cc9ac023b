// What benchmarks wait for. Ctrl-C ends each wait.
#pragma once

#include <chrono>
#include <string>

#include "decree/client.h"

namespace decree::cli {

// False: interrupted before.
bool SleepUntil(std::chrono::steady_clock::time_point end);
// Until the cluster is healthy and nothing moves. `what` is for the error.
Status AwaitHealth(Client& db, const std::string& what, std::chrono::seconds patience);
// The same, and until nothing more is planned.
Status AwaitRest(Client& db, const std::string& what, std::chrono::seconds patience);
// The same, and until the leaderships are spread as well: they are handed over one by one.
Status AwaitLeaders(Client& db, std::chrono::seconds patience);

}  // namespace decree::cli
