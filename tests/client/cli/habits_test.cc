// What people type and see: escapes, units, node names, suggestions, warnings.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "client/cli/context.h"
#include "tests/client/fake_store.h"

namespace decree::cli {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class HabitsTest : public ::testing::Test {
 protected:
  // Returns standard output followed by standard error.
  std::string Say(std::vector<std::string> arguments, int status = kExitOk) {
    std::istringstream in;
    std::ostringstream out;
    std::ostringstream err;
    Context context(in, out, err);
    context.out_is_terminal = terminal_;
    arguments.insert(arguments.begin(), {"--endpoints", endpoints_});
    EXPECT_EQ(RunCli(arguments, context), status) << err.str();
    return out.str() + err.str();
  }
  void Answer(const std::string& target, const std::string& body) {
    store_.admin["GET /v1/admin/" + target].body = body;
  }

  test::FakeStore store_;
  std::string endpoints_ = "decree://" + store_.address() + "/?timeout=20s";
  bool terminal_ = false;
};

TEST(PrintableTest, EscapesControlsAndKeepsText) {
  EXPECT_EQ(Printable("é\x1b[1m\n\x7f\u009b\u202e€"),
            "é\\x1b[1m\\x0a\\x7f\\xc2\\x9b\\xe2\\x80\\xae€");
  EXPECT_EQ(Printable("\x9b"), "\\x9b");
  EXPECT_EQ(PrintableLines("a\tb\r\nc\rd\n"), "a\tb\r\nc\\x0dd\n");
  EXPECT_EQ(JsonText(json::value("é\x1b\x7f\u009b")), R"("é\u001b\u007f\u009b")");
  EXPECT_THAT(Excerpt("é" + std::string(197, 'a') + "é"), StartsWith("éa")) << "cut before the é";
}

TEST_F(HabitsTest, ANameCannotForgeARowOrReachTheTerminal) {
  Answer("nodes", R"({"nodes":[{"id":1,"name":"a\u001b[2J\n9\tb","zone":"z\u0000\u0007"}]})");
  for (const char* format : {"table", "plain"}) {
    const std::string list = Say({"-o", format, "node", "list"});
    EXPECT_THAT(list, HasSubstr("a\\x1b[2J\\x0a9\\x09b"));
    EXPECT_THAT(list, HasSubstr("z\\x00\\x07"));
  }
}

TEST_F(HabitsTest, ATerminalGetsEscapesAndAPipeGetsTheBytes) {
  store_.rows["k\x1b"] = "v\a\nw";
  EXPECT_EQ(Say({"get", "k\x1b"}), "v\a\nw");
  EXPECT_EQ(Say({"scan"}), "k\x1b\tv\a\\nw\n");
  terminal_ = true;
  EXPECT_EQ(Say({"get", "k\x1b"}), "v\\x07\nw\n");
  EXPECT_EQ(Say({"-o", "plain", "scan"}), "k\\x1b\tv\\x07\\nw\n");
}

TEST_F(HabitsTest, ErrorsFromTheServerAreEscaped) {
  store_.admin["GET /v1/admin/nodes"] = {409, {}, R"({"code":"c","detail":"\u001b[2J\nx"})", {}};
  EXPECT_EQ(Say({"node", "list"}, kExitError), "error: c: \\x1b[2J\\x0ax\n");
}

TEST_F(HabitsTest, SettingsAcceptSizesAndDurations) {
  const std::vector<std::vector<std::string>> cases = {
      {"move_rate_bytes_per_s", "10MB", "10000000"}, {"move_rate_bytes_per_s", "1MiB/s", "1048576"},
      {"move_rate_bytes_per_s", "2048", "2048"},     {"dead_node_delay_s", "7d", "604800"},
      {"move_verify", "full", "\"full\""},           {"switch_wait_ms", "1.5s", "1500"},
      {"leader_zones", "a,b", R"(["a","b"])"},       {"leader_zones", "", "[]"}};
  for (const auto& one : cases) {
    Say({"rebalance", "set", one[0], one[1]});
    EXPECT_EQ(store_.admin_body, "{\"" + one[0] + "\":" + one[2] + "}");
  }
  EXPECT_THAT(Say({"rebalance", "set", "move_rate_bytes_per_s", "fast"}, kExitUsage),
              HasSubstr("such as 10MB"));
  Say({"rebalance", "set", "dead_node_delay_s", "500ms"}, kExitUsage);
  Say({"rebalance", "set", "replicas", "3MB"}, kExitUsage);
}

TEST_F(HabitsTest, ADryRunOfRebalanceChangesNoSetting) {
  Say({"rebalance", "set", "threshold_percent", "5", "--dry-run"}, kExitUsage);
  Say({"rebalance", "--dry-run", "off"}, kExitUsage);
  Say({"rebalance", "on", "--dry-run"}, kExitUsage);
  EXPECT_EQ(store_.admin_body, "");
}

TEST_F(HabitsTest, NodesAreNamedByIdOrByAUniqueName) {
  Answer("nodes", R"({"nodes":[{"id":1,"name":"east","state":"removed"},{"id":2,"name":"east"},
      {"id":3,"name":"2"},{"id":4,"name":"twin"},{"id":5,"name":"twin"},{"id":6,"name":"a:b"}]})");
  EXPECT_EQ(Say({"node", "drain", "east"}), "node 2 is draining\n");
  EXPECT_EQ(Say({"node", "remove", "2"}), "node 2 is being removed\n");
  Say({"move", "start", "7", "--from", "a:b", "--to", "east:1"});
  EXPECT_EQ(json::parse(store_.admin_body),
            json::parse(R"({"shard":7,"from":6,"to":2,"to_disk":1})"));
  Say({"shard", "transfer-leader", "7", "--to", "east"});
  EXPECT_EQ(store_.admin_body, R"({"to":2})");
  EXPECT_THAT(Say({"node", "remove", "twin"}, kExitUsage), HasSubstr("nodes 4, 5 are all named"));
  EXPECT_THAT(Say({"node", "undrain", "eats"}, kExitUsage), HasSubstr("did you mean 'east'?"));
}

TEST(EndpointsTest, FlagsOverrideTheOptionsOfAUri) {
  std::stringstream stream;
  Context context(stream, stream, stream);
  context.endpoints = "decree://a:1, decree://b/?timeout=9s";
  ASSERT_TRUE(context.Prepare());
  EXPECT_THAT(context.ConnectOptions()->endpoints, testing::ElementsAre("a:1", "b:4740"));
  EXPECT_EQ(context.timeout(), std::chrono::seconds(9));
  context.timeout_given = true;
  context.timeout_text = "3s";
  ASSERT_TRUE(context.Prepare());
  EXPECT_EQ(context.timeout(), std::chrono::seconds(3));
  context.endpoints = "decree://a/?tls-ca=uri.crt&token-file=uri.token";
  context.tls_ca = "flag.crt";
  EXPECT_EQ(context.ConnectOptions()->tls_ca, "flag.crt");
  EXPECT_EQ(context.ConnectOptions()->token_file, "uri.token");
  context.endpoints = "http://a:4780";
  EXPECT_THAT(context.Prepare().error().detail(), HasSubstr("is an HTTP URL"));
}

TEST_F(HabitsTest, ATypoGetsTheNearestCommandOrOption) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"gte", "k"}, "decree get"},
      {{"STATUS"}, "decree status"},
      {{"rebal"}, "decree rebalance"},
      {{"ls"}, "decree scan"},
      {{"drain", "2"}, "decree node drain"},
      {{"node", "ls"}, "decree node list"},
      {{"rebalance", "stauts"}, "decree rebalance status"},
      {{"help", "move", "strat"}, "decree move start"},
      {{"scan", "--prefx=a"}, "--prefix"},
      {{"status", "--endpoint", "a"}, "--endpoints"}};
  for (const auto& [arguments, meant] : cases) {
    EXPECT_THAT(Say(arguments, kExitUsage), HasSubstr("did you mean `" + meant + "`?"));
  }
  EXPECT_THAT(Say({"frobnicate"}, kExitUsage), Not(HasSubstr("did you mean")));
}

