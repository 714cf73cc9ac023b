#include "client/backup/objects/s3/settings.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <initializer_list>
#include <locale>
#include <optional>
#include <utility>

#include "kv/base/url.h"
#include "kv/base/utf8.h"

namespace decree::objects {
namespace {

// A key has at most 1,024 bytes, which leaves 224 for an object's name.
constexpr std::size_t kMaxKeyPrefixBytes = 800;
constexpr std::size_t kMaxLabelBytes = 63;
constexpr std::size_t kMaxHostBytes = 255;
constexpr std::uint16_t kHttpPort = 80;
constexpr std::uint16_t kHttpsPort = 443;

Error BadSetting(std::string detail) { return {Errc::kInvalidArgument, std::move(detail)}; }

struct Setting {
  std::string value;
  std::string source;  // for messages
};

// `given`, or else the first of the variables that is not empty.
Setting Choose(Setting given, std::initializer_list<const char*> variables) {
  for (const char* const variable : variables) {
    if (!given.value.empty()) break;
    // NOLINTNEXTLINE(concurrency-mt-unsafe): Location::Parse runs on the caller's thread.
    const char* const value = std::getenv(variable);
    given = {value == nullptr ? "" : value, variable};
  }
  return given;
}

std::string Variable(const char* name) { return Choose({}, {name}).value; }

// Servers and proxies would resolve "." and "..", and drop empty segments.
bool HasOnlyNamedSegments(std::string_view path) {
  const std::string closed = "/" + std::string(path) + "/";
  return path.empty() ||
         std::ranges::none_of(std::initializer_list{"//", "/./", "/../"}, [&](const char* segment) {
           return closed.find(segment) != closed.npos;
         });
}

std::optional<Endpoint> ParseAuthority(std::string_view authority, bool tls) {
  const std::optional<url::HostPort> parsed = url::ParseHostPort(authority);
  if (!parsed) return std::nullopt;
  const bool bracketed = parsed->host.starts_with('[');
  const std::string_view host =
      bracketed ? parsed->host.substr(1, parsed->host.size() - 2) : parsed->host;
  if (!IsPlainName(host, bracketed ? ":." : ".-_", kMaxHostBytes)) return std::nullopt;
  const std::uint16_t usual_port = tls ? kHttpsPort : kHttpPort;
  Endpoint endpoint{tls, std::string(host), usual_port, std::string(parsed->host)};
  if (const auto port = parsed->port) {
    const auto number = std::from_chars(port->data(), port->data() + port->size(), endpoint.port);
    if (number.ec != std::errc() || endpoint.port == 0) return std::nullopt;
  }
  if (endpoint.port != usual_port) endpoint.authority += ":" + std::to_string(endpoint.port);
  return endpoint;
}

// The domain of the partition that has the region.
std::string AmazonDomain(std::string_view region) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kPartitions{{
      {"cn-", "amazonaws.com.cn"},
      {"eusc-", "amazonaws.eu"},
      {"us-iso-", "c2s.ic.gov"},
      {"us-isob-", "sc2s.sgov.gov"},
      {"eu-isoe-", "cloud.adc-e.uk"},
      {"us-isof-", "csp.hci.ic.gov"},
  }};
  for (const auto& [prefix, domain] : kPartitions) {
    if (region.starts_with(prefix)) return std::string(domain);
  }
  return "amazonaws.com";
}

Result<HttpUrl> ParseEndpoint(const Setting& endpoint) {
  if (endpoint.value.contains('@')) {
    return BadSetting(endpoint.source +
                      " must not contain credentials. Set AWS_ACCESS_KEY_ID and "
                      "AWS_SECRET_ACCESS_KEY instead");
  }
  std::optional<HttpUrl> parsed = ParseHttpUrl(endpoint.value);
  if (parsed && parsed->query.empty()) {
    std::string& base = parsed->path;
    base.resize(base.find_last_not_of('/') + 1);
    if (base.empty() ||
        (IsPlainName(base, "/.-_", kMaxHostBytes) && HasOnlyNamedSegments(base.substr(1)))) {
      return *std::move(parsed);
    }
  }
  return BadSetting(endpoint.source + " must be https://HOST[:PORT] or http://HOST[:PORT]");
}

// Old buckets have names that cannot be part of a host name.
bool FitsHostName(std::string_view bucket) {
  return IsPlainName(bucket, ".-", kMaxLabelBytes) &&
         std::ranges::none_of(bucket, [](char c) { return c >= 'A' && c <= 'Z'; });
}

Status AddressBucket(const S3Parameters& parameters, S3Settings& settings) {
  const std::string& addressing = parameters.addressing;
  if (!addressing.empty() && addressing != "path" && addressing != "host") {
    return BadSetting("the parameter 'addressing' must be path or host");
  }
  Setting endpoint = Choose({parameters.endpoint, "the parameter 'endpoint'"},
                            {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  const bool at_amazon = endpoint.value.empty();
  if (at_amazon) endpoint.value = "s3." + settings.region + "." + AmazonDomain(settings.region);
  const Result<HttpUrl> base = ParseEndpoint(endpoint);
  if (!base) return base.error();
  settings.endpoint = base->endpoint;
  settings.bucket_path = base->path;

  // Amazon's certificate covers only one more label.
  const bool host_by_default =
      at_amazon && FitsHostName(settings.bucket) && !settings.bucket.contains('.');
  if (addressing.empty() ? !host_by_default : addressing == "path") {
    settings.bucket_path += "/" + settings.bucket;
    return {};
  }
  std::string& host = settings.endpoint.host;
  if (host.contains(':') || host.find_first_not_of("0123456789.") == host.npos) {
    return BadSetting("addressing=host needs an endpoint with a host name, not an IP address");
  }
  if (!FitsHostName(settings.bucket)) {
    return BadSetting(
        "addressing=host needs a bucket name of at most 63 lower-case letters, digits, '.' or '-'");
  }
  host.insert(0, settings.bucket + ".");
  settings.endpoint.authority.insert(0, settings.bucket + ".");
  return {};
}

bool VariableIs(const char* name, const char* word) {
  return boost::iequals(Variable(name), word, std::locale::classic());
}

Result<RoleVariables> ReadRoleVariables(const std::string& bucket_region) {
  const Result<std::string> identity = AbsolutePath(Variable("AWS_WEB_IDENTITY_TOKEN_FILE"));
  if (!identity) return identity.error();
  const Result<std::string> token =
      AbsolutePath(Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"));
  if (!token) return token.error();
  const std::string relative = Variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  RoleVariables roles{.web_identity_token_file = *identity,
                      .role_arn = Variable("AWS_ROLE_ARN"),
                      .role_session_name = Variable("AWS_ROLE_SESSION_NAME"),
                      .sts_url = Choose({}, {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}).value,
                      .container_url = relative.empty()
                                           ? Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                           : "http://169.254.170.2" + relative,
                      .container_token = Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
                      .container_token_file = *token,
                      .instance_url = Variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"),
                      .instance_disabled = VariableIs("AWS_EC2_METADATA_DISABLED", "true")};
  if (roles.role_session_name.empty()) roles.role_session_name = "decree";
  if (roles.sts_url.empty()) {
    // A private network may reach STS only in its own region, wherever the bucket is.
    std::string region = Choose({}, {"AWS_REGION", "AWS_DEFAULT_REGION"}).value;
    if (!IsPlainName(region, "-_", kMaxLabelBytes)) region = bucket_region;
    roles.sts_url = "https://sts." + region + "." + AmazonDomain(region);
  }
  if (roles.instance_url.empty()) {
    const bool ipv6 = VariableIs("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "ipv6");
    roles.instance_url = ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
  }
  return roles;
}

Status ReadFileSettings(S3Settings& settings) {
  std::string file = Variable("AWS_SHARED_CREDENTIALS_FILE");
  if (file.empty()) file = "~/.aws/credentials";
  if (file.starts_with("~/")) {
    const std::string home = Variable("HOME");
    file = home.empty() ? "" : home + file.substr(1);
  }
  const Result<std::string> credentials = AbsolutePath(file);
  if (!credentials) return credentials.error();
  const Result<std::string> ca = AbsolutePath(Choose({}, {"AWS_CA_BUNDLE", "SSL_CERT_FILE"}).value);
  if (!ca) return ca.error();
  settings.credentials.file = *credentials;
  settings.ca_file = *ca;
  return {};
}

}  // namespace

std::optional<HttpUrl> ParseHttpUrl(std::string_view text) {
  if (std::ranges::any_of(text, [](char c) { return c <= ' ' || c > '~'; })) return std::nullopt;
  const bool tls = !boost::istarts_with(text, "http://", std::locale::classic());
  if (!tls || boost::istarts_with(text, "https://", std::locale::classic())) {
    text.remove_prefix(text.find("//") + 2);
  }
  const url::Parts parts = url::SplitAfterScheme(text);
  std::optional<Endpoint> endpoint = ParseAuthority(parts.authority, tls);
  if (!endpoint) return std::nullopt;
  return HttpUrl{*std::move(endpoint), std::string(parts.path), std::string(parts.query)};
}

std::string_view WithoutBlanks(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

bool IsPlainName(std::string_view text, std::string_view punctuation, std::size_t max_size) {
  return !text.empty() && text.size() <= max_size && std::ranges::all_of(text, [&](char c) {
    return std::isalnum(c, std::locale::classic()) || punctuation.find(c) != punctuation.npos;
  });
}

Result<std::string> AbsolutePath(const std::string& path) {
  if (path.empty()) return path;
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  if (error) return BadSetting("cannot find the working directory: " + error.message());
  return absolute.string();
}

Result<S3Settings> MakeS3Settings(std::string_view bucket, std::string_view path,
                                  const S3Parameters& parameters) {
  if (!IsPlainName(bucket, ".-_", kMaxHostBytes) || bucket.starts_with('.')) {
    return BadSetting(
        "invalid bucket name: use letters, digits, '.' and '-'. To name a server, write "
        "s3://BUCKET/PATH?endpoint=https://HOST:PORT");
  }
  if (!HasOnlyNamedSegments(path)) {
    return BadSetting("the path in a bucket must not have an empty, '.' or '..' segment");
  }
  if (!IsUtf8(path) || path.size() > kMaxKeyPrefixBytes) {
    return BadSetting("the path in a bucket must be UTF-8 of at most " +
                      std::to_string(kMaxKeyPrefixBytes) + " bytes");
  }
  S3Settings settings;
  settings.bucket = bucket;
  if (!path.empty()) settings.key_prefix = std::string(path) + "/";

  const Setting chosen_region =
      Choose({parameters.region, "the parameter 'region'"}, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  settings.region = chosen_region.value.empty() ? "us-east-1" : chosen_region.value;
  if (!IsPlainName(settings.region, "-_", kMaxLabelBytes)) {
    return BadSetting(chosen_region.source + " must be a name such as eu-west-1");
  }
  if (const Status valid = AddressBucket(parameters, settings); !valid) return valid.error();

  settings.credentials.instance = parameters.credentials == "instance";
  if (!settings.credentials.instance && !parameters.credentials.empty()) {
    return BadSetting("the parameter 'credentials' must be instance, or be left out");
  }
  Result<RoleVariables> roles = ReadRoleVariables(settings.region);
  if (!roles) return roles.error();
  settings.credentials.roles = *std::move(roles);
  settings.credentials.variables = {Variable("AWS_ACCESS_KEY_ID"),
                                    Variable("AWS_SECRET_ACCESS_KEY"),
                                    Variable("AWS_SESSION_TOKEN")};
  settings.credentials.profile = Variable("AWS_PROFILE");
  if (settings.credentials.profile.empty()) settings.credentials.profile = "default";
  if (const Status read = ReadFileSettings(settings); !read) return read.error();
  return settings;
}

}  // namespace decree::objects
