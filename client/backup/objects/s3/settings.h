// How to reach a path in a bucket: what a location's URL and the AWS_ variables say.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "decree/result.h"

namespace decree::objects {

struct Endpoint {
  bool tls = true;
  std::string host;  // an IPv6 address has no brackets
  std::uint16_t port = 0;
  std::string authority;  // the Host header
};

struct HttpUrl {
  Endpoint endpoint;
  std::string path;  // these two as they were written
  std::string query;
};

struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;  // may be empty
  bool operator==(const Credentials&) const = default;
};

// The variables that describe roles. They are checked only if their role is used.
struct RoleVariables {
  std::string web_identity_token_file;  // absolute
  std::string role_arn;
  std::string role_session_name;
  std::string sts_url;
  std::string container_url;
  std::string container_token;
  std::string container_token_file;  // absolute
  std::string instance_url;
  bool instance_disabled = false;
};

struct CredentialSources {
  Credentials variables;  // used if one of the two keys is set
  std::string file;       // absolute; empty: there is no home directory
  std::string profile;
  RoleVariables roles;
  bool instance = false;  // the URL asks for the instance's role
};

struct S3Settings {
  Endpoint endpoint;
  std::string bucket;
  std::string bucket_path;  // decoded, without a final '/'; empty if the host names the bucket
  std::string key_prefix;   // decoded; empty, or it ends in '/'
  std::string region;
  std::string ca_file;  // absolute; empty: the system's
  CredentialSources credentials;
};

// The decoded parameters of a URL. Each may be empty.
struct S3Parameters {
  std::string endpoint;
  std::string region;
  std::string addressing;
  std::string credentials;
};

// `path` is decoded and has no '/' at its ends. The environment fills in an empty `endpoint` or
// `region`. Errors quote no argument.
Result<S3Settings> MakeS3Settings(std::string_view bucket, std::string_view path,
                                  const S3Parameters& parameters);

// The scheme is http, or https, which is also the default.
std::optional<HttpUrl> ParseHttpUrl(std::string_view text);
std::string_view WithoutBlanks(std::string_view text);  // at its ends
// Whether `text` has 1 to `max_size` letters, digits or characters of `punctuation`.
bool IsPlainName(std::string_view text, std::string_view punctuation, std::size_t max_size);
// Relative to the working directory. An empty path stays empty.
Result<std::string> AbsolutePath(const std::string& path);

}  // namespace decree::objects
