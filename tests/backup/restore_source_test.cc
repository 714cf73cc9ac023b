// The sources of a restore, its hook, and its comparison while keys expire.
#include "client/backup/restore/restore_source.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "client/backup/location/fetch.h"
#include "client/backup/restore/expiry_totals.h"
#include "client/backup/restore/location_source.h"
#include "client/backup/restore/restore.h"
#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree::bulk {
namespace {

class RestoreSourceTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kTimeout{60};

  std::unique_ptr<Node> OpenNode(const std::string& name) const {
    NodeOptions options;
    options.dirs = {dir_.Sub(name)};
    options.shards = 4;
    return Node::Open(options).value();
  }
  static void Put(Node& node, const std::string& key, std::chrono::milliseconds ttl = {}) {
    WriteOptions options;
    options.timeout = kTimeout;
    options.ttl = ttl;
    node.client().Put(key, "value", options).value();
  }
  static std::uint64_t Count(Node& node) {
    return node.client().Count({.read = {kTimeout}}).value();
  }
  static Result<RestoreReport> RestoreInto(Node& node, const RestoreRequest& request,
                                           RestoreSource& source) {
    Client db = node.client();
    return Restore(request, source, db);
  }
  Repository OpenRepository() const {
    return Repository::Open(objects::Location::Parse(url_).value(), objects::Access::kRead).value();
  }
  std::unique_ptr<RestoreSource> Newest() const {
    const Repository repository = OpenRepository();
    return MakeLocationSource(repository, repository.Choose(std::nullopt).value(), scratch_);
  }

  store::TempDir dir_;
  const std::string url_ = "file://" + dir_.Sub("location");
  const ScratchOptions scratch_{dir_.Sub("scratch")};
  const std::unique_ptr<Node> node_ = OpenNode("source");
};

TEST_F(RestoreSourceTest, ItsIdOpensTheSameBackupAfterNewerOnes) {
  Put(*node_, "first");
  node_->Backup(url_).value();
  const BackupDescription first = Newest()->description();
  Put(*node_, "second");
  node_->Backup(url_).value();
  EXPECT_NE(Newest()->description().id, first.id);
  EXPECT_LE(first.id.size(), 200U);

  const auto reopened = MakeLocationSource(
      OpenRepository(), ReadIndexOfSource(OpenRepository(), first.id).value(), scratch_);
  EXPECT_EQ(reopened->description().time_ms, first.time_ms);
  const auto target = OpenNode("target");
  EXPECT_EQ(RestoreInto(*target, {.timeout = kTimeout}, *reopened).value().records, 1U);
  EXPECT_EQ(ReadIndexOfSource(OpenRepository(), "index/none").error(), Errc::kNotFound);
}

TEST_F(RestoreSourceTest, ADirectoryKeepsItsIdWhenItIsMoved) {
  const auto id_of = [this](const char* name) {
    return OpenDirectorySource(dir_.Sub(name)).value()->description().id;
  };
  node_->Backup(dir_.Sub("first")).value();
  Put(*node_, "key");
  node_->Backup(dir_.Sub("second")).value();
  const std::string id = id_of("first");
  std::filesystem::rename(dir_.Sub("first"), dir_.Sub("moved"));
  EXPECT_EQ(id_of("moved"), id);
  EXPECT_NE(id_of("second"), id);
}

TEST_F(RestoreSourceTest, AFetchedBackupHasTheMetadataOfItsStoreInPrivateFiles) {
  node_->Backup(url_).value();
  const Repository repository = OpenRepository();
  BackupIndex index = repository.Choose(std::nullopt).value();
  const StoreMetadata store{7, 3, std::string("\0settings", 9)};
  index.store = store;
  EXPECT_EQ(MakeLocationSource(repository, index, scratch_)->description().store, store);
  ASSERT_TRUE(Fetch(repository, index, dir_.Sub("fetched")));
  EXPECT_EQ(OpenDirectorySource(dir_.Sub("fetched")).value()->description().store, store);
  using std::filesystem::perms;
  for (const auto& file : std::filesystem::recursive_directory_iterator(dir_.Sub("fetched"))) {
    EXPECT_EQ(file.status().permissions() & ~perms::owner_all, perms::none) << file.path();
  }
}

