#include "client/backup/objects/s3/settings.h"

#include <algorithm>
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

Status UseEndpoint(const Setting& endpoint, S3Settings& settings) {
  std::string_view text = endpoint.value;
  if (text.find('@') != text.npos) {
    return BadSetting(endpoint.source +
                      " must not contain credentials. Set AWS_ACCESS_KEY_ID and "
                      "AWS_SECRET_ACCESS_KEY instead");
  }
  const bool tls = !boost::istarts_with(text, "http://", std::locale::classic());
  if (!tls || boost::istarts_with(text, "https://", std::locale::classic())) {
    text.remove_prefix(text.find("//") + 2);
  }
  const url::Parts parts = url::SplitAfterScheme(text);
  const std::optional<Endpoint> parsed = ParseAuthority(parts.authority, tls);
  const std::string_view base = parts.path.substr(0, parts.path.find_last_not_of('/') + 1);
  const bool plain_base = base.empty() || (IsPlainName(base, "/.-_", kMaxHostBytes) &&
                                           HasOnlyNamedSegments(base.substr(1)));
  if (!parsed || !plain_base || !parts.query.empty()) {
    return BadSetting(endpoint.source + " must be https://HOST[:PORT] or http://HOST[:PORT]");
  }
  settings.endpoint = *parsed;
  settings.bucket_path = std::string(base) + "/" + settings.bucket;
  return {};
}

void UseAmazon(S3Settings& settings) {
  std::string host = "s3." + settings.region + ".amazonaws.com";
  if (settings.region.starts_with("cn-")) host += ".cn";
  // Amazon's certificate covers one more label. Old buckets have names that are no label.
  const bool is_label =
      IsPlainName(settings.bucket, "-", kMaxLabelBytes) &&
      std::ranges::none_of(settings.bucket, [](char c) { return c >= 'A' && c <= 'Z'; });
  if (is_label) {
    host = settings.bucket + "." + host;
  } else {
    settings.bucket_path = "/" + settings.bucket;
  }
  settings.endpoint = {true, host, kHttpsPort, host};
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
                                  std::string_view endpoint, std::string_view region) {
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
      Choose({std::string(region), "the parameter 'region'"}, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  settings.region = chosen_region.value.empty() ? "us-east-1" : chosen_region.value;
  if (!IsPlainName(settings.region, "-_", kMaxLabelBytes)) {
    return BadSetting(chosen_region.source + " must be a name such as eu-west-1");
  }
  const Setting chosen_endpoint = Choose({std::string(endpoint), "the parameter 'endpoint'"},
                                         {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  if (chosen_endpoint.value.empty()) {
    UseAmazon(settings);
  } else if (const Status used = UseEndpoint(chosen_endpoint, settings); !used) {
    return used.error();
  }

  settings.send_checksum = settings.endpoint.host.contains(".amazonaws.com");

  settings.credentials.variables = {Variable("AWS_ACCESS_KEY_ID"),
                                    Variable("AWS_SECRET_ACCESS_KEY"),
                                    Variable("AWS_SESSION_TOKEN")};
  settings.credentials.profile = Variable("AWS_PROFILE");
  if (settings.credentials.profile.empty()) settings.credentials.profile = "default";
  if (const Status read = ReadFileSettings(settings); !read) return read.error();
  return settings;
}

}  // namespace decree::objects
