// What names and describes an object store: a location's URL, a credentials file, and the lists,
// errors and headers of an S3 server. Every parser gets every input.
#include <algorithm>

#include "client/backup/objects/location.h"
#include "client/backup/objects/s3/credentials.h"
#include "client/backup/objects/s3/refusal.h"
#include "client/backup/objects/s3/responses.h"
#include "kv/base/utf8.h"
#include "tests/fuzz/fuzz_target.h"

namespace decree::fuzz {
namespace {

constexpr char kFuzzSecret[] = "the-secret-key";

bool IsPrintable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

void CheckLocation(std::string_view url) {
  const objects::TargetKind kind = objects::ClassifyTarget(url);
  DECREE_CHECK(objects::ClassifyTarget("./" + std::string(url)) == objects::TargetKind::kDirectory);
  if (kind == objects::TargetKind::kRemote) {
    DECREE_CHECK(IsUtf8(objects::RefuseRemoteTarget(url).detail()));
  }
  const Result<objects::Location> location = objects::Location::Parse(url);
  if (!location) {
    DECREE_CHECK(location.error() == Errc::kInvalidArgument);
    DECREE_CHECK(IsPrintable(location.error().detail()));
    return;
  }
  DECREE_CHECK(kind == objects::TargetKind::kLocation && IsUtf8(location->name()));
  if (!IsUtf8(url)) return;
  const Result<objects::Location> again = objects::Location::Parse(location->name());
  DECREE_CHECK(again && again->name() == location->name() && again->key_file().empty());
}

void CheckCredentials(std::string_view file) {
  const Result<objects::Credentials> found = objects::ParseCredentialsFile(file, "default");
  if (!found) return;
  DECREE_CHECK(!found->access_key.empty() && !found->secret_key.empty());
  DECREE_CHECK(IsPrintable(found->access_key + found->session_token));
}

void CheckResponse(std::string_view text) {
  if (const Result<objects::ListPage> page = objects::ParseListPage(text)) {
    DECREE_CHECK(text.find("IsTruncated") != text.npos);
    for (const objects::ObjectInfo& object : page->objects) DECREE_CHECK(!object.name.empty());
  }
  const objects::HttpResponse response{.status = 400, .body = std::string(text)};
  const std::string detail =
      objects::ExplainRefusal(response, {"id", kFuzzSecret}, "us-east-1").error.detail();
  DECREE_CHECK(IsPrintable(detail) && detail.size() < 2000);
  DECREE_CHECK(detail.find(kFuzzSecret) == detail.npos);
  DECREE_CHECK(IsPrintable(objects::ExplainRoleRefusal(response, kFuzzSecret).error.detail()));
  for (const auto& role : {objects::ParseRoleJson(text), objects::ParseRoleXml(text)}) {
    DECREE_CHECK(!role || role->credentials.access_key.size() <= 2 * text.size());
  }
  constexpr std::uint64_t kYear10001Ms = 253'433'923'200'000;
  DECREE_CHECK(objects::ParseHttpDate(text).value_or(0) < kYear10001Ms);
  if (const auto range = objects::ParseContentRange(text)) {
    DECREE_CHECK(range->first <= range->last && (!range->total || range->last < *range->total));
  }
}

void RunObjects(std::string_view input) {
  CheckLocation(input);
  CheckCredentials(input);
  CheckResponse(input);
}

void CheckObjectsSeed(std::string_view seed) {
  DECREE_CHECK(objects::Location::Parse(seed) || objects::ParseCredentialsFile(seed, "default") ||
               objects::ParseListPage(seed) || !objects::ParseErrorDocument(seed).code.empty() ||
               objects::ParseRoleJson(seed) || objects::ParseHttpDate(seed) ||
               objects::ParseContentRange(seed));
}

std::vector<std::string> ObjectsSeeds() {
  return {"s3://bucket/a%20b/c?endpoint=http://[::1]:9000/s3&region=eu-west-1&key_file=k",
          "file://localhost/var/backups/",
          ("\xEF\xBB\xBF[default] ; mine\r\naws_access_key_id = id # old\r\n"
           "aws_secret_access_key=s/+\r\naws_session_token=t==\r\n[other]\r\n"),
          ("<?xml version='1.0'?><ListBucketResult xmlns='x'><IsTruncated>true</IsTruncated>"
           "<NextContinuationToken>t</NextContinuationToken><Prefix/><Contents><Key>a&amp;&#233;"
           "</Key><Size>1</Size><LastModified>2027-01-04T10:00:00.250Z</LastModified></Contents>"
           "</ListBucketResult>"),
          "<Error><Code>Bad</Code><Message>not " + std::string(kFuzzSecret) +
              "</Message><Region>eu-west-1</Region></Error>",
          R"({"AccessKeyId":"a","SecretAccessKey":"s","Expiration":"2027-01-04T10:00:00+01:00"})",
          "<!DOCTYPE a><s:Error a='>'><!-- b --><Code><![CDATA[<&]]></Code></s:Error>",
          "Mon, 04 Jan 2027 10:00:00 GMT",
          "bytes 2-5/9"};
}

const Registration objects_target{{"objects", RunObjects, ObjectsSeeds, CheckObjectsSeed}};

}  // namespace
}  // namespace decree::fuzz
