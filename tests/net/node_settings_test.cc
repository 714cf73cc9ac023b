#include "server/net/node_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <regex>
#include <sstream>
#include <string>

#include "server/daemon/settings.h"

namespace decree {
namespace {

std::string ReadSource(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(DECREE_SOURCE_DIR "/" + path).rdbuf();
  return text.str();
}

// The first two groups of each match.
std::map<std::string, std::string> FindPairs(const std::string& text, const char* pattern) {
  const std::regex expression(pattern);
  std::map<std::string, std::string> pairs;
  for (std::sregex_iterator at(text.begin(), text.end(), expression), end; at != end; ++at) {
    pairs[(*at)[1]] = (*at)[2];
  }
  return pairs;
}

TEST(NodeSettingsTest, TheManualListsEachSettingWithItsPlaceholderAndDefault) {
  auto documented =
      FindPairs(ReadSource("docs/configuration.md"), R"(\n\| `--([^`]+)` \| ?`?([^`|]*?)`? \|)");
  for (const Setting& setting : AllSettings()) {
    const std::string placeholder =
        std::regex_replace(setting.placeholder, std::regex("\\|"), "\\|");
    const std::string usage = setting.name + (placeholder.empty() ? "" : " " + placeholder);
    const auto row = documented.extract(usage);
    ASSERT_TRUE(row) << "docs/configuration.md has no row for --" << usage;
    const bool is_switch = setting.field.kind == SettingKind::kSwitch;
    EXPECT_EQ(row.mapped(), is_switch ? "off" : DefaultText(setting)) << usage;
  }
  EXPECT_THAT(documented, testing::IsEmpty());
}

TEST(NodeSettingsTest, EachFieldOfNodeOptionsHasASetting) {
  auto fields = FindPairs(ReadSource("server/include/decree/node_options.h"),
                          R"(\n  [^/\n]*? (\w+)(\{[^}\n]*\}| = [^;\n]+);)");
  for (const auto& [field, syntax] :
       FindPairs(ReadSource("server/net/node_settings.cc"), R"(&NodeOptions::(\w+), (\w+)>)")) {
    EXPECT_EQ(fields.erase(field), 1U) << field;
  }
  // Callbacks have no text, `memory` sizes the buffers, and decreed has no client of its own.
  EXPECT_THAT(fields, testing::UnorderedElementsAre(testing::Key("on_fatal"), testing::Key("log"),
                                                    testing::Key("block_cache_bytes"),
                                                    testing::Key("client_cache_bytes"),
                                                    testing::Key("write_buffer_bytes")));
}

TEST(NodeSettingsTest, EachSettingChangesItsOwnFieldAndNoOther) {
  const std::map<std::string, std::string> samples = {
      {"", "true"}, {"on|off", "off"}, {"DURATION", "90m"}, {"SIZE", "268435456"}};
  for (const Setting& changed : NodeSettings()) {
    const auto sample = samples.find(changed.placeholder);
    std::string text = sample == samples.end() ? "5" : sample->second;
    if (text == "off" && changed.field.format(NodeOptions()) == "off") text = "on";
    NodeOptions options;
    ASSERT_EQ(changed.field.parse(text, options), "") << changed.name;
    ASSERT_NE(changed.field.format(NodeOptions()), text) << changed.name;
    for (const Setting& setting : NodeSettings()) {
      EXPECT_EQ(setting.field.format(options),
                &setting == &changed ? text : setting.field.format(NodeOptions()))
          << changed.name << " and " << setting.name;
    }
  }
}

}  // namespace
}  // namespace decree
