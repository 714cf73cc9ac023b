#include "client/backup/objects/s3/s3_store.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "client/backup/objects/pause.h"
#include "client/backup/objects/s3/refusal.h"
#include "client/backup/objects/s3/responses.h"
#include "client/backup/objects/s3/signature.h"
#include "kv/auth/crypto.h"
#include "kv/base/base64.h"
#include "kv/base/interrupt.h"
#include "kv/base/time_text.h"

namespace decree::objects {
namespace {

constexpr std::uint64_t kMaxClockSkewMs = std::uint64_t{15} * 60 * 1000;
constexpr std::size_t kMaxCheapChecksumBytes = std::size_t{256} << 10;
constexpr std::size_t kMaxErrorBytes = std::size_t{64} << 10;
constexpr std::size_t kMaxGetBytes = std::size_t{1} << 30;
constexpr std::size_t kMaxListBytes = std::size_t{256} << 20;  // of memory: two million objects
constexpr unsigned kPartialContent = 206;
constexpr unsigned kRangeNotSatisfiable = 416;

std::uint64_t LocalNowMs() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(now).count());
}

bool AgreesWithLocalClock(std::uint64_t store_ms) {
  const std::uint64_t local_ms = LocalNowMs();
  return std::max(store_ms, local_ms) - std::min(store_ms, local_ms) < kMaxClockSkewMs;
}

// From a half to one and a half times `backoff`.
Duration WithJitter(Duration backoff) {
  return backoff / 2 + backoff * static_cast<unsigned char>(crypto::RandomBytes(1)[0]) / 256;
}

// A bucket with Object Lock demands one of these. Some stores know only the first.
void AddChecksum(S3Request& request, std::string_view body) {
  if (const std::optional<std::string> md5 = crypto::Md5(body)) {
    request.headers["content-md5"] = ToBase64(*md5);
  } else {
    request.headers["x-amz-sdk-checksum-algorithm"] = "SHA256";
    request.headers["x-amz-checksum-sha256"] = ToBase64(request.body_sha256);
  }
}

Error WrongAnswer(std::string detail) { return {Errc::kUnavailable, std::move(detail)}; }

// A web server or a proxy in the place of the store answers with a page.
Status ExpectNoContent(const HttpResponse& response) {
  const bool done = response.status == 200 || response.status == 201 || response.status == 204;
  if (done && response.body.find_first_not_of(" \r\n") == std::string::npos) return {};
  return WrongAnswer("HTTP " + std::to_string(response.status) +
                     " with unexpected content. Check the endpoint");
}

Status ExpectRange(const HttpResponse& response, std::uint64_t first, std::uint64_t last) {
  if (response.status != kPartialContent) {
    // A server may answer 200 if the range covers the whole object.
    const bool whole = response.status == 200 && first == 0 && response.has_length &&
                       response.content_range.empty() &&
                       (response.body.empty() || response.body.size() - 1 <= last);
    if (whole) return {};
    if (response.status != 200 || response.content_range.empty()) {
      return WrongAnswer("the store ignores the Range header");
    }
  }
  const std::optional<ContentRange> range = ParseContentRange(response.content_range);
  if (!range || range->first != first ||
      range->last != (range->total ? std::min(last, *range->total - 1) : last)) {
    return WrongAnswer("the store sent another range than was requested");
  }
  if (response.body.size() == range->last - first + 1) return {};
  return WrongAnswer("the length of the response differs from its Content-Range");
}

class S3Store final : public ObjectStore {
 public:
  S3Store(const S3Settings& settings, S3Context context, const S3Tuning& tuning,
          std::shared_ptr<const TlsContext> tls)
      : settings_(settings),
        context_(std::move(context)),
        tuning_(tuning),
        http_(settings.endpoint, std::move(tls), tuning.timeouts,
              std::make_shared<Resolver>(tuning.lookup)) {}

  Status Put(const std::string& name, std::string_view bytes) override {
    if (Status agrees = CheckClock(); !agrees) return agrees;
    return NotFoundAsUnavailable(Run(ObjectCall("PUT", "write", name, bytes), ExpectNoContent));
  }

  Result<std::string> Get(const std::string& name, std::uint64_t offset,
                          std::size_t length) override {
    constexpr std::uint64_t kMaxOffset = std::numeric_limits<std::int64_t>::max();
    const std::uint64_t first = std::min(offset, kMaxOffset);
    // There is no empty range, and a missing object is still an error.
    const std::uint64_t last =
        first + std::min(std::max<std::uint64_t>(length, 1) - 1, kMaxOffset - first);
    Call call = ObjectCall("GET", "read", name);
    call.request.headers["range"] = "bytes=" + std::to_string(first) + "-" + std::to_string(last);
    call.max_response_bytes = std::clamp(length, kMaxErrorBytes, kMaxGetBytes);
    std::string bytes;
    const Status got = Run(call, [&](HttpResponse& response) -> Status {
      if (response.status == kRangeNotSatisfiable) return {};
      if (Status valid = ExpectRange(response, first, last); !valid) return valid;
      if (length > 0) bytes = std::move(response.body);
      return {};
    });
    if (!got) return got.error();
    return bytes;
  }

