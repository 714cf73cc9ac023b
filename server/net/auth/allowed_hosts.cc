#include "server/net/auth/allowed_hosts.h"

#include <algorithm>

#include "kv/base/c_locale.h"
#include "kv/base/url.h"

namespace decree::net {
namespace {

// RFC 3986 also allows sub-delimiters in a name, but no resolvable name has them.
constexpr std::string_view kHostNameBytes = "abcdefghijklmnopqrstuvwxyz0123456789-._~";
constexpr std::string_view kIpLiteralBytes = "abcdefghijklmnopqrstuvwxyz0123456789-._~[]:%";

bool IsOutsidePublicDns(std::string_view name) {
  const bool address = name.starts_with('[') || name.find_first_not_of("0123456789.") == name.npos;
  return address || name.find('.') == name.npos || name.ends_with(".localhost");
}

}  // namespace

std::optional<std::string> HostNameOf(std::string_view authority) {
  const auto parsed = url::ParseHostPort(authority);
  if (!parsed) return std::nullopt;
  std::string name = AsciiLower(std::string(parsed->host));
  const std::string_view valid = name.starts_with('[') ? kIpLiteralBytes : kHostNameBytes;
  if (name.find_first_not_of(valid) != std::string::npos) return std::nullopt;
  if (name.ends_with('.')) name.pop_back();
  return name;
}

Result<AllowedHosts> AllowedHosts::Parse(const std::vector<std::string>& entries) {
  AllowedHosts hosts;
  hosts.admits_any_ = entries.empty();
  for (const std::string& entry : entries) {
    if (entry == "*") {
      hosts.admits_any_ = true;
      continue;
    }
    const bool wildcard = entry.starts_with("*.");
    const auto name = HostNameOf(std::string_view(entry).substr(wildcard ? 2 : 0));
    if (!name || name->empty() || name->starts_with('.')) {
      return Error(Errc::kInvalidArgument,
                   "allowed-hosts: '" + entry +
                       "' is not a host name such as kv.example.com or *.example.com");
    }
    if (wildcard) {
      hosts.suffixes_.push_back('.' + *name);
    } else {
      hosts.names_.push_back(*name);
    }
  }
  return hosts;
}

bool AllowedHosts::Admits(std::string_view authority) const {
  if (admits_any_) return true;
  const auto name = HostNameOf(authority);
  return name && (IsOutsidePublicDns(*name) || Lists(*name));
}

bool AllowedHosts::Lists(std::string_view authority) const {
  if (names_.empty() && suffixes_.empty()) return false;
  const auto name = HostNameOf(authority);
  if (!name) return false;
  const auto matches = [&name](const std::string& suffix) { return name->ends_with(suffix); };
  return std::find(names_.begin(), names_.end(), *name) != names_.end() ||
         std::any_of(suffixes_.begin(), suffixes_.end(), matches);
}

}  // namespace decree::net
