#include "client/backup/objects/location.h"

#include <filesystem>
#include <format>
#include <fstream>

#include "client/backup/objects/s3/credentials.h"
#include "client/backup/objects/s3/settings.h"
#include "tests/objects/support.h"
#include "tests/store/temp_dir.h"

namespace decree::objects {
namespace {

using testing::HasSubstr;
using testing::Not;

void ExpectKind(TargetKind kind, std::initializer_list<const char*> targets) {
  for (const char* const target : targets) EXPECT_EQ(ClassifyTarget(target), kind) << target;
}

TEST(TargetKindTest, LocalNamesWithColonsStayDirectories) {
  ExpectKind(TargetKind::kDirectory,
             {"", "night", "s3", "--", "backups/2027-01-04T10:00:00", "2027-01-04T10:00",
              "2027-01-04T10:00:00+01:00/full", "night-10:30", "db@2027-01-04T10:00",
              "nightly:2027-01-04", "nightly:2027-01-04/", "./s3://b", "/host:/x", "./-", "a/b:c"});
}

TEST(TargetKindTest, WhatLooksRemoteIsNeverADirectory) {
  ExpectKind(
      TargetKind::kRemote,
      {"-", "gs://b/x", "https://host", "host:/path", "host1:/path", "10.0.0.1:/x", "10.0.0.1:90/x",
       "[::1]:/x", "[2001:db8::1]:x", "user@host:path", "user@host:2027", "remote:bucket/path",
       "remote:bucket/", "host:9000/bucket", "host:~/x", "host:~", "host:"});
  ExpectKind(TargetKind::kLocation,
             {"s3://b/p", "S3://b", "s3:/x", "s3:bucket", "s3:", "file:///x", "FILE:x"});
  ExpectKind(TargetKind::kAmbiguous, {"name:word", "host::module"});
}

TEST(TargetKindTest, TheRefusalNamesTheTargetButNoSecret) {
  EXPECT_THAT(RefuseRemoteTarget("host:/path").detail(), HasSubstr("'host:/path'"));
  EXPECT_THAT(RefuseRemoteTarget("-").detail(), HasSubstr("write ./"));
  for (const char* const target :
       {"sftp://me:hunter2@host/x", "az://c/x?sig=hunter2", "me:hunter2@host:/x"}) {
    EXPECT_THAT(RefuseRemoteTarget(target).detail(), Not(HasSubstr("hunter2")));
  }
}

TEST(LocationTest, TheNameHasNoParametersAndNoFinalSlash) {
  const AwsVariables variables;
  const auto name = [](const char* url) { return Location::Parse(url).value().name(); };
  EXPECT_EQ(name("S3://b/a%20b/c//?region=eu-west-1&key_file=k"), "s3://b/a%20b/c");
  EXPECT_EQ(name("s3://b"), "s3://b");
  EXPECT_EQ(name("s3://b/"), "s3://b");
  EXPECT_EQ(name("s3://b/db@10:30"), "s3://b/db@10:30");
  EXPECT_EQ(name("file://localhost/var/x/"), "file:///var/x");
}

TEST(LocationTest, TheKeyFileIsDecodedAndAbsolute) {
  EXPECT_EQ(Location::Parse("file:///x?key_file=my%20k+y").value().key_file(),
            std::filesystem::current_path() / "my k+y");
  EXPECT_EQ(Location::Parse("file:///x").value().key_file(), "");
}

TEST(LocationTest, MistakesAreExplainedWithoutQuotingValues) {
  const AwsVariables variables;
  for (const auto& [url, part] : std::initializer_list<std::pair<const char*, const char*>>{
           {"", "expected s3://"},
           {"/var/hunter2", "file:///"},
           {"gs://hunter2", "expected s3://"},
           {"s3:/hunter2", "two slashes"},
           {"file:/x", "three slashes"},
           {"file://hunter2/x", "absolute path"},
           {"file:///", "needs a directory"},
           {"file:///x?region=hunter2", "only to s3://"},
           {"file:///x?endpoint=hunter2", "only to s3://"},
           {"file:///x%00", "control character"},
           {"s3:///x", "no bucket"},
           {"s3://host:9000/b", "endpoint="},
           {"s3://b/a/../c", "'..'"},
           {"s3://b/a/%2E%2E", "'..'"},
           {"s3://b//a", "empty"},
           {"s3://b/100%", "%25"},
           {"s3://b/%ff", "UTF-8"},
           {"s3://id:hunter2@b/x", "credentials"},
           {"s3://id:hunter2/more@b/x", "credentials"},
           {"s3://b?endpoint=https://id:hunter2@host", "credentials"},
           {"s3://b?endpoint=ftp://hunter2", "https://HOST"},
           {"s3://b?endpoint=host:65536", "https://HOST"},
           {"s3://b?region=hunter2/", "eu-west-1"},
           {"s3://b?addressing=hunter2", "path or host"},
           {"s3://b?addressing=host&endpoint=127.0.0.1:9000", "not an IP address"},
           {"s3://b?addressing=host&endpoint=[::1]", "not an IP address"},
           {"s3://Old_name?addressing=host", "lower-case"},
           {"s3://b?credentials=hunter2", "must be instance"},
           {"file:///x?credentials=instance", "'credentials' applies only to s3://"},
           {"s3://b/x&addressing=host", "'?' before"},
           {"s3://b?secret=hunter2", "unknown parameter 'secret'"},
           {"s3://b?hunter2", "unknown parameter"},
           {"s3://b?region=a&region=hunter2", "'region' is given twice"},
           {"s3://b?key_file=", "no value"},
           {"s3://b/x&key_file=k", "'?' before"},
           {"s3://b/x?region=a?key_file=k", "'&' between"}}) {
    const Result<Location> location = Location::Parse(url);
    ASSERT_THAT(location, FailsWith(Errc::kInvalidArgument, part)) << url;
    EXPECT_THAT(location.error().detail(), Not(HasSubstr("hunter2")));
  }
}

std::string AddressOf(const char* bucket, const char* endpoint, const char* region = "",
                      const char* addressing = "") {
  const S3Settings settings = MakeS3Settings(bucket, "p", {endpoint, region, addressing}).value();
  return (settings.endpoint.tls ? "https://" : "http://") + settings.endpoint.authority +
         settings.bucket_path;
}

TEST(S3SettingsTest, ByDefaultOnlyAnUndottedBucketAtAmazonIsPartOfTheHost) {
  const AwsVariables variables;
  EXPECT_EQ(AddressOf("b", ""), "https://b.s3.us-east-1.amazonaws.com");
  EXPECT_EQ(AddressOf("a.b", "", "eu-west-1"), "https://s3.eu-west-1.amazonaws.com/a.b");
  EXPECT_EQ(AddressOf("Old_name", ""), "https://s3.us-east-1.amazonaws.com/Old_name");
  EXPECT_EQ(AddressOf("b", "", "cn-north-1"), "https://b.s3.cn-north-1.amazonaws.com.cn");
  EXPECT_EQ(AddressOf("b", "host"), "https://host/b");
  EXPECT_EQ(AddressOf("b", "https://host:443/s3/"), "https://host/s3/b");
  EXPECT_EQ(AddressOf("b", "HTTP://[::1]:9000"), "http://[::1]:9000/b");
  EXPECT_EQ(MakeS3Settings("b", "", {"[::1]"}).value().endpoint.host, "::1");
}

TEST(S3SettingsTest, TheParameterChoosesTheAddressing) {
  const AwsVariables variables;
  EXPECT_EQ(AddressOf("b", "", "", "path"), "https://s3.us-east-1.amazonaws.com/b");
  EXPECT_EQ(AddressOf("b", "host", "", "path"), "https://host/b");
  EXPECT_EQ(AddressOf("a.b", "http://host:9000/", "", "host"), "http://a.b.host:9000");
}

TEST(S3SettingsTest, EachPartitionOfAmazonHasItsDomain) {
  const AwsVariables variables;
  for (const auto& [region, domain] :
       std::map<std::string, std::string>{{"us-gov-west-1", "amazonaws.com"},
                                          {"eusc-de-east-1", "amazonaws.eu"},
                                          {"us-iso-east-1", "c2s.ic.gov"},
                                          {"us-isob-east-1", "sc2s.sgov.gov"},
                                          {"eu-isoe-west-1", "cloud.adc-e.uk"},
                                          {"us-isof-south-1", "csp.hci.ic.gov"}}) {
    EXPECT_EQ(AddressOf("b", "", region.c_str()),
              std::format("https://b.s3.{}.{}", region, domain));
  }
}

TEST(S3SettingsTest, ParametersComeBeforeSpecificVariablesAndThoseBeforeGeneralOnes) {
  const AwsVariables general({{"AWS_ENDPOINT_URL", "general"}, {"AWS_DEFAULT_REGION", "r1"}});
  EXPECT_EQ(AddressOf("b", ""), "https://general/b");
  EXPECT_EQ(MakeS3Settings("b", "", {}).value().region, "r1");
  const AwsVariables both({{"AWS_ENDPOINT_URL", "general"},
                           {"AWS_DEFAULT_REGION", "r1"},
                           {"AWS_ENDPOINT_URL_S3", "specific"},
                           {"AWS_REGION", "r2"}});
  EXPECT_EQ(AddressOf("b", ""), "https://specific/b");
  EXPECT_EQ(MakeS3Settings("b", "", {}).value().region, "r2");
  EXPECT_EQ(AddressOf("b", "given"), "https://given/b");
  EXPECT_EQ(MakeS3Settings("b", "", {.region = "r3"}).value().region, "r3");
}

Result<Credentials> CredentialsWith(const std::map<std::string, std::string>& values) {
  const AwsVariables variables(values);
  return LoadCredentials(MakeS3Settings("b", "", {}).value().credentials);
}

TEST(CredentialsTest, VariablesComeBeforeTheFile) {
  const store::TempDir home;
  std::filesystem::create_directory(home.Sub(".aws"));
  std::ofstream(home.Sub(".aws/credentials"))
      << "[default]\naws_access_key_id=a\naws_secret_access_key=b\n"
         "[other]\naws_access_key_id=c\naws_secret_access_key=d\n";
  EXPECT_EQ(CredentialsWith({{"HOME", home.path()}}).value(), (Credentials{"a", "b", ""}));
  EXPECT_EQ(CredentialsWith({{"AWS_SHARED_CREDENTIALS_FILE", home.Sub(".aws/credentials")},
                             {"AWS_PROFILE", "other"}})
                .value(),
            (Credentials{"c", "d", ""}));
  EXPECT_EQ(CredentialsWith({{"HOME", home.path()},
                             {"AWS_ACCESS_KEY_ID", "e\n"},
                             {"AWS_SECRET_ACCESS_KEY", "f"},
                             {"AWS_SESSION_TOKEN", "g"}})
                .value(),
            (Credentials{"e", "f", "g"}));
  EXPECT_THAT(CredentialsWith({{"HOME", home.path()}, {"AWS_ACCESS_KEY_ID", "e"}}),
              FailsWith(Errc::kUnauthorized, "AWS_SECRET_ACCESS_KEY is not set"));
  EXPECT_THAT(CredentialsWith({{"HOME", home.path()}, {"AWS_PROFILE", "third"}}),
              FailsWith(Errc::kUnauthorized, "no profile [third]"));
}

TEST(CredentialsTest, MissingOnesAreAnErrorOfOpen) {
  const AwsVariables variables;
  EXPECT_THAT(Location::Parse("s3://b?endpoint=http://127.0.0.1:1").value().Open(Access::kRead),
              FailsWith(Errc::kUnauthorized, "set AWS_ACCESS_KEY_ID"));
}

TEST(CredentialsTest, TheyCannotAddAHeader) {
  EXPECT_THAT(CredentialsWith({{"AWS_ACCESS_KEY_ID", "a\r\nb: c"}, {"AWS_SECRET_ACCESS_KEY", "s"}}),
              FailsWith(Errc::kUnauthorized, "invalid character"));
}

TEST(CredentialsTest, QuotesAreNamedAsTheCause) {
  EXPECT_THAT(
      ParseCredentialsFile("[p]\naws_access_key_id = \"a\"\naws_secret_access_key = \"s\"", "p"),
      FailsWith(Errc::kUnauthorized, "quotes"));
}

TEST(CredentialsTest, TheFileMayComeFromAnyEditor) {
  EXPECT_EQ(ParseCredentialsFile("\xEF\xBB\xBF[ default ] ; mine\r\n# aws_session_token=old\r\n"
                                 "  AWS_ACCESS_KEY_ID = id  # rotated\r\n\r\n"
                                 "aws_secret_access_key\t=a#b;c/+\r\naws_session_token=t==",
                                 "default")
                .value(),
            (Credentials{"id", "a#b;c/+", "t=="}));
}

}  // namespace
}  // namespace decree::objects
