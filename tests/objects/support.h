// What the tests of object stores share.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/backup/objects/object_store.h"

namespace decree {

// Boost would print the value, which not every type allows.
template <class T>
void PrintTo(const Result<T>& result, std::ostream* out) {
  *out << (result ? "success" : result.error().ToString());
}

}  // namespace decree

namespace decree::objects {

MATCHER(Succeeds, "succeeds") { return arg.has_value(); }

MATCHER_P2(FailsWith, code, part, "") {
  return !arg && arg.error() == code && arg.error().detail().find(part) != std::string::npos;
}

inline std::vector<std::string> NamesOf(const Result<std::vector<ObjectInfo>>& objects) {
  std::vector<std::string> names;
  for (const ObjectInfo& object : objects.value()) names.push_back(object.name);
  return names;
}

// NOLINTBEGIN(concurrency-mt-unsafe): no other thread reads the environment.
// While it lives, these are the only variables that a location sees.
class AwsVariables {
 public:
  explicit AwsVariables(const std::map<std::string, std::string>& values = {}) {
    // clang-format off
    for (const char* const name :
         {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_REGION",
          "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_PROFILE",
          "AWS_SHARED_CREDENTIALS_FILE", "AWS_CA_BUNDLE", "SSL_CERT_FILE", "HOME",
          "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN", "AWS_ROLE_SESSION_NAME",
          "AWS_ENDPOINT_URL_STS", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
          "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN",
          "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AWS_EC2_METADATA_DISABLED",
          "AWS_EC2_METADATA_SERVICE_ENDPOINT", "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"}) {
      // clang-format on
      const char* const value = std::getenv(name);
      before_[name] = value == nullptr ? std::nullopt : std::optional<std::string>(value);
      ::unsetenv(name);
    }
    for (const auto& [name, value] : values) ::setenv(name.c_str(), value.c_str(), 1);
  }
  ~AwsVariables() {
    for (const auto& [name, value] : before_) {
      ::unsetenv(name.c_str());
      if (value) ::setenv(name.c_str(), value->c_str(), 1);
    }
  }
  AwsVariables(const AwsVariables&) = delete;
  AwsVariables& operator=(const AwsVariables&) = delete;

 private:
  std::map<std::string, std::optional<std::string>> before_;
};
// NOLINTEND(concurrency-mt-unsafe)

}  // namespace decree::objects
