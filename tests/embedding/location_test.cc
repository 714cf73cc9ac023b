// Backup locations from C++ and C: the calls, the schedule and restore_if_new.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "decree/c.h"
#include "decree/node.h"
#include "server/c_api/settings.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

class LocationTest : public ::testing::Test {
 protected:
  using Clock = std::chrono::system_clock;
  using Contents = std::map<std::string, std::string>;
  static constexpr std::chrono::seconds kTimeout{60};

  Result<std::unique_ptr<Node>> Open(const std::string& name, NodeOptions options = {}) {
    options.dirs = {dir_.Sub(name)};
    options.shards = 2;
    options.workers = 1;
    return Node::Open(options);
  }
  static void Put(Node& node, const std::string& key, const std::string& value) {
    node.client().Put(key, value, {kTimeout}).value();
  }
  static Contents ContentsOf(Node& node) {
    Contents contents;
    const auto page = node.client().Scan({.read = {kTimeout}}).value();
    for (const auto& row : page.rows) contents[row.key] = row.value;
    return contents;
  }
  // A time after all that has happened, and before all that follows.
  static Clock::time_point Between() {
    constexpr std::chrono::milliseconds kMargin{100};  // the cluster's time is an estimate
    const Clock::time_point middle = Clock::now() + kMargin;
    while (Clock::now() < middle + kMargin) std::this_thread::yield();
    return middle;
  }
  static void AwaitScheduledBackup(Node& node) {
    const Clock::time_point begun = Clock::now();
    for (Clock::time_point now = begun; now < begun + kTimeout; now = Between()) {
      const Result<ClusterStatus> status = node.GetStatus();
      if (status && status->backup && status->backup->time > begun + std::chrono::seconds(1))
        return;
    }
    FAIL() << "no backup was made";
  }
  std::string EncryptedUrl(char key) {
    const std::string key_file = dir_.Sub(std::string("key-") + key);
    std::ofstream(key_file) << std::string(32, key);
    return url_ + "?key_file=" + key_file;
  }

  store::TempDir dir_;
  const std::string url_ = "file://" + dir_.Sub("location");
};

TEST_F(LocationTest, RestoresTheBackupOfATime) {
  const auto node = Open("first").value();
  const Clock::time_point before = Between();
  Put(*node, "a", "1");
  ASSERT_TRUE(node->Backup(url_));
  const Clock::time_point between = Between();
  Put(*node, "a", "2");
  ASSERT_TRUE(node->Backup(url_));

  const auto copy = Open("copy").value();
  EXPECT_EQ(copy->Restore(url_, {.at = before}).error(), Errc::kNotFound);
  const RestoreSummary summary = copy->RestoreAndReport(url_, {.at = between}).value();
  EXPECT_TRUE(before < summary.time && summary.time < between);
  EXPECT_EQ(summary.records, 1u);
  EXPECT_EQ(ContentsOf(*copy), (Contents{{"a", "1"}}));
  EXPECT_EQ(copy->Restore(url_).error(), Errc::kPreconditionFailed);
  EXPECT_EQ(copy->Backup(url_).error(), Errc::kWrongCluster);
  EXPECT_TRUE(copy->BackupWithOptions(url_, {.take_over = true}));
  EXPECT_EQ(node->Backup(url_).error(), Errc::kWrongCluster);
}

TEST_F(LocationTest, RestoresAPrefixIntoAStoreInUse) {
  const auto node = Open("first").value();
  for (const std::string& source : {url_, dir_.Sub("directory")}) {
    for (const char* key : {"p/1", "p/2", "q"}) Put(*node, key, "old");
    ASSERT_TRUE(node->Backup(source));
    node->client().Del("p/1", {kTimeout}).value();
    for (const char* key : {"p/2", "q"}) Put(*node, key, "new");
    const RestoreSummary summary = node->RestoreAndReport(source, {.prefix = "p/"}).value();
    EXPECT_EQ(summary.records, 1u);
    EXPECT_EQ(summary.skipped, 1u);
    EXPECT_EQ(ContentsOf(*node), (Contents{{"p/1", "old"}, {"p/2", "new"}, {"q", "new"}}));
    ASSERT_TRUE(node->Restore(source, {.prefix = "p/", .overwrite = true}));
    EXPECT_EQ(ContentsOf(*node), (Contents{{"p/1", "old"}, {"p/2", "old"}, {"q", "new"}}));
  }
}

