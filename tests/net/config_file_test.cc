#include "server/daemon/config_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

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
       {std::string("\uFEFFdata = 'd'\r\nleases = false"),
        std::string("data = 'd'\rleases = false\r"),
        test::Utf16Bytes(u"\uFEFFdata = 'd'\r\nleases = false\r\n", text::Encoding::kUtf16Le)}) {
    const ConfigOutcome outcome = LoadFile(content);
    ASSERT_TRUE(outcome.run) << outcome.text;
    EXPECT_FALSE(outcome.config.server.consensus.leases);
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
