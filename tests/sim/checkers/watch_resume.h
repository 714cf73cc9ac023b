// A watcher that has taken every event resumes with no reset, and gets at most a second of events
// again, although most of its shards are idle. This needs all shards to answer, so it has a cluster
// of its own. That may just have changed leaders, which puts watch time ahead of the clocks.
#pragma once

#include <cstdint>
#include <string>

namespace decree::sim {

enum class BeforeResume : std::uint8_t { kNothing, kFailover, kRestart, kSplit };
inline constexpr std::uint64_t kBeforeResumeKinds = 4;

// Returns what went wrong, or nothing.
std::string CheckCaughtUpResume(std::uint64_t seed, BeforeResume before);

}  // namespace decree::sim