TEST_F(HabitsTest, CommandsOfOtherToolsWorkAndAreStillValidKeys) {
  Say({"set", "delete", "help", "--ttl", "7d"});
  EXPECT_EQ(Say({"get", "delete"}), "help");
  EXPECT_EQ(Say({"delete", "delete"}), "removed\n");
  EXPECT_EQ(Say({"version"}), Say({"--version"}));
  EXPECT_EQ(Say({"help"}), Say({"--help"}));
  EXPECT_EQ(Say({"help", "move", "start"}), Say({"move", "start", "--help"}));
}

TEST_F(HabitsTest, StatusShowsTheWarningsAndAlarmsOfTheServer) {
  Answer("cluster", R"({"cluster_id":"c1","warnings":["few"],"alarms":[
      {"kind":"disk_full","node":2,"shard":null,"move":null,"reason":"full"},
      {"kind":"move_stalled","shard":3,"move":7,"reason":"stalled"}]})");
  const std::string plain = Say({"status"});
  EXPECT_THAT(plain, StartsWith("nodes up\t"));
  EXPECT_THAT(plain, EndsWith("\ncluster\tc1\nWARNING\tfew\nALARM\tfull\n"
                              "ALARM\tshard 3, move 7: stalled\n"));
  Answer("cluster", R"({"nodes_total":3,"replicas":3,"shards":4})");
  EXPECT_THAT(Say({"status"}), Not(HasSubstr("WARNING")));
}

