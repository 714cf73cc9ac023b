// Parses what an S3 server or a credential service sends. None of it is trusted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/backup/objects/object_store.h"
#include "client/backup/objects/s3/settings.h"
#include "kv/base/time.h"

namespace decree::objects {

inline constexpr std::size_t kMaxXmlBytes = std::size_t{4} << 20;

struct ListPage {
  std::vector<ObjectInfo> objects;  // named by their whole keys
  std::string next_token;           // empty exactly on the last page
};
// The answer to ListObjectsV2. The error is kUnavailable, and quotes nothing of `xml`.
Result<ListPage> ParseListPage(std::string_view xml);

// All empty if `xml` is no error document. The texts are raw, and may repeat a secret.
struct ErrorDocument {
  std::string code;
  std::string message;
  std::string region;
};
ErrorDocument ParseErrorDocument(std::string_view xml);

struct RoleCredentials {
  Credentials credentials;                  // as they were sent, and not yet checked
  std::optional<std::uint64_t> expires_ms;  // since 1970
};
// The JSON of a container's or an instance's service.
std::optional<RoleCredentials> ParseRoleJson(std::string_view json);
// The answer to AssumeRoleWithWebIdentity.
std::optional<RoleCredentials> ParseRoleXml(std::string_view xml);

// "Sun, 06 Nov 1994 08:49:37 GMT", as milliseconds since 1970.
std::optional<std::uint64_t> ParseHttpDate(std::string_view text);

// A Retry-After header has seconds, or a date by the clock of the Date header. The result is at
// most a day, and 0 for anything else.
Duration ParseRetryAfter(std::string_view text, std::string_view date);

struct ContentRange {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::optional<std::uint64_t> total;
};
// "bytes FIRST-LAST/TOTAL" with FIRST <= LAST < TOTAL. TOTAL may be "*".
std::optional<ContentRange> ParseContentRange(std::string_view text);

}  // namespace decree::objects
