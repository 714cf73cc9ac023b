#include "client/backup/objects/s3/responses.h"
#include "client/backup/objects/s3/signature.h"
#include "kv/auth/crypto.h"
#include "kv/base/time_text.h"
#include "tests/objects/support.h"

namespace decree::objects {
namespace {

constexpr std::uint64_t kExampleMs = 1'369'353'600'000;

// For the examples of "Signature Calculations for the Authorization Header" in Amazon's S3 manual.
std::string AuthorizationOf(S3Request request, std::string_view body = {}) {
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  request.body_sha256 = crypto::Sha256(body);
  const Credentials example{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
  return SignedHeaders(request, example, "us-east-1", kExampleMs).at("authorization");
}

TEST(SignatureTest, MatchesAmazonsExamples) {
  using testing::EndsWith;
  EXPECT_EQ(FormatRfc3339(kExampleMs + 3'723'004), "2013-05-24T01:02:03.004Z");
  EXPECT_EQ(AuthorizationOf({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}}}),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_THAT(AuthorizationOf({"PUT",
                               "/test$file.text",
                               {},
                               {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                {"x-amz-storage-class", "REDUCED_REDUNDANCY"}}},
                              "Welcome to Amazon S3."),
              EndsWith("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
  EXPECT_THAT(AuthorizationOf({"GET", "/", {{"lifecycle", ""}}}),
              EndsWith("fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
  EXPECT_THAT(AuthorizationOf({"GET", "/", {{"prefix", "J"}, {"max-keys", "2"}}}),
              EndsWith("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST(SignatureTest, TheTargetEncodesAllButUnreservedCharacters) {
  EXPECT_EQ(RequestTarget({"GET", "/b/a b+é~", {{"prefix", "x/y z"}, {"a", "="}}}),
            "/b/a%20b%2B%C3%A9~?a=%3D&prefix=x%2Fy%20z");
}

TEST(ResponsesTest, ParsesAListPage) {
  const ListPage page = ParseListPage(R"(<?xml version="1.0" encoding="UTF-8"?>
      <ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
        <Prefix/><IsTruncated>true</IsTruncated><NextContinuationToken>1/+=</NextContinuationToken>
        <Contents><Key> a&amp;b&#xE9;  c</Key><Size>7</Size><Owner><ID>1</ID></Owner>
          <LastModified>2013-05-24T00:00:01.25Z</LastModified></Contents>
      </ListBucketResult>)")
                            .value();
  EXPECT_EQ(page.next_token, "1/+=");
  ASSERT_EQ(page.objects.size(), 1U);
  EXPECT_EQ(page.objects[0].name, " a&bé  c");
  EXPECT_EQ(page.objects[0].bytes, 7U);
  EXPECT_EQ(page.objects[0].stored_ms, kExampleMs + 1250);
}

TEST(ResponsesTest, EveryWayToWriteADocumentMeansTheSame) {
  const std::string plain = "<Error><Code>A</Code><Message>x&lt;&amp;y</Message></Error>";
  std::string utf16 = "\xFF\xFE";
  for (const char c : plain) utf16 += {c, '\0'};
  for (const std::string& xml : std::vector<std::string>{
           plain, utf16, "\xEF\xBB\xBF<?xml version='1.0'?>\r\n" + plain + "\r\n<!-- end -->",
           "<!DOCTYPE Error SYSTEM 'a>b'><?note <a> ?>" + plain,
           "<Error><Code><![CDATA[A]]></Code><Message>x<![CDATA[<&]]>y</Message></Error>",
           ("<Error><!-- <Code>B</Code> --><Code>A</Code><Message>x&#60;<!---->&#x26;y</Message>"
            "</Error>"),
           "<Error a='>' b=\"/>'\"><Code >\n A\n</Code ><é/><Message>x&lt;&amp;y</Message></Error>",
           ("<s3:Error xmlns:s3='x'><s3:Code>A</s3:Code><s3:Message>x&lt;&amp;y</s3:Message>"
            "</s3:Error>"),
           "<ErrorResponse>" + plain + "</ErrorResponse>"}) {
    const ErrorDocument error = ParseErrorDocument(xml);
    EXPECT_EQ(error.code, "A") << xml;
    EXPECT_EQ(error.message, "x<&y") << xml;
  }
  EXPECT_EQ(ParseErrorDocument("<Error><Code>A</Code><Message>\xE9</Message></Error>").code, "A");
  EXPECT_EQ(ParseErrorDocument("<!DOCTYPE Error [<!ENTITY a 'b'>]>" + plain).code, "");
}

TEST(ResponsesTest, AListMayHaveBlanksAroundValuesAndTimesInAnyZone) {
  for (const std::string time :
       {"2013-05-24T00:00:00+00:00", "2013-05-24T05:30:00.0+05:30", "2013-05-23T16:00:00-08:00"}) {
    const ListPage page =
        ParseListPage(
            "<ListBucketResult><IsTruncated> false </IsTruncated><Contents><Key><![CDATA[ a&amp;]]>"
            "</Key><Size>\n7\n</Size><LastModified> " +
            time + " </LastModified></Contents></ListBucketResult>")
            .value();
    ASSERT_EQ(page.objects.size(), 1U);
    EXPECT_EQ(page.objects[0].name, " a&amp;");
    EXPECT_EQ(page.objects[0].bytes, 7U);
    EXPECT_EQ(page.objects[0].stored_ms, kExampleMs) << time;
  }
}

TEST(ResponsesTest, RetryAfterHasSecondsOrADate) {
  constexpr char kNow[] = "Fri, 24 May 2013 00:00:00 GMT";
  EXPECT_EQ(ParseRetryAfter("10", ""), 10s);
  EXPECT_EQ(ParseRetryAfter("Fri, 24 May 2013 00:01:02 GMT", kNow), 62s);
  EXPECT_EQ(ParseRetryAfter("18446744073709551615", kNow), 24h);
  for (const char* const text : {"", "-1", "soon", "Thu, 23 May 2013 00:00:00 GMT"}) {
    EXPECT_EQ(ParseRetryAfter(text, kNow), 0s) << text;
  }
}

TEST(ResponsesTest, DeepNestingIsRefusedHoweverItIsHidden) {
  for (const char* const level : {"<a>", "<a b='/>'>", "<a b='></a>'>", "<a><!-- </a> -->",
                                  "<a><![CDATA[</a>]]>", "<a><?x ></a>?>"}) {
    std::string xml = "<ListBucketResult>";
    for (int i = 0; i < 30'000; ++i) xml += level;
    for (int i = 0; i < 30'000; ++i) xml += "</a>";
    EXPECT_THAT(ParseListPage(xml + "<IsTruncated>false</IsTruncated></ListBucketResult>"),
                FailsWith(Errc::kUnavailable, "not an S3 object list"))
        << level;
  }
}

TEST(ResponsesTest, ParsesOnlyRealHttpDates) {
  EXPECT_EQ(ParseHttpDate("Fri, 24 May 2013 00:01:02 GMT"), kExampleMs + 62'000);
  for (const char* const text :
       {"", "Fri, 30 Feb 2013 00:00:00 GMT", "Fri, 24 Mai 2013 00:00:00 GMT",
        "Fri, 24 May 2013 24:00:00 GMT", "Fri, 24 May 1969 00:00:00 GMT",
        "Fri, 24 May 2013 00:00:00 CET"}) {
    EXPECT_EQ(ParseHttpDate(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace decree::objects
