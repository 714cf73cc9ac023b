#include "server/net/auth/allowed_hosts.h"

#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

TEST(AllowedHostsTest, AdmitsListedNamesAndThoseOutsidePublicDns) {
  const AllowedHosts hosts = AllowedHosts::Parse({"KV.example.com:443", "*.svc.example"}).value();
  for (const char* host :
       {"kv.example.com", "Kv.Example.Com.:4780", "a.b.svc.example", "", "127.0.0.1:4780",
        "[::1]:4780", "localhost", "a.localhost", "decree:1"}) {
    EXPECT_TRUE(hosts.Admits(host)) << host;
  }
  for (const char* host : {"other.example", "xkv.example.com", "kv.example.com.other.example",
                           "svc.example", "xsvc.example", "127.0.0.1.other.example", "a b/c",
                           "localhost.other.example", "other.example.:80", "[other.example"}) {
    EXPECT_FALSE(hosts.Admits(host)) << host;
  }
}

TEST(AllowedHostsTest, NoEntryOrAStarAdmitsAnyNameButTrustsNoPage) {
  for (const AllowedHosts& hosts :
       {AllowedHosts(), AllowedHosts::Parse({}).value(), AllowedHosts::Parse({"*"}).value()}) {
    EXPECT_TRUE(hosts.Admits("other.example"));
    EXPECT_FALSE(hosts.Lists("other.example"));
  }
}

TEST(AllowedHostsTest, RejectsEntriesThatCouldNeverMatch) {
  for (const char* entry : {"", "http://a.example", "a.example/ui", "a.*", "*.", ".example"}) {
    EXPECT_FALSE(AllowedHosts::Parse({entry})) << entry;
  }
}

class HostAndOriginTest : public HttpTest {
 protected:
  int StatusOf(const std::string& line, const std::string& host, const std::string& fields = {}) {
    const auto answers = Exchange(
        line + " HTTP/1.1\r\nHost: " + host + "\r\n" + fields + "Content-Length: 0\r\n\r\n", 1);
    return answers.empty() ? 0 : answers[0].status;
  }
  // As nginx forwards it: Host is the node's own address.
  int Proxied(const std::string& origin, const std::string& fields = {},
              const std::string& method = "POST") {
    return StatusOf(method + " /v1/admin/plan", "127.0.0.1:4780",
                    "Origin: " + origin + "\r\n" + fields);
  }
  void Allow(const std::string& entry) {
    guard = Guard::Open({}).value();
    guard->allowed_hosts = AllowedHosts::Parse({entry}).value();
  }
};

TEST_F(HostAndOriginTest, EveryRouteRefusesAnUnlistedHost) {
  Allow("kv.example");
  guard->own_page = "node1.example:4780";
  for (const char* line :
       {"GET /v1/kv/a", "PUT /v1/kv/a", "GET /v1/kv", "GET /v1/watch", "GET /v1/admin/nodes",
        "GET /v1/admin/events", "GET /metrics", "GET /ui/", "GET http://kv.example/v1/kv"}) {
    EXPECT_EQ(StatusOf(line, "other.example:4780"), 403) << line;
  }
  EXPECT_EQ(StatusOf("GET /v1/kv", "kv.example"), 200);
  EXPECT_EQ(StatusOf("GET /v1/kv", "node1.example:80"), 200) << "the advertised name";
}

TEST_F(HostAndOriginTest, APageBehindAProxyMustProveItsOrigin) {
  const std::string custom = "X-Requested-With: x\r\n";
  EXPECT_EQ(Proxied("http://10.0.0.1", custom), 200);
  EXPECT_EQ(Proxied("https://gateway", "Sec-Fetch-Site: same-origin\r\n"), 200);
  EXPECT_EQ(Proxied("http://127.0.0.1:8080", {}, "PATCH"), 200) << "it needs a preflight";
  EXPECT_EQ(Proxied("http://127.0.0.1:8080"), 403) << "a form on another port can send this";
  EXPECT_EQ(Proxied("http://10.0.0.1", {}, "PATCH"), 403);
  EXPECT_EQ(Proxied("http://10.0.0.1", custom + "Sec-Fetch-Site: same-site\r\n"), 403);
  EXPECT_EQ(Proxied("null", custom), 403);
  EXPECT_EQ(Proxied("http://", custom), 403);
}

// A page whose name was pointed at the proxy has the same origin as the dashboard.
TEST_F(HostAndOriginTest, WithoutAuthenticationAPagesPublicNameMustBeListed) {
  Allow("kv.example");
  EXPECT_EQ(Proxied("http://other.example", "X-Requested-With: x\r\n"), 403);
  EXPECT_EQ(Proxied("http://kv.example", "X-Requested-With: x\r\n"), 200);
  EXPECT_EQ(StatusOf("POST /v1/admin/plan", "kv.example", "Origin: http://kv.example\r\n"), 200);
}

TEST_F(HostAndOriginTest, APreflightIsNeverApproved) {
  for (const char* target : {"/v1/admin/settings", "/v1/kv/a", "/v1/batch"}) {
    const Answer answer =
        Ask("OPTIONS", target, "Origin: http://t:81\r\nAccess-Control-Request-Method: PUT\r\n");
    ASSERT_NE(answer.status, 0);
    EXPECT_EQ(answer.Field("Access-Control-Allow-Origin"), std::nullopt) << target;
  }
}

}  // namespace
}  // namespace decree::net