TEST_F(RestoreSourceTest, APackThatIsMarkedAsDamagedIsStillTried) {
  Put(*node_, "key");
  node_->Backup(url_).value();
  OpenRepository().Choose(std::nullopt).value().ForEachExtent([this](const Extent& extent) {
    std::ofstream(dir_.Sub("location/" + extent.pack.DamageMarkName())) << "mark";
  });
  ASSERT_TRUE(OpenRepository().ListPacks().value().begin()->second.damaged);
  EXPECT_EQ(RestoreInto(*OpenNode("target"), {.timeout = kTimeout}, *Newest()).value().records, 1U);
}

TEST_F(RestoreSourceTest, TheHookRunsOnceBetweenTheChecksAndTheFirstWrite) {
  Put(*node_, "key");
  node_->Backup(url_).value();
  const auto source = Newest();
  const auto target = OpenNode("target");
  int calls = 0;
  Status answer = Error(Errc::kLocked, "refused");
  RestoreRequest request{.timeout = kTimeout, .dry_run = true, .before_first_write = [&] {
                           ++calls;
                           EXPECT_EQ(Count(*target), 0U);
                           return answer;
                         }};
  EXPECT_EQ(RestoreInto(*target, request, *source).value().records, 1U);
  request.dry_run = false;
  EXPECT_EQ(RestoreInto(*node_, request, *source).error(), Errc::kPreconditionFailed);
  EXPECT_EQ(calls, 0);
  EXPECT_EQ(RestoreInto(*target, request, *source).error(), Errc::kLocked);
  answer = {};
  EXPECT_TRUE(RestoreInto(*target, request, *source));
  EXPECT_EQ(calls, 2);
  EXPECT_EQ(Count(*target), 1U);
}

TEST_F(RestoreSourceTest, TheComparisonFindsEachChangeWhileKeysExpire) {
  Put(*node_, "lasting");
  Put(*node_, "hour", std::chrono::hours(1));
  for (int i = 1; i <= 60; ++i) Put(*node_, std::to_string(i), std::chrono::seconds(i));
  node_->Backup(url_).value();
  const auto source = Newest();
  const std::map<std::string, std::function<void(Node&)>> changes{
      {"none", [](Node&) {}},
      {"lost", [](Node& node) { node.client().Del("lasting", {kTimeout}).value(); }},
      {"lost-with-ttl", [](Node& node) { node.client().Del("hour", {kTimeout}).value(); }},
      {"added", [](Node& node) { Put(node, "foreign"); }},
      {"added-with-ttl", [](Node& node) { Put(node, "foreign", std::chrono::hours(1)); }}};
  for (const auto& [name, change] : changes) {
    const auto target = OpenNode(name);
    const auto progress = [&](const PhaseProgress& now) {
      if (now.finished && std::string_view(now.phase) == "restore") change(*target);
    };
    const auto done = RestoreInto(*target, {.timeout = kTimeout, .progress = progress}, *source);
    EXPECT_EQ(done.error().code(), name == "none" ? Errc::kOk : Errc::kConflict) << name;
    const auto resumed = RestoreInto(*target, {.resume = true, .timeout = kTimeout}, *source);
    EXPECT_EQ(resumed.error().code(),
              name.starts_with("added") ? Errc::kPreconditionFailed : Errc::kOk)
        << name;
  }
}

TEST(ExpiryTotalsTest, NoRecordCountsAsLaterThanItIsOrAsMuchEarlier) {
  constexpr std::uint64_t kOriginMs = 1'700'000'000'123;
  for (std::uint64_t distance = 1; distance < UINT64_MAX / 4; distance = distance * 3 / 2 + 1) {
    ExpiryTotals totals(kOriginMs);
    totals.Add(kOriginMs + distance, RecordTotals{1});
    EXPECT_EQ(totals.ExpiringAfter(kOriginMs + distance).records, 0U) << distance;
    EXPECT_EQ(totals.ExpiringBy(kOriginMs + distance).records, 1U) << distance;
    EXPECT_EQ(totals.ExpiringAfter(kOriginMs + distance - distance / 32 - 1).records, 1U)
        << distance;
  }
}

}  // namespace
}  // namespace decree::bulk
