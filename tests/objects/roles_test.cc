// Roles, against mocks on loopback. The default addresses are only computed, and never contacted.
#include "client/backup/objects/s3/roles.h"

#include <format>
#include <fstream>
#include <mutex>

#include "client/backup/objects/location.h"
#include "client/backup/objects/s3/credential_provider.h"
#include "kv/base/interrupt.h"
#include "kv/base/time_text.h"
#include "tests/net/certificates.h"
#include "tests/objects/mock_server.h"
#include "tests/objects/support.h"
#include "tests/store/temp_dir.h"

namespace decree::objects {
namespace {

using testing::HasSubstr;
using Variables = std::map<std::string, std::string>;

constexpr std::uint64_t kMinuteMs = 60'000;
constexpr std::uint64_t kFarFutureMs = 4'000'000'000'000;
constexpr char kFullUri[] = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr char kRelativeUri[] = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
constexpr char kIdentityFile[] = "AWS_WEB_IDENTITY_TOKEN_FILE";

S3Settings SettingsWith(const Variables& values, const S3Parameters& parameters = {}) {
  const AwsVariables variables(values);
  return MakeS3Settings("b", "", parameters).value();
}

// The URL of the chosen role's service, "keys", or the error.
std::string ChosenService(const Variables& values, const S3Parameters& parameters = {}) {
  const auto chosen = ChooseRole(SettingsWith(values, parameters).credentials);
  if (!chosen) return chosen.error().detail();
  const std::optional<Role>& role = *chosen;
  if (!role) return "keys";
  const HttpUrl& service = role->service;
  return (service.endpoint.tls ? "https://" : "http://") + service.endpoint.authority +
         service.path;
}

TEST(ChooseRoleTest, TheOrderIsKeysWebIdentityFileAndContainer) {
  const store::TempDir dir;
  std::ofstream(dir.Sub("keys")) << "[default]\naws_access_key_id=a\naws_secret_access_key=b\n";
  Variables variables;
  EXPECT_EQ(ChosenService(variables), "keys");
  variables[kFullUri] = "http://127.0.0.1:1/full";
  EXPECT_EQ(ChosenService(variables), "http://127.0.0.1:1/full");
  variables[kRelativeUri] = "/v2/x";
  EXPECT_EQ(ChosenService(variables), "http://169.254.170.2/v2/x");
  variables["AWS_PROFILE"] = "mistyped";
  EXPECT_EQ(ChosenService(variables), "keys");
  variables.erase("AWS_PROFILE");
  variables["AWS_SHARED_CREDENTIALS_FILE"] = dir.Sub("keys");
  EXPECT_EQ(ChosenService(variables), "keys");
  variables[kIdentityFile] = "token";
  EXPECT_THAT(ChosenService(variables), HasSubstr("AWS_ROLE_ARN is not"));
  variables["AWS_ROLE_ARN"] = "arn";
  EXPECT_EQ(ChosenService(variables), "https://sts.us-east-1.amazonaws.com");
  variables["AWS_ACCESS_KEY_ID"] = "a";
  EXPECT_EQ(ChosenService(variables), "keys");
  EXPECT_EQ(ChosenService(variables, {.credentials = "instance"}), "http://169.254.169.254");
}

TEST(ChooseRoleTest, StsIsInTheRegionOfTheProcess) {
  Variables variables{{kIdentityFile, "token"}, {"AWS_ROLE_ARN", "arn"}};
  const S3Parameters bucket{.endpoint = "store.test", .region = "eusc-de-east-1"};
  EXPECT_EQ(ChosenService(variables, bucket), "https://sts.eusc-de-east-1.amazonaws.eu");
  variables["AWS_REGION"] = "eu-west-1";
  EXPECT_EQ(ChosenService(variables, bucket), "https://sts.eu-west-1.amazonaws.com");
  variables["AWS_ENDPOINT_URL"] = "general.test";
  EXPECT_EQ(ChosenService(variables, bucket), "https://general.test");
  variables["AWS_ENDPOINT_URL_STS"] = "sts.test";
  EXPECT_EQ(ChosenService(variables, bucket), "https://sts.test");
}

TEST(ChooseRoleTest, TheInstanceVariablesAreObeyed) {
  const S3Parameters instance{.credentials = "instance"};
  EXPECT_EQ(ChosenService({{"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "IPv6"}}, instance),
            "http://[fd00:ec2::254]");
  EXPECT_THAT(ChosenService({{"AWS_EC2_METADATA_DISABLED", "True"}}, instance),
              HasSubstr("DISABLED is true"));
  EXPECT_EQ(ChosenService({{"AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://127.0.0.1:1"}}), "keys");
}

TEST(ChooseRoleTest, AContainersTokenLeavesTheMachineOnlyWithTls) {
  for (const char* const url : {"http://localhost/a", "http://127.1.2.3/a", "http://[::1]/a",
                                "http://169.254.170.23/a", "https://agent.test/a"}) {
    EXPECT_EQ(ChosenService({{kFullUri, url}}), url);
  }
  for (const char* const url : {"http://agent.test/a", "http://127.0.0.1.test/a"}) {
    EXPECT_THAT(ChosenService({{kFullUri, url}}), HasSubstr("must use https://"));
  }
  EXPECT_THAT(ChosenService({{kRelativeUri, ".test/a"}}), HasSubstr("must use https://"));
  EXPECT_THAT(ChosenService({{kFullUri, "http://localhost/a b"}}), HasSubstr("not a valid URL"));
}

std::string RoleJson(const std::string& key, std::uint64_t expires_ms = kFarFutureMs) {
  return Response(200, std::format(R"({{"Code": "Success", "AccessKeyId": "{}", "Token": "t\/",
      "SecretAccessKey": "s", "Expiration": "{}"}})",
                                   key, FormatRfc3339(expires_ms)));
}

class RolesTest : public testing::Test {
 protected:
  // The service gives the responses in turn, and then repeats the last.
  std::string Serve(std::vector<std::string> responses,
                    std::shared_ptr<const TlsContext> tls = nullptr) {
    const std::string scheme = tls ? "https" : "http";
    service_.reset();
    requests_.clear();
    service_ = std::make_unique<MockServer>(
        [this, responses = std::move(responses)](MockPeer& peer) {
          const std::lock_guard lock(mutex_);
          requests_.push_back(peer.head() + peer.ReadBody());
          peer.Send(responses[std::min(requests_.size(), responses.size()) - 1]);
        },
        std::move(tls));
    return scheme + "://127.0.0.1:" + std::to_string(service_->port());
  }

