#include "client/backup/objects/s3/refusal.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <locale>
#include <string_view>
#include <utility>

#include "client/backup/objects/s3/responses.h"
#include "kv/base/url.h"

namespace decree::objects {
namespace {

constexpr std::size_t kMaxQuotedBytes = 240;
constexpr std::size_t kMaxRegionBytes = 40;
// A server may quote only a part of a secret.
constexpr std::size_t kSecretPartBytes = 12;

struct KnownCode {
  std::string_view code;
  Errc meaning;
  Remedy remedy = Remedy::kNone;
  std::string_view advice;
};

constexpr std::array<KnownCode, 14> kKnownCodes{{
    {"NoSuchKey", Errc::kNotFound},
    {"NoSuchBucket", Errc::kUnavailable, Remedy::kNone, "Create the bucket, or check its name"},
    {"RequestTimeTooSkewed", Errc::kUnavailable, Remedy::kNone,
     "The clocks of this machine and the store differ. Correct the wrong one"},
    {"InvalidObjectState", Errc::kUnavailable, Remedy::kNone,
     "Restore the object from its archive storage class"},
    {"ExpiredToken", Errc::kUnauthorized, Remedy::kNewCredentials, "Renew the credentials"},
    {"TokenRefreshRequired", Errc::kUnauthorized, Remedy::kNewCredentials, "Renew the credentials"},
    {"InvalidToken", Errc::kUnauthorized, Remedy::kNewCredentials, "Check the session token"},
    {"InvalidTokenId", Errc::kUnauthorized, Remedy::kNewCredentials, "Check the session token"},
    {"InvalidAccessKeyId", Errc::kUnauthorized, Remedy::kNewCredentials},
    {"SignatureDoesNotMatch", Errc::kUnauthorized, Remedy::kNewCredentials},
    {"QuotaExceeded", Errc::kNoSpace},
    {"XMinioStorageFull", Errc::kNoSpace},
    {"XMinioAdminBucketQuotaExceeded", Errc::kNoSpace},
    // STS reports this also when it cannot fetch the identity provider's keys.
    {"InvalidIdentityToken", Errc::kUnauthorized, Remedy::kRetryBriefly},
}};

// These are retried whatever their status is.
constexpr auto kTransientCodes = std::to_array<std::string_view>(
    {// The transient errors of Amazon's SDKs.
     "RequestTimeout", "RequestTimeoutException", "PriorRequestNotComplete", "BadDigest",
     "IDPCommunicationError",
     // Their throttling errors.
     "SlowDown", "Throttling", "ThrottlingException", "ThrottledException", "RequestThrottled",
     "RequestThrottledException", "TooManyRequestsException", "RequestLimitExceeded",
     "BandwidthLimitExceeded", "LimitExceededException", "EC2ThrottledException",
     "ProvisionedThroughputExceededException", "TransactionInProgressException",
     // Other faults of one transfer.
     "IncompleteBody", "XAmzContentSHA256Mismatch", "OperationAborted"});

bool IsTransient(unsigned status, std::string_view code) {
  const bool unsupported = status == 501 || status == 505;
  return status == 408 || status == 429 || (status >= 500 && !unsupported) ||
         std::ranges::contains(kTransientCodes, code);
}

// S3 has no code for this. Each provider has its own, or explains it only in the message.
bool DemandsHostAddressing(const ErrorDocument& document) {
  const std::string text = document.code + " " + document.message;
  return std::ranges::any_of(
      std::initializer_list{"SecondLevelDomain", "PathStyle", "path style", "path-style",
                            "VirtualHost", "virtual host", "virtual-host"},
      [&text](const char* words) { return boost::icontains(text, words, std::locale::classic()); });
}

KnownCode MeaningOf(unsigned status, std::string_view code) {
  const auto* const known = std::ranges::find(kKnownCodes, code, &KnownCode::code);
  if (known != kKnownCodes.end() && (known->meaning != Errc::kNotFound || status == 404)) {
    return *known;
  }
  if (status == 507) return {code, Errc::kNoSpace};
  if (IsTransient(status, code)) return {code, Errc::kUnavailable, Remedy::kRetry};
  if (status == 401 || status == 403) return {code, Errc::kUnauthorized};
  if (status / 100 == 3) {
    return {code, Errc::kUnavailable, Remedy::kNone,
            "Redirects are not followed. Check the region and the endpoint"};
  }
  return {code, Errc::kUnavailable, Remedy::kNone,
          code.empty() ? "This is not an S3 response. Check the endpoint's scheme and port" : ""};
}

std::string Scrubbed(std::string_view text, const Credentials& credentials) {
  const std::size_t shown = std::min(text.size(), kMaxQuotedBytes);
  std::vector<bool> hidden(text.size());
  for (const std::string& plain :
       {credentials.access_key, credentials.secret_key, credentials.session_token}) {
    for (const std::string& secret : {plain, url::PercentEncode(plain)}) {
      const std::size_t size = std::min(secret.size(), kSecretPartBytes);
      for (std::size_t at = 0; at < shown && at + size <= text.size(); ++at) {
        if (secret.find(text.substr(at, size)) == secret.npos) continue;
        std::fill_n(hidden.begin() + static_cast<std::ptrdiff_t>(at), size, true);
      }
    }
  }
  std::string quoted;
  for (std::size_t at = 0; at < shown; ++at) {
    if (!hidden[at]) {
      quoted += text[at] >= ' ' && text[at] <= '~' ? text[at] : ' ';
    } else if (at == 0 || !hidden[at - 1]) {
      quoted += "***";
    }
  }
  return quoted.substr(0, quoted.find_last_not_of(". ") + 1);
}

std::string Quoted(unsigned status, const ErrorDocument& document, const Credentials& credentials) {
  std::string text = "HTTP " + std::to_string(status);
  if (!document.code.empty()) text += " " + Scrubbed(document.code, credentials);
  if (!document.message.empty()) text += ": " + Scrubbed(document.message, credentials);
  return text;
}

}  // namespace

Refusal ExplainRefusal(const HttpResponse& response, const Credentials& credentials,
                       const std::string& region) {
  const ErrorDocument document = ParseErrorDocument(response.body);
  const KnownCode known = MeaningOf(response.status, document.code);
  std::string text = Quoted(response.status, document, credentials);

  const std::string& named =
      response.bucket_region.empty() ? document.region : response.bucket_region;
  const bool about_region = response.status / 100 == 3 || response.status == 400;
  if (about_region && named != region && IsPlainName(named, "-_", kMaxRegionBytes)) {
    const std::string right = Scrubbed(named, credentials);
    text += ". The bucket is in the region " + right + ": add region=" + right + " to the URL";
  } else if (DemandsHostAddressing(document)) {
    text += ". This store needs the bucket in the host name: add addressing=host to the URL";
  } else if (!known.advice.empty()) {
    text.append(". ").append(known.advice);
  }
  return {Error(known.meaning, std::move(text)), known.remedy, /*from_store=*/true,
          ParseRetryAfter(response.retry_after, response.date)};
}

Refusal ExplainRoleRefusal(const HttpResponse& response, const std::string& token) {
  ErrorDocument document = ParseErrorDocument(response.body);
  // Only STS sends XML. The other services send plain text or JSON, if not a page.
  if (!response.body.contains('<')) document.message = response.body;
  Remedy remedy = MeaningOf(response.status, document.code).remedy;
  if (remedy == Remedy::kNewCredentials) remedy = Remedy::kNone;
  return {Error(remedy == Remedy::kRetry ? Errc::kUnavailable : Errc::kUnauthorized,
                Quoted(response.status, document, {.session_token = token})),
          remedy, /*from_store=*/true, ParseRetryAfter(response.retry_after, response.date)};
}

Refusal ExplainNoResponse(const Error& error) {
  if (error == Errc::kCancelled) return {error};
  return {Error(Errc::kUnavailable, error.detail()),
          error == Errc::kUnavailable ? Remedy::kRetry : Remedy::kNone};
}

}  // namespace decree::objects
