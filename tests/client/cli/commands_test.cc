// Commands run in this process, against a store that a test controls.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "client/cli/context.h"
#include "client/cli/temp_dir.h"
#include "kv/auth/token.h"
#include "tests/client/fake_store.h"

namespace decree::cli {
namespace {

struct Outcome {
  int exit = 0;
  std::string out;
  std::string err;
};

class CommandsTest : public ::testing::Test {
 protected:
  Outcome Run(std::vector<std::string> arguments, const std::string& input = {}) {
    std::istringstream in(input);
    std::ostringstream out;
    std::ostringstream err;
    Context context(in, out, err);
    std::vector<std::string> all{"--endpoints", store_.address(), "--timeout", timeout_};
    all.insert(all.end(), arguments.begin(), arguments.end());
    const int exit = RunCli(all, context);
    return {exit, out.str(), err.str()};
  }

  std::string File(const std::string& name, const std::string& text) {
    const std::string path = dir_->path() + "/" + name;
    std::ofstream(path, std::ios::binary) << text;
    return path;
  }
  static std::string Read(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  std::string timeout_ = "5s";
  Result<TempDir> dir_ = TempDir::Make("decree-cli-test");
  test::FakeStore store_;
};

TEST_F(CommandsTest, PutGetDelAndCasDoWhatTheySay) {
  EXPECT_EQ(Run({"put", "k", "v"}).exit, kExitOk);
  EXPECT_EQ(Run({"get", "k"}).out, "v");
  EXPECT_EQ(Run({"cas", "k", "v", "w"}).exit, kExitOk);
  EXPECT_EQ(store_.rows["k"], "w");
  EXPECT_EQ(Run({"del", "k"}).exit, kExitOk);
  EXPECT_FALSE(store_.rows.contains("k"));
  EXPECT_EQ(Run({"del", "k"}).exit, kExitOk) << "deleting what is not there succeeds";
}

TEST_F(CommandsTest, ScanPrintsRowsOfAllShardsInKeyOrder) {
  for (int i = 10; i < 20; ++i) store_.rows["k" + std::to_string(i)] = "v" + std::to_string(i);
  store_.rows["x\ty"] = "a\nb";
  EXPECT_EQ(Run({"scan", "--limit", "2"}).out, "k10\tv10\nk11\tv11\n");
  EXPECT_EQ(Run({"scan", "--start", "k18", "--end", "l", "--keys-only"}).out, "k18\nk19\n");
  EXPECT_EQ(Run({"scan", "--prefix", "x"}).out, "x\\ty\ta\\nb\n");
  EXPECT_EQ(Run({"scan", "--prefix", "78", "--hex", "--keys-only"}).out, "780979\n");
  EXPECT_EQ(Run({"scan", "--prefix", "none"}).out, "");
  const Outcome json = Run({"-o", "json", "scan", "--prefix", "k1", "--limit", "1"});
  EXPECT_EQ(json.out, R"({"items":[{"key":"k10","value":"v10","version":"0"}],"complete":false})"
                      "\n");
  EXPECT_EQ(Run({"-o", "json", "scan", "--prefix", "none"}).out,
            "{\"items\":[],\"complete\":true}\n");
  EXPECT_EQ(Run({"scan", "--prefix", "7", "--hex"}).exit, kExitUsage);
}

TEST_F(CommandsTest, PutReadsStandardInputToTheLastByte) {
  const std::string bytes("line\n\0\xff\n", 8);
  EXPECT_EQ(Run({"put", "k", "-"}, bytes).exit, kExitOk);
  EXPECT_EQ(store_.rows["k"], bytes);
  EXPECT_EQ(Run({"get", "k"}).out, bytes);
}

TEST_F(CommandsTest, HexKeysAreBytes) {
  EXPECT_EQ(Run({"put", "--hex", "00ff", "v"}).exit, kExitOk);
  EXPECT_TRUE(store_.rows.contains(std::string("\x00\xff", 2)));
  EXPECT_EQ(Run({"get", "--hex", "0"}).exit, kExitUsage);
}

TEST_F(CommandsTest, AMissingKeyIs3) {
  const Outcome got = Run({"get", "nothing"});
  EXPECT_EQ(got.exit, kExitNotFound);
  EXPECT_EQ(got.out, "");
  EXPECT_NE(got.err.find("not_found: key 'nothing' does not exist"), std::string::npos) << got.err;
}

TEST_F(CommandsTest, AConditionThatDoesNotHoldIs4) {
  store_.rows["k"] = "v";
  store_.version = 9;
  EXPECT_EQ(Run({"put", "k", "w", "--if-absent"}).exit, kExitPrecondition);
  EXPECT_EQ(Run({"put", "k", "w", "--if-version", "8"}).exit, kExitPrecondition);
  const Outcome cas = Run({"cas", "k", "other", "w"});
  EXPECT_EQ(cas.exit, kExitPrecondition);
  EXPECT_NE(cas.err.find("next:"), std::string::npos) << "an error names the next step";
  EXPECT_EQ(store_.rows["k"], "v");
}

TEST_F(CommandsTest, ABatchIsReadFromAFileOrFromStandardInput) {
  const std::string lines =
      "{\"op\":\"put\",\"key\":\"{t}a\",\"value\":\"1\"}\n"
      "{\"op\":\"delete\",\"key\":\"{t}none\"}\n";
  const Outcome plain = Run({"-o", "plain", "batch", "-"}, lines);
  EXPECT_EQ(plain.exit, kExitOk) << plain.err;
  EXPECT_EQ(plain.out, "put\t{t}a\t" + std::to_string(store_.version) + "\ndelete\t{t}none\t-\n");
  EXPECT_EQ(store_.rows["{t}a"], "1");
  const std::string file = File(
      "ops", R"({"ops":[{"op":"put","key":"{t}b","value":"2"},{"op":"delete","key":"{t}a"}]})");
  const Outcome json = Run({"-o", "json", "batch", file});
  const std::string last = std::to_string(store_.version);
  const std::string first = std::to_string(store_.version - 1);
  EXPECT_EQ(json.out,
            R"({"results":[{"version":")" + first + R"("},{"version":")" + last + "\"}]}\n");
  EXPECT_EQ(Run({"-o", "table", "batch", file}).out.substr(0, 2), "op");
  EXPECT_EQ(store_.rows.size(), 1u);
}

TEST_F(CommandsTest, ABatchThatCannotBeSaysWhichOperationStandsInItsWay) {
  store_.rows["{t}k"] = "v";
  store_.version = 9;
  const Outcome failed = Run({"batch", "-"},
                             "{\"op\":\"put\",\"key\":\"{t}a\",\"value\":\"1\"}\n"
                             "{\"op\":\"check\",\"key\":\"{t}k\",\"if_version\":\"8\"}\n");
  EXPECT_EQ(failed.exit, kExitPrecondition);
  EXPECT_NE(failed.err.find("operation 1: the key is at version"), std::string::npos) << failed.err;
  EXPECT_FALSE(store_.rows.contains("{t}a"));
  EXPECT_EQ(Run({"batch", "-"}, "{\"op\":\"put\"}").exit, kExitUsage);
  EXPECT_EQ(Run({"batch", dir_->path() + "/none"}).exit, kExitError);
}

TEST_F(CommandsTest, BadArgumentsOfAddTouchDelAndCountAre2) {
  store_.rows["k"] = "1";
  const std::vector<std::vector<std::string>> wrong{{"add", "k"},
                                                    {"add", "k", "1.5"},
                                                    {"add", "k", "+-1"},
                                                    {"add", "k", "9223372036854775808"},
                                                    {"touch", "k"},
                                                    {"touch", "k", "--ttl", "0s"},
                                                    {"del"},
                                                    {"del", "--prefix", ""},
                                                    {"del", "k", "--prefix", "k"},
                                                    {"del", "--prefix", "k", "--if-version", "1"},
                                                    {"scan", "--count", "--limit", "1"}};
  for (const auto& arguments : wrong) {
    EXPECT_EQ(Run(arguments).exit, kExitUsage) << testing::PrintToString(arguments);
  }
  EXPECT_EQ(store_.rows["k"], "1");
}

TEST_F(CommandsTest, NobodyThereIs5) {
  timeout_ = "200ms";
  const std::string address = store_.address();
  store_.Leave();
  std::istringstream in;
  std::ostringstream out;
  std::ostringstream err;
  for (const char* command : {"get", "del"}) {
    Context context(in, out, err);
    EXPECT_EQ(RunCli({"--endpoints", address, "--timeout", "200ms", command, "k"}, context),
              kExitUnreachable);
  }
  Context context(in, out, err);
  EXPECT_EQ(RunCli({"--endpoints", address, "--timeout", "200ms", "status"}, context),
            kExitUnreachable);
}

TEST_F(CommandsTest, AWriteWithoutAnAnswerIs6AndAReadIs5) {
  timeout_ = "200ms";
  store_.swallow_writes = true;
  store_.swallow_reads = true;
  EXPECT_EQ(Run({"put", "k", "v"}).exit, kExitUnknown);
  EXPECT_EQ(Run({"get", "k"}).exit, kExitUnreachable);
}

TEST_F(CommandsTest, BadArgumentsAre2) {
  const std::vector<std::vector<std::string>> cases = {
      {},
      {"nonsense"},
      {"get"},
      {"get", "a", "b"},
      {"put", "k", "v", "--ttl", "soon"},
      {"put", "k", "v", "--if-absent", "--if-version", "1"},
      {"put", "", "v"},
      {"-o", "xml", "get", "k"},
      {"--timeout", "never", "get", "k"},
      {"move", "start", "1", "--from", "1", "--to", "x"},
      {"shard", "show", "minus-one"},
  };
  for (const auto& arguments : cases) {
    const Outcome outcome = Run(arguments);
    EXPECT_EQ(outcome.exit, kExitUsage) << (arguments.empty() ? "" : arguments[0]);
    EXPECT_NE(outcome.err, "");
  }
}

TEST_F(CommandsTest, AMistypedCommandIsNamed) {
  EXPECT_NE(Run({"gte", "k"}).err.find("unknown command 'gte'"), std::string::npos);
  EXPECT_NE(Run({"shard", "lst"}).err.find("unknown command 'lst'"), std::string::npos);
}

TEST_F(CommandsTest, JsonIsOneObject) {
  store_.rows["k"] = std::string("\xff", 1);
  store_.version = 5;
  EXPECT_EQ(Run({"-o", "json", "get", "k"}).out,
            "{\"key\":\"k\",\"value_b64\":\"/w==\",\"version\":\"5\"}\n");
}

TEST_F(CommandsTest, ATokenIsMadeHereAndOnlyItsHashIsSent) {
  AdminResponse& taken = store_.admin["PUT /v1/admin/tokens/app"];
  taken.status = 201;
  taken.body = R"({"name":"app","role":"write","prefix":"app/","note":"so it is"})";
  const std::vector<std::string> add = {"token", "add", "app", "--role", "write", "--prefix", "a/"};
  const Outcome made = Run(add);
  EXPECT_EQ(made.exit, kExitOk) << made.err;
  ASSERT_EQ(made.out.size(), 65u) << made.out;
  EXPECT_EQ(made.err, "so it is\n");
  const std::string token = made.out.substr(0, 64);
  EXPECT_EQ(store_.admin_body,
            R"({"role":"write","prefix":"a/","hash":")" + ToText(HashToken(token)) + "\"}");
  taken = {409, {}, R"({"status":409,"code":"conflict","detail":"why"})", {}};
  const Outcome refused = Run(add);
  EXPECT_EQ(refused.out, "") << "no token that nobody knows";
  EXPECT_EQ(refused.exit, kExitError);
  EXPECT_EQ(Run({"token", "add", "a/b"}).out, "");
  EXPECT_EQ(Run({"token", "remove", "a/b"}).exit, kExitNotFound);
}

TEST_F(CommandsTest, AdministrativeErrorsBecomeExitCodes) {
  const auto problem = [](std::uint32_t status, const std::string& code) {
    AdminResponse response;
    response.status = status;
    response.body = "{\"code\":\"" + code + "\",\"detail\":\"the reason\"}";
    return response;
  };
  store_.admin["GET /v1/admin/shards/99"] = problem(404, "not_found");
  store_.admin["POST /v1/admin/moves"] = problem(409, "conflict");
  store_.admin["GET /v1/admin/cluster"] = problem(503, "unavailable");
  const Outcome missing = Run({"shard", "show", "99"});
  EXPECT_EQ(missing.exit, kExitNotFound);
  EXPECT_NE(missing.err.find("the reason"), std::string::npos);
  EXPECT_EQ(Run({"move", "start", "1", "--from", "1", "--to", "2"}).exit, kExitError);
  EXPECT_EQ(Run({"status"}).exit, kExitUnreachable);
}

TEST_F(CommandsTest, ADebugBundleHoldsWhatThereIsAndNamesTheRest) {
  store_.admin["GET /v1/admin/cluster"].body = R"({"nodes_up":1})";
  store_.admin["GET /v1/admin/nodes"].body = R"({"nodes":[{"id":1,"http":"127.0.0.1:1"}]})";
  const std::string folder = dir_->path() + "/bundle";
  const Outcome done = Run({"debug", "bundle", folder});
  EXPECT_EQ(done.exit, kExitOk) << done.err;
  EXPECT_EQ(Read(folder + "/cluster.json"), R"({"nodes_up":1})");
  EXPECT_NE(Read(folder + "/missing.txt").find("node-1-*: "), std::string::npos);
  EXPECT_NE(Read(folder + "/missing.txt").find("shards.json: "), std::string::npos);
  EXPECT_EQ(Run({"debug", "bundle", folder}).exit, kExitPrecondition) << "nothing written over";
  store_.admin.clear();
  EXPECT_EQ(Run({"debug", "bundle", folder + "2"}).exit, kExitUnreachable);
}

TEST_F(CommandsTest, CheckIs1OnADifference) {
  const auto answer = [](const std::string& second, bool equal) {
    AdminResponse response;
    response.body =
        "{\"equal\":" + std::string(equal ? "true" : "false") +
        ",\"replicas\":[{\"node\":1,\"digest\":\"aa\"},{\"node\":2,\"digest\":" + second + "}]}";
    return response;
  };
  for (const std::string shard : {"0", "1", "2", "3", "placement"}) {
    store_.admin["POST /v1/admin/shards/" + shard + ":check"] = answer("\"aa\"", true);
  }
  EXPECT_EQ(Run({"check"}).exit, kExitOk);
  store_.admin["POST /v1/admin/shards/2:check"] = answer("\"bb\"", false);
  const Outcome different = Run({"check"});
  EXPECT_EQ(different.exit, kExitError);
  EXPECT_NE(different.err.find("shard 2"), std::string::npos) << different.err;
  store_.admin["POST /v1/admin/shards/2:check"] = answer("null", false);
  const Outcome silent = Run({"check", "--shard", "2"});
  EXPECT_EQ(silent.exit, kExitUnreachable) << "nobody knows whether it differs";
  EXPECT_NE(silent.err.find("node 2 did not answer"), std::string::npos) << silent.err;
  EXPECT_EQ(Run({"check", "--shard", "1"}).exit, kExitOk);
  AdminResponse unknown;
  unknown.status = 404;
  unknown.body = R"({"code":"not_found","detail":"no shard 99"})";
  store_.admin["POST /v1/admin/shards/99:check"] = unknown;
  const Outcome missing = Run({"check", "--shard", "99"});
  EXPECT_EQ(missing.exit, kExitNotFound);
  EXPECT_NE(missing.err.find("no shard 99"), std::string::npos) << missing.err;
  EXPECT_EQ(missing.out.find("equal"), std::string::npos) << missing.out;
  unknown.status = 503;
  store_.admin["POST /v1/admin/shards/2:check"] = unknown;
  EXPECT_EQ(Run({"check"}).exit, kExitUnreachable) << "a failure is no difference";
}

TEST_F(CommandsTest, WhatIsImportedComesOutAgain) {
  std::string lines;
  for (int i = 0; i < 3000; ++i) {
    lines += "{\"key\":\"k" + std::to_string(i) + "\",\"value\":\"v" + std::to_string(i) + "\"}\n";
  }
  EXPECT_EQ(Run({"import", File("in.jsonl", lines)}).exit, kExitOk);
  EXPECT_EQ(store_.rows.size(), 3000u);
  const std::string path = dir_->path() + "/out.tsv";
  EXPECT_EQ(Run({"export", path}).exit, kExitOk);
  EXPECT_EQ(Read(path), Run({"export", "-", "--format", "tsv"}).out) << "by its name";
  const auto before = store_.rows;
  store_.rows.clear();
  EXPECT_EQ(Run({"import", path}).exit, kExitOk);
  EXPECT_EQ(store_.rows, before);
  EXPECT_FALSE(std::filesystem::exists(path + ".decree-import"));
}

TEST_F(CommandsTest, ABadLineIsNamedAndTheRestIsImported) {
  const std::string path = File(
      "in.jsonl", "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\n{\"key\":\"c\",\"value\":\"3\"}\n");
  const Outcome bad = Run({"import", path});
  EXPECT_EQ(bad.exit, kExitError);
  EXPECT_NE(bad.err.find("line 2"), std::string::npos) << bad.err;
  EXPECT_EQ(store_.rows.size(), 2u);
  EXPECT_EQ(Run({"import", dir_->path() + "/none"}).exit, kExitError);
}

TEST_F(CommandsTest, ResumeGoesOnBeforeTheFirstLineThatFailed) {
  const std::string first = "{\"key\":\"a\",\"value\":\"1\"}\n";
  const std::string path = File("in.jsonl", first + "{\"key\":\"b\",\"value\" \"2\"}\n");
  EXPECT_EQ(Run({"import", path}).exit, kExitError);
  store_.rows.clear();
  const std::string mended = "{\"key\":\"b\",\"value\":\"now longer\"}\n";
  File("in.jsonl", "{\"key\":\"c\",\"value\":\"1\"}\n" + mended);
  const Outcome other = Run({"import", "--resume", path});
  EXPECT_EQ(other.exit, kExitError) << "its first line is another one, and would be left out";
  EXPECT_NE(other.err.find("differs from the file that was imported up to line 1"),
            std::string::npos)
      << other.err;
  File("in.jsonl", first + mended);
  EXPECT_EQ(Run({"import", "--resume", path}).exit, kExitOk);
  EXPECT_EQ(store_.rows, (std::map<std::string, std::string>{{"b", "now longer"}}));
}

TEST_F(CommandsTest, AnExportGoesOnWhereItWasBrokenOff) {
  store_.version = 1;  // 0 would mean that the rows are absent
  for (int i = 0; i < 3000; ++i) store_.rows["k" + std::to_string(i)] = "old";
  for (const std::string name : {"out.jsonl", "out.tsv"}) {
    const std::string path = dir_->path() + "/" + name;
    ASSERT_EQ(Run({"export", path}).exit, kExitOk);
    const std::string whole = Read(path);
    std::filesystem::remove(path);
    File(name + ".no-snapshot.part", whole.substr(0, whole.size() / 2));  // in the middle of a line
    for (auto& [key, value] : store_.rows) value = "new";
    ASSERT_EQ(Run({"export", "--no-snapshot", "--resume", path}).exit, kExitOk);
    const std::string resumed = Read(path);
    const std::size_t kept = whole.rfind('\n', whole.size() / 2 - 1) + 1;
    EXPECT_EQ(resumed.substr(0, kept), whole.substr(0, kept)) << "read once";
    EXPECT_EQ(resumed.find("old", kept), std::string::npos);
    EXPECT_EQ(std::count(resumed.begin(), resumed.end(), '\n'), 3000);
    EXPECT_FALSE(std::filesystem::exists(path + ".no-snapshot.part"));
    for (auto& [key, value] : store_.rows) value = "old";
  }
}

TEST_F(CommandsTest, AnExportOfOtherRecordsIsNotGoneOnWith) {
  store_.version = 1;
  store_.rows = {{"a1", "1"}, {"a2", "2"}, {"b1", "3"}, {"b2", "4"}};
  File("out.jsonl.part", "{\"key\":\"b1\",\"value\":\"old\"}\n");
  const std::string path = dir_->path() + "/out.jsonl";
  EXPECT_EQ(Run({"export", "--resume", "--prefix=b", path}).exit, kExitOk);
  EXPECT_EQ(Read(path).find("old"), std::string::npos) << "that one had all keys";
  File("out.jsonl.part", "what is this\n");
  EXPECT_EQ(Run({"export", "--resume", path}).exit, kExitUsage);
}

TEST_F(CommandsTest, TwoExportsDoNotWriteToOneFile) {
  const std::string path = dir_->path() + "/out.jsonl";
  const int other = open((path + ".part").c_str(), O_RDWR | O_CREAT, 0644);
  ASSERT_EQ(flock(other, LOCK_EX | LOCK_NB), 0);
  EXPECT_EQ(Run({"export", path}).exit, kExitError);
  close(other);
  EXPECT_EQ(Run({"export", path}).exit, kExitOk);
}

TEST_F(CommandsTest, AnImportBegunAnewForgetsWhereAnotherEnded) {
  const std::string path = File("in.jsonl", "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\n");
  EXPECT_EQ(Run({"import", path}).exit, kExitError);
  store_.rows.clear();
  File("in.jsonl", "{\"key\":\n");
  EXPECT_EQ(Run({"import", path}).exit, kExitError) << "nothing of it is written";
  EXPECT_FALSE(std::filesystem::exists(path + ".decree-import"));
}

TEST_F(CommandsTest, AnExportThatFailsLeavesNothingUnderItsName) {
  timeout_ = "200ms";
  const std::string path = dir_->path() + "/out.jsonl";
  File("out.jsonl", "precious");
  store_.Leave();
  std::istringstream in;
  std::ostringstream out;
  std::ostringstream err;
  Context context(in, out, err);
  EXPECT_NE(RunCli({"--endpoints", "127.0.0.1:1", "--timeout", "200ms", "export", path}, context),
            kExitOk);
  EXPECT_EQ(Read(path), "precious");
}

TEST_F(CommandsTest, BenchMeasuresTheClusterThatIsNamed) {
  AdminResponse cluster;
  cluster.body = R"({"nodes_up":1,"shards":4})";
  store_.admin["GET /v1/admin/cluster"] = cluster;
  const std::string file = dir_->path() + "/report.json";
  const Outcome done =
      Run({"bench", "ycsb", "a", "d", "--in-flight", "1,8", "--keys", "50", "--value-bytes", "10",
           "--seconds", "0.3", "--warm-up", "0", "--runs", "2", "--json", file});
  EXPECT_EQ(done.exit, kExitOk) << done.err;
  EXPECT_GE(store_.rows.size(), 50u);
  EXPECT_EQ(store_.rows.at("bench/user6284781860667377211").size(), 10u);
  const json::value report = json::parse(Read(file));
  EXPECT_EQ(report.at("benchmark"), "ycsb");
  EXPECT_EQ(report.at("cluster"), json::parse(R"({"started_for_it":false,"nodes":1,"shards":4})"));
  const json::array& results = report.at("results").as_array();
  ASSERT_EQ(results.size(), 4u) << "two workloads, each with 1 and 8 in flight";
  for (const json::value& one : results) {
    EXPECT_EQ(one.at("runs").as_array().size(), 2u);
    EXPECT_GT(one.at("ops_per_s").at("least").as_double(), 0);
    EXPECT_LE(one.at("p50_ms").at("median").as_double(), one.at("p99_ms").at("median").as_double());
    EXPECT_EQ(one.as_object().contains("server_cpu_us_per_op"), false) << "not its processes";
  }
  EXPECT_EQ(results[1].at("in_flight"), 8);
  EXPECT_TRUE(results[0].at("runs").at(0).as_object().contains("update"));
  EXPECT_EQ(results[2].at("workload"), "d");
}

TEST_F(CommandsTest, BenchCountsAgainstTheMomentThatARequestWasDue) {
  AdminResponse cluster;
  cluster.body = "{}";
  store_.admin["GET /v1/admin/cluster"] = cluster;
  const Outcome done = Run({"-o", "json", "bench", "get", "--rate", "500", "--keys", "5",
                            "--seconds", "0.2", "--warm-up", "0"});
  EXPECT_EQ(done.exit, kExitOk) << done.err;
  const json::value result = json::parse(done.out).at("results").at(0);
  EXPECT_EQ(result.at("rate").to_number<double>(), 500);
  const json::value& all = result.at("runs").at(0).at("all");
  // 100, less what a busy machine takes before the first one.
  EXPECT_GE(all.at("count").to_number<double>(), 50) << "whatever came back";
}

TEST_F(CommandsTest, AValueThatBeginsWithADashIsNoOption) {
  for (const char* value : {"-hello", "-abc", "--form"}) {
    const Outcome wrong = Run({"put", "k", value});
    EXPECT_EQ(wrong.exit, kExitUsage) << value;
    EXPECT_NE(wrong.err.find("unknown option '" + std::string(value) + "'"), std::string::npos)
        << wrong.err;
  }
  EXPECT_EQ(Run({"put", "k", "--", "-hello"}).exit, kExitOk);
  EXPECT_EQ(Run({"get", "k"}).out, "-hello");
  EXPECT_EQ(Run({"put", "-h"}).exit, kExitOk) << "help";
}

TEST_F(CommandsTest, BenchRefusesWhatCannotBeMeasured) {
  const std::string big = std::to_string((1 << 20) + 1);
  EXPECT_EQ(Run({"bench", "put", "--value-bytes", big}).exit, kExitUsage);
  EXPECT_EQ(Run({"bench", "ycsb", "g"}).exit, kExitUsage);
  EXPECT_EQ(Run({"bench", "get", "--in-flight", "0"}).exit, kExitUsage);
  std::istringstream in;
  std::ostringstream out;
  Context context(in, out, out);
  EXPECT_EQ(RunCli({"--endpoints", "127.0.0.1:1", "--timeout", "100ms", "bench", "get", "--keys",
                    "5", "--seconds", "0.1"},
                   context),
            kExitUnreachable)
      << out.str();
}

}  // namespace
}  // namespace decree::cli
