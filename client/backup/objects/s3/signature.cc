#include "client/backup/objects/s3/signature.h"

#include <algorithm>
#include <string_view>

#include "kv/auth/crypto.h"
#include "kv/base/hex.h"
#include "kv/base/time_text.h"
#include "kv/base/url.h"

namespace decree::objects {
namespace {

std::string CanonicalPath(std::string_view path) {
  std::string encoded;
  for (std::size_t slash = path.find('/'); slash != path.npos; slash = path.find('/')) {
    encoded.append(url::PercentEncode(path.substr(0, slash))).append("/");
    path.remove_prefix(slash + 1);
  }
  return encoded + url::PercentEncode(path);
}

std::string CanonicalQuery(const S3Request& request) {
  std::string query;
  for (const auto& [name, value] : request.query) {
    query.append(query.empty() ? "" : "&").append(name).append("=");
    query.append(url::PercentEncode(value));
  }
  return query;
}

// Such as "20130524T000000Z".
std::string BasicIsoTime(std::uint64_t unix_ms) {
  std::string text = FormatRfc3339(unix_ms);
  text.resize(text.find('.'));
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text + "Z";
}

}  // namespace

std::string RequestTarget(const S3Request& request) {
  return CanonicalPath(request.path) + (request.query.empty() ? "" : "?") + CanonicalQuery(request);
}

std::map<std::string, std::string> SignedHeaders(const S3Request& request,
                                                 const Credentials& credentials,
                                                 const std::string& region, std::uint64_t now_ms) {
  const std::string time = BasicIsoTime(now_ms);
  const std::string day = time.substr(0, time.find('T'));
  const std::string body_hash = ToHex(request.body_sha256);
  std::map<std::string, std::string> headers = request.headers;
  headers["x-amz-content-sha256"] = body_hash;
  headers["x-amz-date"] = time;
  if (!credentials.session_token.empty()) {
    headers["x-amz-security-token"] = credentials.session_token;
  }

  std::string canonical =
      request.method + "\n" + CanonicalPath(request.path) + "\n" + CanonicalQuery(request) + "\n";
  std::string names;
  for (const auto& [name, value] : headers) {
    canonical.append(name).append(":").append(value).append("\n");
    names.append(names.empty() ? "" : ";").append(name);
  }
  canonical += "\n" + names + "\n" + body_hash;

  std::string key = "AWS4" + credentials.secret_key;
  for (const char* const part : {day.c_str(), region.c_str(), "s3", "aws4_request"}) {
    key = crypto::HmacSha256(key, part);
  }
  const std::string scope = day + "/" + region + "/s3/aws4_request";
  const std::string to_sign =
      "AWS4-HMAC-SHA256\n" + time + "\n" + scope + "\n" + ToHex(crypto::Sha256(canonical));
  headers["authorization"] = "AWS4-HMAC-SHA256 Credential=" + credentials.access_key + "/" + scope +
                             ", SignedHeaders=" + names +
                             ", Signature=" + ToHex(crypto::HmacSha256(key, to_sign));
  return headers;
}

}  // namespace decree::objects