TEST_F(LocationTest, RefusesRemoteTargetsAndOptionsThatDoNotFit) {
  const auto node = Open("first").value();
  const std::string directory = dir_.Sub("directory");
  for (const Status& refused :
       {node->Backup("-"), node->Backup("vault:/srv/night"), node->Restore("gs://bucket/night"),
        node->BackupWithOptions(directory, {.take_over = true}),
        node->Restore(directory, {.at = Clock::now()}), node->Restore(url_, {.overwrite = true}),
        node->Restore(url_, {.prefix = "", .overwrite = true})}) {
    EXPECT_EQ(refused.error(), Errc::kInvalidArgument);
  }
  EXPECT_FALSE(std::filesystem::exists(directory));
  for (const NodeOptions& options :
       {NodeOptions{.backup_to = directory}, NodeOptions{.restore_if_new = true},
        NodeOptions{.backup_to = url_, .backup_keep_all = std::chrono::hours(1)}}) {
    EXPECT_EQ(Open("refused", options).error(), Errc::kInvalidArgument);
  }
}

// With this interval, a backup is nearly always running when the store stops.
TEST_F(LocationTest, ANewStoreReturnsFromTheScheduledBackupsOfAStoppedOne) {
  const NodeOptions options{
      .backup_to = url_, .backup_every = std::chrono::milliseconds(1), .restore_if_new = true};
  ASSERT_TRUE(Node::InitBackups(url_));
  Contents expected;
  for (const std::string name : {"first", "second", "third"}) {
    const auto node = Open(name, options).value();
    EXPECT_EQ(ContentsOf(*node), expected);
    Put(*node, name, expected[name] = "1");
    AwaitScheduledBackup(*node);
    node->Stop(std::chrono::milliseconds(0));
  }
  EXPECT_EQ(ContentsOf(*Open("first", options).value()), (Contents{{"first", "1"}}));
}

TEST_F(LocationTest, AShortLivedProgramWithoutADiskKeepsItsWrites) {
  const NodeOptions options{.backup_to = url_, .restore_if_new = true};
  EXPECT_EQ(Open("0", options).error(), Errc::kNotFound) << "the location was never created";
  ASSERT_EQ(decree_init_backups(url_.c_str(), nullptr), DECREE_OK);
  Contents expected;
  for (const std::string run : {"0", "1", "2"}) {
    const auto node = Open(run, options).value();
    EXPECT_EQ(ContentsOf(*node), expected);
    Put(*node, run, expected[run] = "1");
  }
}

TEST_F(LocationTest, AStopReportsThatItsLastBackupFailed) {
  const auto node = Open("first", {.backup_to = url_ + "/unmounted/decree"}).value();
  Put(*node, "a", "1");
  EXPECT_EQ(node->StopAndReport({}).error(), Errc::kUnavailable);
  EXPECT_EQ(ContentsOf(*Open("first").value()), (Contents{{"a", "1"}}));
}

TEST_F(LocationTest, TheProgramsOwnCallsAreRefusedWhileARestoreIsUnfinished) {
  {
    const auto node = Open("first").value();
    Put(*node, "a", "1");
    const auto begun =
        node->client().Admin("POST", "/v1/admin/store:begin-restore", "{}", kTimeout);
    ASSERT_EQ(begun.value().status, 200U);
  }
  const auto node = Open("first").value();
  const Client db = node->client();
  EXPECT_EQ(db.Get("a").error(), Errc::kUnavailable);
  EXPECT_EQ(db.Put("a", "2").error(), Errc::kUnavailable);
  EXPECT_EQ(db.Count().error(), Errc::kUnavailable);
  EXPECT_EQ(node->Backup(url_).error(), Errc::kUnavailable);
  ASSERT_TRUE(node->AbandonRestore());
  EXPECT_EQ(ContentsOf(*node), (Contents{{"a", "1"}}));
  EXPECT_EQ(node->AbandonRestore().error(), Errc::kPreconditionFailed);
}

