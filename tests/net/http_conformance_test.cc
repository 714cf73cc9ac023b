// Details of RFC 9110 and 9112, and requests as editors and other tools write them.
#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

class HttpConformanceTest : public HttpTest {
 protected:
  static bool Has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  }
  std::string Reply(const std::string& request) {
    RawSocket socket(port());
    socket.Send(request);
    std::string reply = socket.ReadToEnd();
    EXPECT_TRUE(socket.ended());
    return reply;
  }
};

TEST_F(HttpConformanceTest, TheKeyIsTheRestOfThePath) {
  EXPECT_EQ(Ask("PUT", "/v1/kv/fruit/1?ttl=7d", {}, "apple").status, 201);
  EXPECT_EQ(store.last.ttl_ms, 604'800'000U);
  EXPECT_EQ(Ask("GET", "/v1/kv/fruit%2F1").body, "apple");
  for (const std::string key : {"fruit/", "/fruit", "a//b", "a/../b", "../admin/nodes"}) {
    EXPECT_EQ(Ask("PUT", "/v1/kv/" + key, {}, "v").status, 201) << key;
    EXPECT_EQ(store.last.key, key);
  }
}

TEST_F(HttpConformanceTest, AFragmentNeverChangesAnotherKey) {
  store.Put("a", "kept");
  EXPECT_EQ(Ask("PUT", "/v1/kv/a#b", {}, "v").status, 400);
  EXPECT_EQ(Ask("DELETE", "/v1/kv/a#b").status, 400);
  const Answer read = Ask("GET", "/v1/kv/a#b");
  EXPECT_EQ(read.body, "kept");
  EXPECT_TRUE(Has(read.Field("Warning").value_or(""), "%23"));
}

TEST_F(HttpConformanceTest, AnEncodedBodyIsRefused) {
  const Answer put = Ask("PUT", "/v1/kv/a", "Content-Encoding: gzip\r\n", "packed");
  EXPECT_EQ(put.status, 415);
  EXPECT_EQ(put.Field("Accept-Encoding"), "identity");
  EXPECT_EQ(Ask("GET", "/v1/kv/a").status, 404);
  EXPECT_EQ(Ask("POST", "/v1/batch", "Content-Encoding: br\r\n", R"({"ops":[]})").status, 415);
  EXPECT_EQ(Ask("PUT", "/v1/kv/a", "Content-Encoding: identity\r\n", "plain").status, 201);
}

TEST_F(HttpConformanceTest, AMalformedHostIsServedWithAWarning) {
  const Answer odd = Exchange("GET /livez HTTP/1.1\r\nHost: a b/c\r\n\r\n", 1).at(0);
  EXPECT_EQ(odd.status, 200);
  EXPECT_TRUE(Has(odd.Field("Warning").value_or(""), "Host"));
}

TEST_F(HttpConformanceTest, CachesMustRevalidateEveryRead) {
  store.Put("a", "v");
  for (const char* target : {"/v1/kv/a", "/v1/kv/none", "/v1/kv", "/v1/admin/nodes", "/readyz"}) {
    EXPECT_EQ(Ask("GET", target).Field("Cache-Control"), "no-cache") << target;
  }
}

TEST_F(HttpConformanceTest, AWriteProceedsIfAnyListedVersionIsCurrent) {
  store.Put("a", "first");
  EXPECT_EQ(Ask("PUT", "/v1/kv/a", "If-Match: \"9\", \"1\"\r\n", "second").status, 200);
  EXPECT_EQ(Ask("PUT", "/v1/kv/a", "If-Match: \"1\"\r\nIf-Match: \"2\"\r\n", "third").status, 200);
  const Answer failed = Ask("PUT", "/v1/kv/a", "If-Match: \"1\", W/\"3\", \"4\"\r\n", "fourth");
  EXPECT_EQ(failed.status, 412);
  EXPECT_EQ(failed.Field("ETag"), "\"3\"");
  EXPECT_EQ(Ask("GET", "/v1/kv/a").body, "third");
  EXPECT_EQ(Ask("DELETE", "/v1/kv/a", "If-Match: \"2\",\"3\"\r\nIdempotency-Key: k\r\n").status,
            400);
  EXPECT_EQ(Ask("DELETE", "/v1/kv/a", "If-Match: \"2\",\"3\"\r\n").status, 204);
  EXPECT_EQ(Ask("PUT", "/v1/kv/a", "If-Match: \"2\",\"3\"\r\n", "fifth").status, 412);
}

TEST_F(HttpConformanceTest, Http10GetsNoInterimResponse) {
  const HttpLimits limits;
  for (const std::string version : {"1.0", "1.1"}) {
    HttpParser parser(limits);
    parser.Feed("PUT /v1/kv/a HTTP/" + version +
                "\r\nHost: t\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n");
    ASSERT_TRUE(parser.header_done());
    EXPECT_EQ(parser.expects_continue(), version == "1.1");
  }
}

TEST_F(HttpConformanceTest, Http10WithChunksClosesTheConnection) {
  const std::string reply = Reply(
      "PUT /v1/kv/a HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n"
      "1\r\nv\r\n0\r\n\r\n");
  EXPECT_TRUE(reply.starts_with("HTTP/1.1 201") && Has(reply, "Connection: close")) << reply;
}

TEST_F(HttpConformanceTest, ARefusedHeadHasNoBody) {
  const std::string reply = Reply("HEAD /livez HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(reply.starts_with("HTTP/1.1 400") && reply.ends_with("\r\n\r\n")) << reply;
}

TEST_F(HttpConformanceTest, TheSchemeIsCaseInsensitive) {
  EXPECT_EQ(Ask("GET", "HTTP://x/livez").status, 200);
}

TEST_F(HttpConformanceTest, JsonMayHaveAByteOrderMarkAndUpperCaseOperations) {
  const std::string mark = "\xEF\xBB\xBF";
  const std::string ops = R"({"ops":[{"op":"PUT","key":"a","value":"1","ttl":"7d"}]})";
  EXPECT_EQ(Ask("POST", "/v1/batch", {}, mark + ops).status, 200);
  EXPECT_EQ(Ask("GET", "/v1/kv/a").body, "1");
  EXPECT_TRUE(Has(Ask("POST", "/v1/admin/plan", {}, mark + "{}").body, R"("body":"{}")"));
}

TEST_F(HttpConformanceTest, InvalidJsonIsReportedWithItsPosition) {
  const std::pair<const char*, const char*> cases[] = {
      {"{\"ops\":[\r\n  {},\r\n  ]}", "at line 3, column 3"},
      {"{\"ops\":[]} x", "at line 1, column 12"},
      {"{\"ops\":[\n", "at line 2, column 1"},
      {"\xFF\xFE{", "UTF-16"}};
  for (const auto& [body, wanted] : cases) {
    const Answer answer = Ask("POST", "/v1/batch", {}, body);
    EXPECT_EQ(answer.status, 400);
    EXPECT_TRUE(Has(answer.body, wanted)) << answer.body;
  }
}

}  // namespace
}  // namespace decree::net