TEST_F(HabitsTest, ATerminalListsActiveMovesFirst) {
  json::array moves;
  for (int id = 1; id <= 14; ++id) {
    moves.push_back({{"id", id}, {"stage", id == 3 ? "snapshot" : "done"}, {"finished", id}});
  }
  Answer("moves", json::serialize(json::object{{"moves", moves}}));
  const auto first_words = [](const std::string& text) {
    std::istringstream lines(text);
    std::string words;
    for (std::string line; std::getline(lines, line);) {
      words += line.substr(0, line.find_first_of(" \t")) + ' ';
    }
    return words;
  };
  EXPECT_EQ(first_words(Say({"move", "list"})), "1 2 3 4 5 6 7 8 9 10 11 12 13 14 ");
  terminal_ = true;
  EXPECT_EQ(first_words(Say({"move", "list"})), "ID 3 14 13 12 11 10 9 8 7 6 5 ... ");
  EXPECT_THAT(first_words(Say({"move", "list", "--all"})), EndsWith(" 5 4 2 1 "));
}

TEST_F(HabitsTest, CheckDoesNotCountThePlacementGroupAsAShard) {
  for (const std::string shard : {"0", "1", "2", "3", "placement"}) {
    store_.admin["POST /v1/admin/shards/" + shard + ":check"].body = R"({"equal":true})";
  }
  EXPECT_THAT(Say({"check"}), StartsWith("4 shards: all replicas are equal\n"));
  EXPECT_THAT(Say({"-o", "table", "check"}), StartsWith("4 shards and the placement group: all"));
  store_.admin["POST /v1/admin/shards/placement:check"].body = R"({"equal":false})";
  EXPECT_THAT(Say({"check"}, kExitUnreachable), StartsWith("the placement group could not be"));
}

TEST_F(HabitsTest, WaitingForACancelledDrainFails) {
  Answer("moves?ended=0", R"({"moves":[]})");
  Answer("nodes", R"({"nodes":[{"id":2,"state":"up"}]})");
  EXPECT_THAT(Say({"node", "drain", "2", "--wait"}, kExitError), HasSubstr("was cancelled"));
}

}  // namespace
}  // namespace decree::cli
