// No linearizable read finds a key whose TTL ran out while the cluster did nothing. This holds only
// if the clocks are right and a majority of them answers, so it has a cluster of its own.
#pragma once

#include <cstdint>
#include <string>

namespace decree::sim {

enum class Outage : std::uint8_t { kCrash, kStop, kPause, kSleep };
inline constexpr std::uint64_t kOutages = 4;

// Returns what went wrong, or nothing.
std::string CheckExpiryAfterOutage(std::uint64_t seed, Outage outage);

}  // namespace decree::sim
