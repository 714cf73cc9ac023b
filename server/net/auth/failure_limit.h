// How often something has failed lately, by the address it came from. Under its owner's lock.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "kv/base/time.h"

namespace decree::net {

class FailureLimit {
 public:
  static constexpr std::uint32_t kAllowed = 10;  // in a period
  static constexpr Duration kPeriod = 10s;
  static constexpr std::size_t kAddresses = 10'000;

  // One more. The number of those in the present period, this one included.
  std::uint32_t Count(const std::string& address, Instant now) {
    Failures& failures = by_address_[address];
    if (now >= failures.until) {
      if (by_address_.size() > kAddresses) {  // somebody has very many addresses: he begins anew
        std::erase_if(by_address_, [&](const auto& known) { return known.second.until <= now; });
        if (by_address_.size() > kAddresses) by_address_.clear();
      }
      by_address_[address] = {1, now + kPeriod};
      return 1;
    }
    return ++failures.count;
  }

 private:
  struct Failures {
    std::uint32_t count = 0;
    Instant until{};
  };
  std::map<std::string, Failures> by_address_;
};

}  // namespace decree::net
