// What an S3 error response means, and how it is told to the user.
#pragma once

#include <cstdint>

#include "client/backup/objects/s3/http_client.h"
#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

enum class Remedy : std::uint8_t { kNone, kRetry, kNewCredentials };

struct Refusal {
  Error error;  // short, printable and free of the credentials
  Remedy remedy = Remedy::kNone;
  bool from_store = false;  // false: there was no valid response
};

// `credentials` and `region` are those of the request.
Refusal ExplainRefusal(const HttpResponse& response, const Credentials& credentials,
                       const std::string& region);

}  // namespace decree::objects
