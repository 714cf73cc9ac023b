// What an S3 error response means, and how it is told to the user.
#pragma once

#include <cstdint>
#include <string>

#include "client/backup/objects/s3/http_client.h"
#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

enum class Remedy : std::uint8_t {
  kNone,
  kRetry,         // the store is down or busy, which can last for minutes
  kRetryBriefly,  // the answer is wrong, which waiting is unlikely to change
  kNewCredentials,
};

struct Refusal {
  Error error;  // short, printable and free of the credentials
  Remedy remedy = Remedy::kNone;
  bool from_store = false;  // false: there was no valid response
  Duration retry_after{0};  // the least pause that the server asks for
};

// `credentials` and `region` are those of the request.
Refusal ExplainRefusal(const HttpResponse& response, const Credentials& credentials,
                       const std::string& region);

// The same for a credential service, to which `token` was sent.
Refusal ExplainRoleRefusal(const HttpResponse& response, const std::string& token);

// For an error of HttpClient::Send.
Refusal ExplainNoResponse(const Error& error);

}  // namespace decree::objects
