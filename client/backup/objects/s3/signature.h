// AWS Signature Version 4, in the Authorization header.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

struct S3Request {
  std::string method;
  std::string path;                            // decoded; it begins with '/'
  std::map<std::string, std::string> query;    // decoded; the names need no encoding
  std::map<std::string, std::string> headers;  // names in lower case, "host" among them
  std::string body_sha256;                     // raw bytes
};

// The encoded path and query, for the request line.
std::string RequestTarget(const S3Request& request);

// The request's headers, with the x-amz- headers of the signature and "authorization".
std::map<std::string, std::string> SignedHeaders(const S3Request& request,
                                                 const Credentials& credentials,
                                                 const std::string& region, std::uint64_t now_ms);

}  // namespace decree::objects
