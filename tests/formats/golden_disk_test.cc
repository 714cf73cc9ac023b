// Whole directories as each release left them: a node's disk, killed while its log held more
// than its rows, and a backup. Of the log's files the zeros at the end are not recorded.
#include <boost/json.hpp>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "client/cli/context.h"
#include "decree/backup.h"
#include "decree/node.h"
#include "kv/api/hello.h"
#include "kv/api/rpc.h"
#include "kv/base/frame.h"
#include "kv/wal/log_format.h"
#include "server/node/control/state/catalog.h"
#include "tests/formats/examples.h"
#include "tests/formats/golden_file.h"
#include "tests/net/raw_socket.h"
#include "tests/store/temp_dir.h"
#include "tests/support/mem_disk.h"

namespace decree::formats {
namespace {

namespace fs = std::filesystem;
using std::chrono::hours;

const std::string kNode = std::string(kFirstRelease) + "/node";
const std::string kBackup = std::string(kFirstRelease) + "/backup";

std::string ReadFile(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

bool IsSegment(const fs::path& path) { return path.parent_path().filename() == "log"; }

// What RocksDB writes for people and for nobody, and a segment that was being prepared.
bool IsNeeded(const fs::path& path) {
  const std::string name = path.filename().string();
  return name != "LOCK" && !name.starts_with("LOG") && !name.starts_with("OPTIONS") &&
         name != "prepare.tmp";
}

void Keep(const fs::path& from, const fs::path& to) {
  fs::remove_all(to);
  for (const auto& entry : fs::recursive_directory_iterator(from)) {
    if (!entry.is_regular_file() || !IsNeeded(entry.path())) continue;
    const fs::path copy = to / fs::relative(entry.path(), from);
    fs::create_directories(copy.parent_path());
    std::string bytes = ReadFile(entry.path());
    if (IsSegment(entry.path())) bytes.resize(bytes.find_last_not_of('\0') + 1);
    std::ofstream(copy, std::ios::binary) << bytes;
  }
}

// A copy that may be written to, with what git does not keep: empty folders, zeros.
void Restore(const fs::path& from, const fs::path& to) {
  fs::copy(from, to, fs::copy_options::recursive);
  for (const char* folder : {"log", "rows", "staging"}) fs::create_directories(to / folder);
  for (const auto& entry : fs::directory_iterator(to / "log")) {
    const auto header = store::DecodeSegmentHeader(ReadFile(entry.path()));
    ASSERT_TRUE(header) << entry.path() << kAdvice;
    fs::resize_file(entry.path(), header->bytes);
  }
}

NodeOptions OptionsFor(const std::string& directory) {
  NodeOptions options;
  options.dirs = {directory};
  options.listen = "127.0.0.1:0";
  options.shards = 1;
  options.workers = 1;
  return options;
}

// The backup flushes the rows; what is written later stands in the log alone.
void Record() {
  const store::TempDir dir;
  auto node = Node::Open(OptionsFor(dir.Sub("node")));
  ASSERT_TRUE(node) << node.error().ToString();
  Client db = (*node)->client();
  ASSERT_TRUE(db.Put("in the rows", "1"));
  ASSERT_TRUE(db.Put("for a century", "2", {.ttl = hours(24 * 365 * 100)}));
  ASSERT_TRUE(db.Put("deleted later", "3"));
  std::istringstream in;
  std::ostringstream out, err;
  cli::Context context(in, out, err);
  const std::string address = "127.0.0.1:" + std::to_string((*node)->rpc_port());
  ASSERT_EQ(cli::RunCli({"--endpoints", address, "backup", dir.Sub("backup")}, context), 0)
      << err.str();
  ASSERT_TRUE(db.Put("in the log", "4", {.idempotency_key = "a"}));
  ASSERT_TRUE(db.Del("deleted later"));
  Keep(dir.Sub("node"), kNode);  // all of that was synced: so a kill leaves it
  fs::remove_all(kBackup);
  fs::copy(dir.Sub("backup"), kBackup, fs::copy_options::recursive);
}

// What the node answers to the frames that a client of the first release sends.
std::vector<std::string> Ask(std::uint16_t port) {
  GoldenFile file("client_frames.txt");
  std::string hello, request;
  AppendFrame(hello, static_cast<std::uint16_t>(FrameType::kHello), Encode(Hello{}));
  const RpcRequest read{Method::kRead, ShardId{0}, 2000, Encode(ReadRequest{"in the log", {}})};
  AppendFrame(request, static_cast<std::uint16_t>(FrameType::kRequest),
              Encode(std::pair(std::uint64_t{300}, read)));
  net::RawSocket socket(port);
  EXPECT_TRUE(socket.Send(file.Bytes("Hello", hello) + file.Bytes("Request", request)));
  std::vector<std::string> payloads;
  socket.ReadUntil([&](std::string_view held) {
    payloads.clear();
    Frame frame;
    std::size_t consumed = 0;
    while (ParseFrame(held, &frame, &consumed) == FrameState::kComplete) {
      payloads.emplace_back(frame.payload);
      held.remove_prefix(consumed);
    }
    return payloads.size() == 2;
  });
  return payloads;
}

TEST(GoldenDiskTest, ANodeOfTodayGoesOnWithTheDiskOfTheFirstReleaseAndRefusesItsClients) {
  if (Rewriting()) Record();
  const store::TempDir dir;
  Restore(kNode, dir.Sub("node"));
  auto node = Node::Open(OptionsFor(dir.Sub("node")));
  ASSERT_TRUE(node) << node.error().ToString() << kAdvice;
  Client db = (*node)->client();
  const auto value = [&db](const char* key) {
    const auto got = db.Get(key);
    return got ? got->value : got.error().ToString();
  };
  EXPECT_EQ(value("in the rows"), "1") << kAdvice;
  EXPECT_EQ(value("for a century"), "2") << kAdvice;
  EXPECT_TRUE(db.Get("for a century").value().expires_at) << kAdvice;
  EXPECT_EQ(value("in the log"), "4") << kAdvice;
  EXPECT_EQ(db.Get("deleted later").error(), Errc::kNotFound) << kAdvice;

  const std::vector<std::string> answers = Ask((*node)->rpc_port());
  ASSERT_EQ(answers.size(), 1u) << "only a Hello, from which the client learns that it is too old";
  EXPECT_EQ(Decode<Hello>(answers[0]).value().oldest, kOldestProtocol);
}

TEST(GoldenDiskTest, BackupsOfTheFirstReleaseAreRead) {
  const store::TempDir dir;
  fs::copy(kBackup, dir.Sub("backup"), fs::copy_options::recursive);
  const auto backup = Backup::Open(dir.Sub("backup"));
  ASSERT_TRUE(backup) << backup.error().ToString() << kAdvice;
  const Status whole = backup->Verify(0);
  EXPECT_TRUE(whole) << whole.error().ToString() << kAdvice;
  std::map<std::string, std::string, std::less<>> records;
  EXPECT_TRUE(backup->ForEach(
      0, [&](const BackupRecord& record) { records.emplace(record.key, record.value); }));
  const std::map<std::string, std::string, std::less<>> expected{
      {"deleted later", "3"}, {"for a century", "2"}, {"in the rows", "1"}};
  EXPECT_EQ(records, expected) << kAdvice;
}

// Recorded from the programs of 0.2.0, at format level 2. The keys a and b are in different shards
// and start at 50. One transaction moved 10 before the backup, and one moved 5 after it.
TEST(GoldenDiskTest, ANodeOfTodayGoesOnWithTheDiskOfTheSecondRelease) {
  const store::TempDir dir;
  Restore(std::string(kSecondRelease) + "/node", dir.Sub("node"));
  NodeOptions options = OptionsFor(dir.Sub("node"));
  options.shards = 2;
  auto node = Node::Open(options);
  ASSERT_TRUE(node) << node.error().ToString() << kAdvice;
  Client db = (*node)->client();
  std::map<std::string, std::string> rows;
  for (const Result<Row>& row : db.Rows({.read = {.timeout = std::chrono::minutes(1)}})) {
    ASSERT_TRUE(row) << row.error().ToString() << kAdvice;
    rows.emplace(row->key, row->value);
  }
  const std::map<std::string, std::string> expected{
      {"a", "35"}, {"b", "65"}, {"in a blob file", std::string(9000, 'b')}, {"in the log", "4"}};
  EXPECT_EQ(rows, expected) << kAdvice;
  const auto moved =
      db.Execute(WriteBatch().Add("a", -1).Add("b", 1), {.timeout = std::chrono::minutes(1)});
  ASSERT_TRUE(moved) << moved.error().ToString() << kAdvice;
  EXPECT_EQ(moved->at(0).value, "34") << kAdvice;
}

TEST(GoldenDiskTest, BackupsOfTheSecondReleaseAreRead) {
  const store::TempDir dir;
  fs::copy(std::string(kSecondRelease) + "/backup", dir.Sub("backup"), fs::copy_options::recursive);
  const auto backup = Backup::Open(dir.Sub("backup"));
  ASSERT_TRUE(backup) << backup.error().ToString() << kAdvice;
  std::map<std::string, std::string> records;
  for (const std::uint32_t shard : {0u, 1u}) {
    const Status whole = backup->Verify(shard);
    EXPECT_TRUE(whole) << whole.error().ToString() << kAdvice;
    EXPECT_TRUE(backup->ForEach(
        shard, [&](const BackupRecord& record) { records.emplace(record.key, record.value); }));
  }
  const std::map<std::string, std::string> expected{
      {"a", "40"}, {"b", "60"}, {"deleted later", "3"}, {"in a blob file", std::string(9000, 'b')}};
  EXPECT_EQ(records, expected) << kAdvice;
}

using Contents = std::map<std::string, std::string>;

// Adds the keys k0, k1 and so on, each with its number as the value.
Contents WithNumberedKeys(int count, Contents contents = {}) {
  for (int i = 0; i < count; ++i) contents["k" + std::to_string(i)] = std::to_string(i);
  return contents;
}

Contents ContentsOf(const Client& db) {
  Contents contents;
  for (const Result<Row>& row : db.Rows({.read = {.timeout = std::chrono::minutes(1)}})) {
    if (!row) return {{"the scan failed", row.error().ToString()}};
    EXPECT_TRUE(contents.emplace(row->key, row->value).second) << row->key << " appears twice";
    EXPECT_EQ(row->expires_at.has_value(), row->key == "for a century") << row->key;
  }
  return contents;
}

// The id, keys and bytes of each shard that is not sweeping, as JSON.
std::string SweptShards(const Client& db) {
  const auto reply = db.Admin("GET", "/v1/admin/shards");
  if (!reply || reply->status != 200) return "no response";
  const boost::json::value body = boost::json::parse(reply->body);
  boost::json::array swept;
  for (const auto& shard : body.at("shards").as_array()) {
    if (shard.at("sweeping").as_bool()) continue;
    swept.push_back({shard.at("id"), shard.at("keys"), shard.at("bytes")});
  }
  return boost::json::serialize(swept);
}

void ExpectSwept(const Client& db, const std::string& swept) {
  auto watch = db.Watch({.prefix = "k"});
  ASSERT_TRUE(watch) << watch.error().ToString();
  for (int i = 0; i < 1200 && SweptShards(db) != swept; ++i) {
    ASSERT_FALSE(watch->Next(std::chrono::milliseconds(50))) << "a sweep causes no event";
  }
  EXPECT_EQ(SweptShards(db), swept) << kAdvice;
}

// Recorded from the programs of 0.3.0, at format level 3. Shard 1 has split into 1 and 3, and the
// node was killed with 620 of 1,483 foreign keys left to sweep. The counts are those that 0.3.0
// reached after a restart.
TEST(GoldenDiskTest, ASweepThatTheThirdReleaseBeganFinishes) {
  const store::TempDir dir;
  Restore(std::string(kThirdRelease) + "/node", dir.Sub("node"));
  NodeOptions options = OptionsFor(dir.Sub("node"));
  options.shards = 2;
  auto node = Node::Open(options);
  ASSERT_TRUE(node) << node.error().ToString() << kAdvice;
  const Client db = (*node)->client();
  const Contents expected = WithNumberedKeys(3000, {{"a", "35"},
                                                    {"b", "65"},
                                                    {"for a century", "2"},
                                                    {"in a blob file", std::string(9000, 'b')},
                                                    {"in the log", "4"}});
  ASSERT_EQ(ContentsOf(db), expected) << kAdvice;

  ExpectSwept(db, "[[0,1522,21594],[1,736,6082],[3,747,6149]]");
  EXPECT_EQ(ContentsOf(db), expected) << kAdvice;
  const auto moved =
      db.Execute(WriteBatch().Add("a", -1).Add("b", 1), {.timeout = std::chrono::minutes(1)});
  ASSERT_TRUE(moved) << moved.error().ToString() << kAdvice;
  EXPECT_EQ(moved->at(0).value, "34") << kAdvice;
}

// Recorded from the programs of 0.4.0, at format level 4. Shard 1 has split and compacted. The node
// was killed after shard 0 had split, before the recount. The last batch checked the range of the
// token and kept a TTL. The counts are those that 0.4.0 reached after a restart.
TEST(GoldenDiskTest, ACompactionThatTheFourthReleaseBeganFinishes) {
  const store::TempDir dir;
  Restore(std::string(kFourthRelease) + "/node", dir.Sub("node"));
  NodeOptions options = OptionsFor(dir.Sub("node"));
  options.shards = 2;
  auto node = Node::Open(options);
  ASSERT_TRUE(node) << node.error().ToString() << kAdvice;
  const Client db = (*node)->client();
  const Contents expected = WithNumberedKeys(1000, {{"a", "35"},
                                                    {"b", "65"},
                                                    {"for a century", "2"},
                                                    {"in a blob file", std::string(9000, 'b')},
                                                    {"in the log", "4"}});
  ASSERT_EQ(ContentsOf(db), expected) << kAdvice;
  ExpectSwept(db, "[[0,254,1739],[1,240,1618],[2,259,10774],[3,252,1694]]");
  EXPECT_EQ(ContentsOf(db), expected) << kAdvice;

  // The token is older than both splits, and covers the keys that begin with k10.
  WriteBatch insert;
  insert.CheckRange(GoldenFile("node_token.txt", kFourthRelease).Bytes("k10", "")).Put("k10x", "");
  const auto first = db.Execute(insert, {.timeout = std::chrono::minutes(1)});
  ASSERT_TRUE(first) << first.error().ToString() << kAdvice;
  const auto second = db.Execute(insert, {.timeout = std::chrono::minutes(1)});
  EXPECT_EQ(second.error(), Errc::kPreconditionFailed) << kAdvice;
}

// Verifies a backup of a release, and restores it into a new node.
void ExpectRestored(const std::string& name, const Contents& expected, const ShardGaps& gaps = {},
                    const char* release = kThirdRelease) {
  const store::TempDir dir;
  const std::string copy = dir.Sub("backup");
  fs::copy(fs::path(release) / name, copy, fs::copy_options::recursive);
  const auto backup = Backup::OpenPartial(copy);
  ASSERT_TRUE(backup) << backup.error().ToString() << kAdvice;
  EXPECT_EQ(backup->manifest().GapsById().stale, gaps.stale) << kAdvice;
  EXPECT_EQ(backup->manifest().GapsById().missing, gaps.missing) << kAdvice;
  for (const BackupShard& shard : backup->manifest().shards) {
    const Status whole = backup->Verify(shard.shard);
    ASSERT_TRUE(whole) << whole.error().ToString() << kAdvice;
  }

  auto node = Node::Open(OptionsFor(dir.Sub("node")));
  ASSERT_TRUE(node) << node.error().ToString();
  const std::string address = "127.0.0.1:" + std::to_string((*node)->rpc_port());
  std::vector<std::string> arguments{"--endpoints", address, "--timeout", "60s", "restore", copy};
  if (!gaps.empty()) arguments.emplace_back("--accept-loss");
  std::istringstream in;
  std::ostringstream out, err;
  cli::Context context(in, out, err);
  ASSERT_EQ(cli::RunCli(arguments, context), 0) << err.str() << kAdvice;
  EXPECT_EQ(ContentsOf((*node)->client()), expected) << kAdvice;
}

// The tables hold later values of a, b and count, which the UNDO files take back.
TEST(GoldenDiskTest, ABackupOfFormat2RestoresItsCut) {
  ExpectRestored("backup-2", WithNumberedKeys(8, {{"a", "-7"}, {"b", "7"}, {"count", "10"}}));
}

TEST(GoldenDiskTest, ABackupOfFormat3RestoresTheShardThatSurvived) {
  ExpectRestored("backup-3", {{"k3", "3"}}, {.stale = {0}, .missing = {1}});
}

// It was taken during a sweep, so the tables also hold keys of the other half.
TEST(GoldenDiskTest, ABackupOfFormat4RestoresEachKeyOnce) {
  ExpectRestored("backup-4", WithNumberedKeys(3000, {{"a", "40"},
                                                     {"b", "60"},
                                                     {"deleted later", "3"},
                                                     {"for a century", "2"},
                                                     {"in a blob file", std::string(9000, 'b')}}));
}

// Shards 0 and 1 come from a replica that missed both splits, so each has a RANGE file.
TEST(GoldenDiskTest, APartialBackupOfFormat4RestoresRowsFromBeforeASplit) {
  ExpectRestored("backup-4-partial", WithNumberedKeys(32), {.stale = {0, 1, 3}});
}

// The second was taken when only one half of a split had dropped its foreign rows.
TEST(GoldenDiskTest, BackupsOfTheFourthReleaseRestoreEachKeyOnce) {
  const Contents expected = WithNumberedKeys(1000, {{"a", "40"},
                                                    {"b", "60"},
                                                    {"deleted later", "3"},
                                                    {"for a century", "1"},
                                                    {"in a blob file", std::string(9000, 'b')}});
  for (const char* name : {"backup", "backup-split"}) {
    ExpectRestored(name, expected, {}, kFourthRelease);
  }
}

// Recorded from the programs of 0.5.0, through HTTP sessions and beside a watch. After the backup
// came a delete, a batch and a range transaction, and then the node was killed.
TEST(GoldenDiskTest, TheBackupAndTheNodeOfTheFifthReleaseOpenWhole) {
  Contents expected = WithNumberedKeys(100, {{"a", "40"},
                                             {"b", "60"},
                                             {"deleted later", "3"},
                                             {"for a century", "1"},
                                             {"in a blob file", std::string(9000, 'b')}});
  ExpectRestored("backup", expected, {}, kFifthRelease);

  expected.erase("deleted later");
  expected["a"] = "35";
  expected["b"] = "65";
  expected["in the log"] = "11";
  const store::TempDir dir;
  Restore(std::string(kFifthRelease) + "/node", dir.Sub("node"));
  NodeOptions options = OptionsFor(dir.Sub("node"));
  options.shards = 2;
  auto node = Node::Open(options);
  ASSERT_TRUE(node) << node.error().ToString() << kAdvice;
  const Client db = (*node)->client();
  EXPECT_EQ(ContentsOf(db), expected) << kAdvice;
  const boost::json::value settings = boost::json::parse(
      db.Admin("GET", "/v1/admin/settings", {}, std::chrono::minutes(1)).value().body);
  EXPECT_EQ(settings.at("disk_high_percent"), 80) << kAdvice;
  EXPECT_EQ(settings.at("follower_reads"), "off") << kAdvice;
}

// Adds 2,100 keys from PREFIXk0000 on. Each value has 1,000 bytes and begins with the key's digits.
Contents WithImportedKeys(const std::string& prefix, Contents contents = {}) {
  for (int i = 0; i < 2100; ++i) {
    const std::string digits = std::to_string(10'000 + i).substr(1);
    contents[std::string(prefix).append("k").append(digits)] = digits + std::string(996, 'v');
  }
  return contents;
}

// Recorded from the programs of 0.6.0. Ingested tables lie between flushed ones. After the backup
// of one instant came a snapshot, a delete, a batch and a put, and then the node was killed.
TEST(GoldenDiskTest, TheBackupAndTheNodeOfTheSixthReleaseOpenWhole) {
  Contents expected = WithNumberedKeys(100, {{"a", "40"},
                                             {"b", "60"},
                                             {"deleted later", "3"},
                                             {"for a century", "1"},
                                             {"in a blob file", std::string(9000, 'b')}});
  expected = WithImportedKeys("{t}", expected);
  ExpectRestored("backup", expected, {}, kSixthRelease);

  expected.erase("deleted later");
  expected["a"] = "35";
  expected["b"] = "65";
  expected["in the log"] = "4";
  const store::TempDir dir;
  Restore(std::string(kSixthRelease) + "/node", dir.Sub("node"));
  NodeOptions options = OptionsFor(dir.Sub("node"));
  options.shards = 2;
  auto node = Node::Open(options);
  ASSERT_TRUE(node) << node.error().ToString() << kAdvice;
  const Client db = (*node)->client();
  EXPECT_TRUE(ContentsOf(db) == expected) << kAdvice;
  const boost::json::value settings = boost::json::parse(
      db.Admin("GET", "/v1/admin/settings", {}, std::chrono::minutes(1)).value().body);
  EXPECT_EQ(settings.at("disk_high_percent"), 90) << "it was 80, and then reset" << kAdvice;
  EXPECT_EQ(settings.at("follower_reads"), "off") << kAdvice;
}

// Recorded from the programs of 0.6.0, after one import into a new store. No ordinary write reached
// either database, so RocksDB's last sequence number is 0. The node's log is trimmed.
TEST(GoldenDiskTest, DatabasesOfTheSixthReleaseWithOnlyIngestedRowsOpenWhole) {
  const Contents expected = WithImportedKeys("");
  ExpectRestored("backup-imported", expected, {}, kSixthRelease);

  const store::TempDir dir;
  Restore(std::string(kSixthRelease) + "/node-imported", dir.Sub("node"));
  auto node = Node::Open(OptionsFor(dir.Sub("node")));
  ASSERT_TRUE(node) << node.error().ToString() << kAdvice;
  EXPECT_TRUE(ContentsOf((*node)->client()) == expected) << kAdvice;
}

// The facts of a node, under the names that they have on its disk.
TEST(GoldenDiskTest, FactsOfANodeSayWhatTheySaid) {
  const node::Identity identity{ClusterId{77}, NodeId{2}, 64, 3, true};
  const node::ReplicaShell shell{{ShardId{7}, ReplicaId{3}}, SomeConfig(), MoveId{9}, true};
  EXPECT_TRUE(TellsFieldsApart(identity) && TellsFieldsApart(shell));
  store::MemDisk today(store::MemDiskOptions{}), disk(store::MemDiskOptions{});
  node::Catalog writes(today), reads(disk);
  ASSERT_TRUE(writes.SaveIdentity(identity) && writes.SaveShell(shell) &&
              writes.SaveTombstone(ShardId{7}, ReplicaId{2}) && writes.SaveMap(SomeMap()) &&
              writes.SaveTokens(SomeTokens()));
  GoldenFile file("node_facts.txt");
  for (const auto& [name, fact] : file.All(*today.ListMeta(""))) {
    ASSERT_TRUE(disk.PutMeta(name, fact));
  }
  const auto same = [](const auto& read, const auto& expected) {
    return read && *read && Encode(**read) == Encode(expected);
  };
  EXPECT_TRUE(same(reads.LoadIdentity(), identity)) << kAdvice;
  EXPECT_TRUE(same(reads.LoadShell(shell.key), shell)) << kAdvice;
  EXPECT_EQ(reads.LoadShells().value().size(), 1u) << kAdvice;
  EXPECT_EQ(reads.LoadTombstone(ShardId{7}).value(), ReplicaId{2}) << kAdvice;
  EXPECT_TRUE(same(reads.LoadMap(), SomeMap())) << kAdvice;
  EXPECT_TRUE(same(reads.LoadTokens(), SomeTokens())) << kAdvice;
}

}  // namespace
}  // namespace decree::formats