  Result<std::vector<ObjectInfo>> List(const std::string& prefix) override {
    Call call = ListCall(prefix);
    std::vector<ObjectInfo> objects;
    std::set<std::string> token_hashes;
    std::size_t bytes = 0;
    for (;;) {
      const Result<ListPage> page = FetchPage(call);
      if (!page) return page.error();
      for (const ObjectInfo& object : page->objects) {
        std::string name = object.name.substr(settings_.key_prefix.size());
        if (name.size() == prefix.size() && name.ends_with('/')) continue;  // a console's folder
        if (name.find('/', prefix.size()) != name.npos) continue;
        bytes += sizeof(ObjectInfo) + name.size();
        objects.push_back({std::move(name), object.bytes, object.stored_ms});
      }
      if (page->next_token.empty()) break;
      if (!token_hashes.insert(crypto::Sha256(page->next_token)).second) {
        return Failed(call, WrongAnswer("the store repeats a continuation token"));
      }
      if (token_hashes.size() >= tuning_.max_list_pages || bytes > kMaxListBytes) {
        return Failed(call, WrongAnswer("the object list is too long, or does not end"));
      }
      call.request.query["continuation-token"] = page->next_token;
    }
    std::ranges::sort(objects, {}, &ObjectInfo::name);
    if (std::ranges::adjacent_find(objects, {}, &ObjectInfo::name) != objects.end()) {
      return Failed(call, WrongAnswer("the object list names an object twice"));
    }
    return objects;
  }

  Status Delete(const std::string& name) override {
    if (Status agrees = CheckClock(); !agrees) return agrees;
    const Status deleted = Run(ObjectCall("DELETE", "delete", name), ExpectNoContent);
    return !deleted && deleted.error() == Errc::kNotFound ? Status() : deleted;
  }

  Result<std::uint64_t> NowMs() override {
    Call call = ListCall("");
    call.request.query["max-keys"] = "1";
    std::uint64_t now_ms = 0;
    const Status listed = NotFoundAsUnavailable(Run(call, [&](HttpResponse& response) -> Status {
      if (const auto page = ParseListPage(response.body); !page) return page.error();
      const std::optional<std::uint64_t> date = ParseHttpDate(response.date);
      if (!date) return WrongAnswer("the store sends no valid Date, so its clock is unknown");
      now_ms = *date;
      return {};
    }));
    if (!listed) return listed.error();
    return now_ms;
  }

 private:
  struct Call {
    std::string what;  // such as "read s3://bucket/path/name"
    S3Request request;
    std::string_view body;
    std::size_t max_response_bytes = kMaxErrorBytes;
  };
  // Checks and uses a successful response. After an error, the request is sent again.
  using Accept = std::function<Status(HttpResponse&)>;

  static Error Failed(const Call& call, const Error& error) {
    if (error == Errc::kCancelled) return error;
    return {error.code(), "cannot " + call.what + ": " + error.detail()};
  }

  // Only a missing object may be reported as kNotFound.
  static Status NotFoundAsUnavailable(const Status& status) {
    if (status || status.error() != Errc::kNotFound) return status;
    return WrongAnswer(status.error().detail() +
                       ". Check the endpoint. If it names the bucket, remove that and add "
                       "addressing=host to the URL");
  }

  Call ObjectCall(const char* method, const std::string& verb, const std::string& name,
                  std::string_view body = {}) const {
    const std::string key = settings_.key_prefix + name;
    return {.what = verb + " s3://" + settings_.bucket + "/" + key,
            .request = {.method = method,
                        .path = settings_.bucket_path + "/" + key,
                        .headers = {{"host", settings_.endpoint.authority}},
                        .body_sha256 = crypto::Sha256(body)},
            .body = body};
  }

  Call ListCall(const std::string& prefix) const {
    Call call = ObjectCall("GET", "list", prefix);
    call.request.path = settings_.bucket_path.empty() ? "/" : settings_.bucket_path;
    call.request.query = {{"list-type", "2"}, {"prefix", settings_.key_prefix + prefix}};
    call.max_response_bytes = kMaxXmlBytes;
    return call;
  }

  Result<ListPage> FetchPage(const Call& call) {
    const std::string& prefix = call.request.query.at("prefix");
    Result<ListPage> page;
    const Status listed = NotFoundAsUnavailable(Run(call, [&](HttpResponse& response) -> Status {
      page = ParseListPage(response.body);
      if (!page) return page.error();
      const auto inside = [&](const ObjectInfo& object) { return object.name.starts_with(prefix); };
      if (std::ranges::all_of(page->objects, inside)) return {};
      return WrongAnswer("the object list has a name outside the requested prefix");
    }));
    if (!listed) return listed.error();
    return page;
  }

