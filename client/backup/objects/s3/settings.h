// How to reach a path in a bucket: what a location's URL and the AWS_ variables say.
#pragma once

#include <cstdint>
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

struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;  // may be empty
  bool operator==(const Credentials&) const = default;
};

struct CredentialSources {
  Credentials variables;  // used if one of the two keys is set
  std::string file;       // absolute; empty: there is no home directory
  std::string profile;
};

struct S3Settings {
  Endpoint endpoint;
  std::string bucket;
  std::string bucket_path;  // decoded, without a final '/'; empty if the host names the bucket
  std::string key_prefix;   // decoded; empty, or it ends in '/'
  std::string region;
  std::string ca_file;  // absolute; empty: the system's
  CredentialSources credentials;
  // Amazon requires a checksum and its algorithm under Object Lock. Some other stores refuse them.
  bool send_checksum = false;
};

// `path` is decoded and has no '/' at its ends. The environment fills in an empty `endpoint` or
// `region`. Errors quote no argument.
Result<S3Settings> MakeS3Settings(std::string_view bucket, std::string_view path,
                                  std::string_view endpoint, std::string_view region);

// Whether `text` has 1 to `max_size` letters, digits or characters of `punctuation`.
bool IsPlainName(std::string_view text, std::string_view punctuation, std::size_t max_size);
// Relative to the working directory. An empty path stays empty.
Result<std::string> AbsolutePath(const std::string& path);

}  // namespace decree::objects