  std::vector<std::string> Requests() {
    const std::lock_guard lock(mutex_);
    return requests_;
  }

  std::string WriteToken(std::string_view bytes) const {
    std::ofstream(dir_.Sub("token")) << bytes;
    return dir_.Sub("token");
  }

  // The access key, or the error.
  static std::string KeyAt(CredentialProvider& provider, std::uint64_t now_ms = 0) {
    const auto credentials = provider.Get(now_ms);
    return credentials ? credentials->access_key : credentials.error().error.detail();
  }

  const store::TempDir dir_;
  std::mutex mutex_;
  std::vector<std::string> requests_;
  std::unique_ptr<MockServer> service_;
};

TEST_F(RolesTest, AContainerSendsItsTokenAndRenewsBeforeTheExpiry) {
  const std::string url = Serve({RoleJson("first", 60 * kMinuteMs), RoleJson("second")});
  CredentialProvider provider(
      SettingsWith({{kFullUri, url + "/v1/credentials?a=b"},
                    {"AWS_CONTAINER_AUTHORIZATION_TOKEN", "ignored"},
                    {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", WriteToken("old\n")}}));
  ASSERT_THAT(provider.Reload(), Succeeds());
  EXPECT_THAT(Requests(), testing::IsEmpty());
  EXPECT_EQ(provider.Get(0).value(), (Credentials{"first", "s", "t/"}));
  WriteToken("\xEF\xBB\xBFnew one\r\n");
  EXPECT_EQ(KeyAt(provider, 44 * kMinuteMs), "first");
  EXPECT_EQ(KeyAt(provider, 45 * kMinuteMs), "second");
  EXPECT_THAT(Requests(), testing::ElementsAre(HasSubstr("GET /v1/credentials?a=b HTTP/1.1\r\n"
                                                         "authorization: old\r\n"),
                                               HasSubstr("authorization: new one\r\n")));
}

TEST_F(RolesTest, AFailedRenewalKeepsTheCredentialsUntilTheStoreRefusesThem) {
  const std::string url = Serve({RoleJson("first", 10 * kMinuteMs), Response(500, "down")});
  CredentialProvider provider(SettingsWith({{kFullUri, url}}));
  for (std::uint64_t now_ms = 0; now_ms < 10 * kMinuteMs; now_ms += 1000) {
    ASSERT_EQ(KeyAt(provider, now_ms), "first");
  }
  EXPECT_THAT(Requests().size(), testing::AllOf(testing::Gt(3U), testing::Lt(10U)));
  provider.Forget({"first", "s", "t/"});
  const Refusal refusal = provider.Get(10 * kMinuteMs).error();
  EXPECT_THAT(refusal.error.detail(), testing::EndsWith("HTTP 500: down"));
  EXPECT_EQ(refusal.remedy, Remedy::kRetry);
}

TEST_F(RolesTest, AWebIdentityIsExchangedAtStsOverTls) {
  Authority authority;
  const TlsFiles files = authority.Issue("sts", "IP:127.0.0.1");
  const std::string url = Serve(
      {Response(200, R"(<AssumeRoleWithWebIdentityResponse xmlns="https://sts.test/doc/">
           <AssumeRoleWithWebIdentityResult><Credentials><SessionToken>t</SessionToken>
           <SecretAccessKey>s</SecretAccessKey><Expiration>1970-01-01T01:00:00Z</Expiration>
           <AccessKeyId>a</AccessKeyId></Credentials></AssumeRoleWithWebIdentityResult>
           </AssumeRoleWithWebIdentityResponse>)"),
       Response(400,
                "<ErrorResponse><Error><Code>ExpiredTokenException</Code><Message>the.signed+token"
                " is old</Message></Error></ErrorResponse>")},
      TlsContext::Load({files.cert, files.key}).value());
  CredentialProvider provider(SettingsWith({{"AWS_ENDPOINT_URL_STS", url},
                                            {"AWS_CA_BUNDLE", files.ca},
                                            {"AWS_ROLE_ARN", "arn:aws:iam::1:role/r"},
                                            {kIdentityFile, WriteToken("the.signed+token")}}));
  EXPECT_EQ(provider.Get(0).value(), (Credentials{"a", "s", "t"}));
  EXPECT_THAT(Requests().at(0),
              testing::AllOf(testing::StartsWith("POST / "), testing::Not(HasSubstr("authoriz")),
                             testing::EndsWith(
                                 "\r\n\r\nAction=AssumeRoleWithWebIdentity&Version=2011-06-15"
                                 "&RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fr&RoleSessionName=decree"
                                 "&WebIdentityToken=the.signed%2Btoken")));
  EXPECT_EQ(KeyAt(provider, 45 * kMinuteMs), "a");
  EXPECT_EQ(Requests().size(), 2U);
  provider.Forget({"a", "s", "t"});
  EXPECT_THAT(KeyAt(provider), testing::EndsWith("HTTP 400 ExpiredTokenException: *** is old"));
}

TEST_F(RolesTest, AnInstanceUsesASessionToken) {
  const auto key_from = [this](std::vector<std::string> responses) {
    CredentialProvider provider(
        SettingsWith({{"AWS_EC2_METADATA_SERVICE_ENDPOINT", Serve(std::move(responses)) + "/"}},
                     {.credentials = "instance"}));
    return KeyAt(provider);
  };
  EXPECT_EQ(key_from({Response(200, "session"), Response(200, "r@1\n"), RoleJson("a")}), "a");
  const auto get = [](const std::string& role) {
    return testing::AllOf(HasSubstr("GET /latest/meta-data/iam/security-credentials/" + role + " "),
                          HasSubstr("x-aws-ec2-metadata-token: session\r\n"));
  };
  EXPECT_THAT(Requests(), testing::ElementsAre(
                              testing::AllOf(HasSubstr("PUT /latest/api/token "),
                                             HasSubstr("x-aws-ec2-metadata-token-ttl-seconds: ")),
                              get(""), get("r@1")));
  EXPECT_THAT(key_from({Response(200, "session"), Response(404)}), HasSubstr("has a role"));
  EXPECT_THAT(key_from({Response(200, "a\r\nb: c")}), HasSubstr("no valid session token"));
  EXPECT_THAT(key_from({Response(200, "session"), Response(200, "a b")}), HasSubstr("role name"));
}

TEST_F(RolesTest, WrongAnswersAreRefusedAndNotQuoted) {
  for (const char* const body :
       {"", "[]", "<html>hunter2</html>", R"({"AccessKeyId": "hunter2"})",
        R"({"AccessKeyId": 1, "SecretAccessKey": "hunter2"})",
        R"({"AccessKeyId": "a\r\nb: c", "SecretAccessKey": "hunter2"})",
        R"({"AccessKeyId": "a", "SecretAccessKey": "hunter2", "Expiration": "soon"})"}) {
    CredentialProvider provider(SettingsWith({{kFullUri, Serve({Response(200, body)})}}));
    EXPECT_THAT(KeyAt(provider), testing::EndsWith(": the answer has no valid credentials"))
        << body;
  }
}

TEST_F(RolesTest, ABadTokenFileIsNamedAndNotSent) {
  CredentialProvider provider(
      SettingsWith({{kFullUri, Serve({RoleJson("a")})},
                    {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", dir_.Sub("token")}}));
  EXPECT_THAT(KeyAt(provider), HasSubstr("cannot read AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"));
  WriteToken("\n");
  EXPECT_THAT(KeyAt(provider), HasSubstr("is empty"));
  WriteToken("a\nb: c");
  EXPECT_THAT(KeyAt(provider), HasSubstr("one line"));
  EXPECT_THAT(Requests(), testing::IsEmpty());
}

TEST_F(RolesTest, TheStoresOfALocationShareARoleAndReplaceWhatIsRefused) {
  const MockServer s3([](MockPeer& peer) {
    peer.Send(peer.Has("Credential=second/") && peer.Has("x-amz-security-token: t/")
                  ? Response(200, "x")
                  : Response(400, "<Error><Code>ExpiredToken</Code></Error>"));
  });
  const AwsVariables variables(
      {{kFullUri, Serve({Response(429), RoleJson("first"), RoleJson("second")})},
       {"AWS_CONTAINER_AUTHORIZATION_TOKEN", "Basic x"}});
  const Location location =
      Location::Parse("s3://b?endpoint=http://127.0.0.1:" + std::to_string(s3.port())).value();
  for (const Location& copy : {location, location.WithOutageListener({})}) {
    EXPECT_EQ(copy.Open(Access::kRead).value()->Get("a", 0, 1).value(), "x");
  }
  EXPECT_THAT(Requests(), testing::AllOf(testing::SizeIs(3),
                                         testing::Each(HasSubstr("authorization: Basic x\r\n"))));
}

TEST_F(RolesTest, TheWaitForAServiceCanBeInterrupted) {
  const MockServer silent([](MockPeer& peer) { peer.AwaitClose(); });
  CredentialProvider provider(
      SettingsWith({{kFullUri, "http://127.0.0.1:" + std::to_string(silent.port())}}));
  const StopCondition stop = [&silent] { return silent.requests() > 0; };
  const StopScope scope(&stop);
  EXPECT_EQ(provider.Get(0).error().error, Errc::kCancelled);
}

}  // namespace
}  // namespace decree::objects
