// The host names under which a node answers HTTP requests (decreed --allowed-hosts).
//
// This prevents DNS rebinding: an attacker points a domain at a node's address, so that a browser
// lets the attacker's page read the node's responses. The Host header of such a request contains
// the attacker's domain, which is not on the list.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"

namespace decree::net {

// The host of "host[:port]" in lower case, without a final dot. Nullopt if it is malformed.
std::optional<std::string> HostNameOf(std::string_view authority);

class AllowedHosts {
 public:
  // An entry is a name, "*.domain" for every name below that domain, or "*" to disable the check.
  // A port is ignored. kInvalidArgument names an entry that is none of these.
  static Result<AllowedHosts> Parse(const std::vector<std::string>& entries);

  // Whether a request may have this Host. Without entries, any is allowed. IP addresses, names
  // without a dot and *.localhost are always allowed, because no public DNS server controls them.
  bool Admits(std::string_view authority) const;
  // Whether an entry other than "*" matches, which means that the operator trusts pages there.
  bool Lists(std::string_view authority) const;

 private:
  bool admits_any_ = true;
  std::vector<std::string> names_;
  std::vector<std::string> suffixes_;  // each begins with a dot
};

}  // namespace decree::net
