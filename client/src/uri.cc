// Turns decree://host:port,host:port/?timeout=500ms into ClientOptions.
#include <cmath>

#include "decree/client.h"
#include "kv/api/limits.h"
#include "kv/base/byte_size.h"
#include "kv/base/duration_text.h"
#include "kv/base/url.h"

namespace decree {
namespace {

constexpr std::string_view kScheme = "decree://";
constexpr std::string_view kDefaultPort = "4740";

Error Bad(std::string_view what, std::string_view text) {
  return Error(Errc::kInvalidArgument, std::string(what) + ": '" + std::string(text) + "'");
}

// host, host:port, [v6], [v6]:port -> host:port
Result<std::string> ParseEndpoint(std::string_view text) {
  const auto parsed = url::ParseHostPort(text);
  if (!parsed || (parsed->port && url::ParseAddress(text).value_or(url::Address{}).port == 0)) {
    return Bad(
        "invalid endpoint (expected host:port or [IPv6]:port, with a port of 1..65535 and no "
        "http://)",
        text);
  }
  if (parsed->host.empty()) return Bad("endpoint without a host", text);
  if (parsed->host.find_first_of(" \t%/") != std::string_view::npos) {
    return Bad("invalid host name", text);
  }
  return std::string(parsed->host).append(":").append(parsed->port.value_or(kDefaultPort));
}

Status ParseEndpoints(std::string_view authority, ClientOptions& options) {
  for (const std::string_view entry : url::SplitAuthority(authority)) {
    auto endpoint = ParseEndpoint(entry);
    if (!endpoint) return endpoint.error();
    options.endpoints.push_back(std::move(*endpoint));
  }
  if (options.endpoints.empty()) return Error(Errc::kInvalidArgument, "no endpoint in the URI");
  return {};
}

Status SetOption(const url::Parameter& parameter, ClientOptions& options) {
  const auto& [text, name, value] = parameter;
  if (name == "timeout") {
    auto timeout = ParseDuration(value);
    if (!timeout) return timeout.error();
    options.timeout = *timeout;
    return {};
  }
  if (name == "insecure") {
    if (value != "true" && value != "false") return Bad("expected true or false", text);
    options.insecure = value == "true";
    return {};
  }
  if (name == "cache") {
    const std::optional<std::uint64_t> bytes = ParseByteSize(value);
    if (!bytes) return Bad("invalid size (expected a value such as 64MiB)", text);
    options.cache_bytes = *bytes;
    return {};
  }
  std::string* const path = name == "tls-ca"       ? &options.tls_ca
                            : name == "tls-cert"   ? &options.tls_cert
                            : name == "tls-key"    ? &options.tls_key
                            : name == "token-file" ? &options.token_file
                                                   : nullptr;
  if (path == nullptr) {
    return Bad(
        "unknown URI option (expected timeout, cache, tls-ca, tls-cert, tls-key, token-file or "
        "insecure)",
        text);
  }
  if (value.empty()) return Bad("empty URI option (give it a value, or omit it)", text);
  auto parsed = url::PercentDecode(value);
  if (!parsed) return Bad("invalid percent escape (write a literal % as %25)", text);
  *path = std::move(*parsed);
  return {};
}

}  // namespace

Result<std::chrono::milliseconds> ParseDuration(std::string_view text) {
  const double ms = std::round(ParseMilliseconds(text).value_or(0));
  if (ms < 1) {
    return Bad("invalid duration (expected a positive value such as 500ms, 2s, 10m, 1h30m or 7d)",
               text);
  }
  if (ms > static_cast<double>(kMaxTtlMs)) {
    return Bad("invalid duration (the limit is 100 years, or 36500d)", text);
  }
  return std::chrono::milliseconds(static_cast<std::int64_t>(ms));
}

Result<ClientOptions> ParseClientUri(std::string_view uri) {
  if (!uri.starts_with(kScheme)) {
    return Bad("not a URI of the form decree://host:port,host:port/?timeout=500ms", uri);
  }
  const url::Parts parts = url::SplitAfterScheme(uri.substr(kScheme.size()));
  ClientOptions options;
  if (auto ok = ParseEndpoints(parts.authority, options); !ok) return ok.error();
  if (!parts.path.empty() && parts.path != "/")
    return Bad("unexpected path in the URI", parts.path);
  for (const url::Parameter& parameter : url::SplitQuery(parts.query)) {
    if (auto ok = SetOption(parameter, options); !ok) return ok.error();
  }
  return options;
}

}  // namespace decree
