#include "server/daemon/config_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "server/daemon/config.h"
#include "tests/store/temp_dir.h"
#include "tests/support/text_samples.h"

namespace decree {
namespace {

class ConfigFileTest : public testing::Test {
 protected:
  ConfigOutcome LoadFile(const std::string& content, std::vector<std::string> arguments = {}) {
    std::ofstream(dir_.Sub("c.toml"), std::ios::binary) << content;
    arguments.insert(arguments.end(), {"--config", dir_.Sub("c.toml")});
    return LoadConfig(arguments, [](const char*) -> const char* { return nullptr; });
  }

  store::TempDir dir_;
};

TEST_F(ConfigFileTest, ReadsAnyEncodingAndLineEnding) {
  for (const std::string& content :
       {std::string("\uFEFFdata = 'd'\r\nleases = true"),
        std::string("data = 'd'\rleases = true\r"),
        test::Utf16Bytes(u"\uFEFFdata = 'd'\r\nleases = true\r\n", "UTF-16LE")}) {
    const ConfigOutcome outcome = LoadFile(content);
    ASSERT_TRUE(outcome.run) << outcome.text;
    EXPECT_TRUE(outcome.config.server.leases);
    EXPECT_THAT(outcome.config.warnings, testing::IsEmpty());
  }
}

TEST_F(ConfigFileTest, SuspiciousValuesKeepTheirMeaningWithAWarning) {
  using testing::HasSubstr;
  const ConfigOutcome outcome = LoadFile("data = '~/a, b'\nzone = \"z\\n\"\n");
  ASSERT_TRUE(outcome.run) << outcome.text;
  EXPECT_THAT(outcome.config.server.dirs, testing::ElementsAre("~/a", "b"));
  EXPECT_THAT(outcome.config.warnings,
              testing::ElementsAre(HasSubstr("c.toml:1: 'data' is split"), HasSubstr("~"),
                                   HasSubstr("control character")));
}

TEST_F(ConfigFileTest, CheckConfigValidatesWithoutRunning) {
  const ConfigOutcome valid = LoadFile("data = '~'", {"--check-config"});
  EXPECT_FALSE(valid.run);
  EXPECT_EQ(valid.exit_code, 0);
  EXPECT_THAT(valid.text, testing::StartsWith("warning: data"));
  EXPECT_EQ(LoadFile("data = 'd'\nshards = 7", {"--check-config"}).exit_code, 2);
  EXPECT_EQ(LoadFile("data = 'd'\nshards = 7", {"--print-config"}).exit_code, 0);
}

TEST_F(ConfigFileTest, NoOtherValueIsPrintedForOneThatIsNotUtf8) {
  const ConfigOutcome outcome = LoadFile("shards = 7", {"--data=d\xff", "--print-config"});
  EXPECT_EQ(outcome.exit_code, 2) << outcome.text;
}

TEST_F(ConfigFileTest, ReadsTheSettingsOfBackups) {
  const ConfigOutcome outcome =
      LoadFile("data = 'd'\nbackup-to = 'file:///b'\nbackup_keep_all = '2d'\nrestore-if-new = true",
               {"--backup-every", "200ms", "--backup-keep", "1h"});
  ASSERT_TRUE(outcome.run) << outcome.text;
  const NodeOptions& options = outcome.config.server;
  EXPECT_EQ(options.backup_to, "file:///b");
  EXPECT_EQ(options.backup_every, 200ms);
  EXPECT_EQ(options.backup_keep_all, 48h);
  EXPECT_EQ(options.backup_keep, 1h);
  EXPECT_TRUE(options.restore_if_new);
}

TEST_F(ConfigFileTest, RefusesWrongSettingsOfBackups) {
  for (const auto& [line, reason] : std::vector<std::pair<std::string, std::string>>{
           {"backup-to = '/b'", "backup-to: invalid backup location"},
           {"backup-every = '0s'", "backup-every must be from 1ms"},
           {"backup-every = '5'", "is not a duration"},
           {"backup-keep-all = '23h'", "backup-keep-all must be from 1d"},
           {"backup-keep = '-1d'", "is not a duration"},
           {"backup-keep = '99999999999999999999999d'", "to 36500d"},
           {"restore-if-new = true", "restore-if-new requires backup-to"}}) {
    const ConfigOutcome outcome = LoadFile("data = 'd'\n" + line);
    EXPECT_EQ(outcome.exit_code, 2) << line;
    EXPECT_THAT(outcome.text, testing::HasSubstr(reason));
  }
}

TEST_F(ConfigFileTest, CheckConfigLoadsTheKeyOfBackups) {
  using testing::HasSubstr;
  const std::string key_file = dir_.Sub("key");
  const auto check = [&](const std::string& location) {
    return LoadFile("data = 'd'", {"--check-config", "--backup-to",
                                   "file://" + dir_.Sub(location) + "?key_file=" + key_file});
  };
  EXPECT_THAT(check("backups").text, HasSubstr("warning: cannot read the key_file"));
  std::ofstream(key_file) << std::string(32, 'k') << '\n';
  EXPECT_EQ(check("backups").exit_code, 2);
  EXPECT_THAT(check("backups").text, HasSubstr(key_file + " has 33 bytes"));
  std::ofstream(key_file) << std::string(32, 'k');
  EXPECT_EQ(check("backups").text, "the configuration is valid\n");
  EXPECT_FALSE(std::filesystem::exists(dir_.Sub("backups")));
}

TEST_F(ConfigFileTest, NeverShowsASecretInABackupLocation) {
  for (const std::string url :
       {"s3://id:Hidden@bucket/p", "s3://id:a/Hidden@bucket", "s3://bucket?secret_key=Hidden",
        "s3://bucket?endpoint=http://id:Hidden@127.0.0.1:1", "ftp://id:Hidden@127.0.0.1/p"}) {
    for (const std::vector<std::string>& arguments :
         {std::vector<std::string>{"--backup-to", url},
          {"--backup-to", url, "--print-config"},
          {"--backup-to", url, "--print-config", "--check-config"},
          {"--restore-if-new", url}}) {
      const ConfigOutcome outcome = LoadFile("data = 'd'", arguments);
      EXPECT_FALSE(outcome.run) << url;
      EXPECT_THAT(outcome.text, testing::Not(testing::HasSubstr("Hidden")));
    }
  }
  EXPECT_THAT(LoadFile("backup-to = 'file:///b?key_file=/k'", {"--print-config"}).text,
              testing::HasSubstr("backup-to = \"file:///b?key_file=/k\""));
}

TEST_F(ConfigFileTest, RefusesDeepKeysButNotDotsInStringsAndComments) {
  std::string deep;
  for (int i = 0; i < 50'000; ++i) deep += "a.";
  for (const std::string& content : {deep + "a = 1", "[" + deep + "a]", "x = {" + deep + "a = 1}",
                                     "name = '''a''''\n" + deep + "a = 1"}) {
    EXPECT_THAT(LoadFile(content).text, testing::HasSubstr("nested too deeply"));
  }
  EXPECT_TRUE(LoadFile("# it's " + deep + "\ndata = \"\\\"" + deep + "\"").run);
}

TEST_F(ConfigFileTest, RefusesAHugeFileAndADirectory) {
  EXPECT_THAT(LoadFile(std::string(kMaxConfigFileBytes + 1, '\n')).text,
              testing::HasSubstr("limit of 1 MiB"));
  EXPECT_FALSE(ReadConfigFile(dir_.Sub(".")));
}

}  // namespace
}  // namespace decree