TEST_F(LocationTest, OpenFailsUnlessTheStoreCanBeRestored) {
  {
    const auto node = Open("first").value();
    Put(*node, "a", "1");
    ASSERT_TRUE(node->Backup(EncryptedUrl('a')));
  }
  const auto open = [this](const std::string& url, std::chrono::milliseconds timeout) {
    return Open("new", {.join_timeout = timeout, .backup_to = url, .restore_if_new = true});
  };
  EXPECT_EQ(open(EncryptedUrl('b'), kTimeout).error(), Errc::kUnauthorized);
  EXPECT_EQ(open(url_, kTimeout).error(), Errc::kUnauthorized);
  EXPECT_EQ(open(url_ + "/unmounted/decree", std::chrono::milliseconds(1)).error(),
            Errc::kUnavailable);
  EXPECT_EQ(ContentsOf(*open(EncryptedUrl('a'), kTimeout).value()), (Contents{{"a", "1"}}));
}

class CLocationTest : public LocationTest {
 protected:
  using Store = std::unique_ptr<decree_t, decltype(&decree_close)>;

  Store OpenStore(const std::string& name, std::vector<const char*> settings = {}) {
    settings.insert(settings.end(), {"shards=2", "workers=1", nullptr});
    decree_t* db = nullptr;
    EXPECT_EQ(decree_open(dir_.Sub(name).c_str(), settings.data(), &db, nullptr), DECREE_OK);
    return {db, decree_close};
  }
  static void Set(const Store& db, const std::string& key, const std::string& value) {
    const decree_write_options_t options{sizeof options, 60'000};
    ASSERT_EQ(decree_put(db.get(), key.data(), key.size(), value.data(), value.size(), &options,
                         nullptr, nullptr),
              DECREE_OK);
  }
  static std::string Get(const Store& db, const std::string& key) {
    const decree_read_options_t options{sizeof options, 60'000};
    decree_row_t* row = nullptr;
    const int code = decree_get(db.get(), key.data(), key.size(), &options, &row, nullptr);
    const std::string value = code == DECREE_OK ? row->value : decree_code_name(code);
    decree_row_free(row);
    return value;
  }
};

TEST_F(CLocationTest, RestoresToATimeAndByPrefix) {
  const char* const url = url_.c_str();
  const Store db = OpenStore("first");
  Set(db, "p/1", "1");
  ASSERT_EQ(decree_backup(db.get(), url, nullptr), DECREE_OK);
  const std::int64_t between = Between().time_since_epoch() / std::chrono::milliseconds(1);
  for (const char* key : {"p/1", "p/2", "q"}) Set(db, key, "2");
  ASSERT_EQ(decree_backup_with_flags(db.get(), url, DECREE_FULL, nullptr), DECREE_OK);

  const Store copy = OpenStore("copy");
  EXPECT_EQ(decree_restore_at(copy.get(), url, 0, 0, nullptr), DECREE_NOT_FOUND);
  ASSERT_EQ(decree_restore_at(copy.get(), url, between, 0, nullptr), DECREE_OK);
  EXPECT_EQ(Get(copy, "p/1"), "1");
  EXPECT_EQ(decree_restore_at(copy.get(), url, INT64_MAX, 0, nullptr), DECREE_PRECONDITION_FAILED);

  decree_restore_options_t options{.struct_size = sizeof options, .prefix = "p/", .prefix_size = 2};
  decree_restore_summary_t summary{sizeof summary};
  ASSERT_EQ(decree_restore_with_options(copy.get(), url, &options, &summary, nullptr), DECREE_OK);
  EXPECT_GT(summary.time_ms, between);
  EXPECT_EQ(summary.records, 1u);
  EXPECT_EQ(summary.skipped, 1u);
  EXPECT_EQ(Get(copy, "p/1") + Get(copy, "p/2") + Get(copy, "q"), "12not_found");
  options.flags = DECREE_OVERWRITE;
  options.at_ms = between;
  ASSERT_EQ(decree_restore_with_options(db.get(), url, &options, nullptr, nullptr), DECREE_OK);
  EXPECT_EQ(Get(db, "p/1") + Get(db, "p/2"), "12");

  EXPECT_EQ(decree_backup(copy.get(), url, nullptr), DECREE_WRONG_CLUSTER);
  EXPECT_EQ(decree_backup_with_flags(copy.get(), url, DECREE_TAKE_OVER, nullptr), DECREE_OK);
  const std::string backup_to = "backup_to=" + url_;
  EXPECT_EQ(Get(OpenStore("new", {backup_to.c_str(), "restore_if_new=true"}), "p/2"), "2");
}

TEST_F(CLocationTest, ReportsTheLastBackupAndThatNoRestoreIsUnfinished) {
  const std::string backup_to = "backup_to=" + url_ + "/unmounted/decree";
  Store db = OpenStore("first", {backup_to.c_str()});
  Set(db, "a", "1");
  EXPECT_EQ(decree_abandon_restore(db.get(), nullptr), DECREE_PRECONDITION_FAILED);
  EXPECT_EQ(decree_close_and_report(db.release(), nullptr), DECREE_UNAVAILABLE);
  EXPECT_EQ(decree_close_and_report(nullptr, nullptr), DECREE_OK);
}

TEST_F(CLocationTest, RefusesInvalidArguments) {
  const char* const url = url_.c_str();
  const Store db = OpenStore("first");
  const decree_restore_options_t overwrite{sizeof overwrite, DECREE_OVERWRITE};
  const decree_restore_options_t no_prefix{.struct_size = sizeof no_prefix, .prefix_size = 1};
  decree_restore_summary_t unsized{};
  decree_restore_summary_t summary{.struct_size = sizeof summary, .records = 7};
  for (const int code : {decree_backup_with_flags(db.get(), url, DECREE_RESUME, nullptr),
                         decree_restore_at(db.get(), nullptr, 1, 0, nullptr),
                         decree_restore_at(db.get(), url, -1, 0, nullptr),
                         decree_restore_at(db.get(), url, 1, DECREE_OVERWRITE, nullptr),
                         decree_restore_with_options(db.get(), url, &overwrite, nullptr, nullptr),
                         decree_restore_with_options(db.get(), url, &no_prefix, nullptr, nullptr),
                         decree_restore_with_options(db.get(), url, nullptr, &unsized, nullptr),
                         decree_restore_with_options(nullptr, url, nullptr, &summary, nullptr)}) {
    EXPECT_EQ(code, DECREE_INVALID_ARGUMENT);
  }
  EXPECT_EQ(summary.records, 0u);
}

TEST_F(CLocationTest, ParsesTheSettingsAndQuotesNoUrl) {
  const char* const settings[] = {"backup_every=10m", "backup_keep_all=2d", "backup-keep=7d",
                                  nullptr};
  const NodeOptions options = c_api::ParseSettings("data", settings).value();
  EXPECT_EQ(options.backup_every, std::chrono::minutes(10));
  EXPECT_EQ(options.backup_keep_all, std::chrono::days(2));
  EXPECT_EQ(options.backup_keep, std::chrono::days(7));
  const char* const misspelled[] = {"backups_to=s3://me:SECRET@bucket", nullptr};
  EXPECT_THAT(
      c_api::ParseSettings("data", misspelled).error().detail(),
      testing::AllOf(testing::HasSubstr("backups_to"), testing::Not(testing::HasSubstr("SECRET"))));
}

}  // namespace
}  // namespace decree