  // Not every store checks the time of a signature.
  Status CheckClock() {
    if (clock_agrees_) return {};
    const Result<std::uint64_t> store_ms = NowMs();
    if (!store_ms) return store_ms.error();
    if (AgreesWithLocalClock(*store_ms)) return {};
    return Error(Errc::kUnavailable, "the clocks of this machine (" + FormatRfc3339(LocalNowMs()) +
                                         ") and of " + settings_.endpoint.authority + " (" +
                                         FormatRfc3339(*store_ms) +
                                         ") differ by 15 minutes or more. Correct the wrong one");
  }

  Status Run(const Call& call, const Accept& accept) {
    const auto started = std::chrono::steady_clock::now();
    Retries retries(tuning_.retries);
    std::optional<std::pair<Credentials, Error>> refused;
    for (;;) {
      if (Interrupted()) return GivenUp();
      const auto credentials = context_.credentials->Get(LocalNowMs());
      if (refused && credentials == refused->first) return Failed(call, refused->second);
      const std::optional<Refusal> refusal =
          credentials ? Attempt(call, *credentials, accept) : credentials.error();
      if (!refusal || refusal->error == Errc::kNotFound) works_ = true;
      if (!refusal) return {};
      if (refusal->remedy == Remedy::kNewCredentials) {
        context_.credentials->Forget(*credentials);
        refused.emplace(*credentials, refusal->error);
      }
      const std::optional<Retries::Next> next =
          retries.OnFailure(*refusal, std::chrono::steady_clock::now() - started, works_);
      if (!next) {
        // The caller's next calls, such as those that clean up, must not each wait as long again.
        if (refusal->remedy == Remedy::kRetry) works_ = false;
        return Failed(call, refusal->error);
      }
      if (next->outage && context_.on_outage) context_.on_outage(Failed(call, refusal->error));
      const Duration pause = std::max(WithJitter(next->backoff), refusal->retry_after);
      if (Status slept = SleepUnlessInterrupted(pause); !slept) return slept;
    }
  }

  // Nothing after success.
  std::optional<Refusal> Attempt(const Call& call, const Credentials& credentials,
                                 const Accept& accept) {
    if (call.request.method != "PUT") return Send(call, credentials, accept);
    if (call.body.size() <= kMaxCheapChecksumBytes || checksum_all_) {
      Call with_checksum = call;
      AddChecksum(with_checksum.request, call.body);
      return Send(with_checksum, credentials, accept);
    }
    // The signature already protects the body, and MD5 takes about 2 s of CPU time per GiB. So
    // large writes get it only after a failure. Any failure counts: the stores' errors for a
    // missing checksum differ, and a connection that is reset early loses its answer.
    std::optional<Refusal> refusal = Send(call, credentials, accept);
    if (!refusal) return refusal;
    checksum_all_ = true;
    if (refusal->from_store && refusal->remedy == Remedy::kNone) {
      refusal->remedy = Remedy::kRetryBriefly;
    }
    return refusal;
  }

  std::optional<Refusal> Send(const Call& call, const Credentials& credentials,
                              const Accept& accept) {
    Result<HttpResponse> response = http_.Send(
        {.method = call.request.method,
         .target = RequestTarget(call.request),
         .headers = SignedHeaders(call.request, credentials, settings_.region, LocalNowMs()),
         .body = call.body,
         .max_response_bytes = call.max_response_bytes});
    if (!response) return ExplainNoResponse(response.error());
    const std::optional<std::uint64_t> date = ParseHttpDate(response->date);
    clock_agrees_ = date && AgreesWithLocalClock(*date);
    const bool past_end =
        response->status == kRangeNotSatisfiable && call.request.headers.contains("range");
    if (response->status / 100 != 2 && !past_end) {
      return ExplainRefusal(*response, credentials, settings_.region);
    }
    const Status accepted = accept(*response);
    if (accepted) return std::nullopt;
    return Refusal{accepted.error(), Remedy::kRetryBriefly};
  }

  const S3Settings settings_;
  const S3Context context_;
  const S3Tuning tuning_;
  HttpClient http_;
  std::atomic<bool> clock_agrees_{false};  // by the last response
  std::atomic<bool> checksum_all_{false};
  std::atomic<bool> works_{false};  // it has served a request, and no outage has outlasted a call
};

}  // namespace

Result<std::shared_ptr<ObjectStore>> OpenS3Store(const S3Settings& settings,
                                                 const S3Context& context, const S3Tuning& tuning) {
  if (const Status loaded = context.credentials->Reload(); !loaded) return loaded.error();
  Result<std::shared_ptr<const TlsContext>> tls = LoadTlsFor(settings.endpoint, settings.ca_file);
  if (!tls) return tls.error();
  return std::make_shared<S3Store>(settings, context, tuning, *std::move(tls));
}

}  // namespace decree::objects
