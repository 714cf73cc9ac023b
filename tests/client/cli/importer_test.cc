#include "client/bulk/importer.h"

#include <gtest/gtest.h>

#include <future>
#include <map>

#include "decree/client_backend.h"
#include "kv/routing/operation.h"
#include "tests/client/fake_store.h"

namespace decree::cli {
namespace {

TEST(ImporterTest, ARecordThatFindsNoClusterAfterItsTriesEndsTheImport) {
  ClientOptions options;
  options.endpoints = {"127.0.0.1:1"};  // nobody listens there
  Result<Client> db = Client::Connect(options);
  ASSERT_TRUE(db);
  bulk::Importer importer(*db, 1, 4, std::chrono::milliseconds(50));
  importer.Put(1, {"a", "1"});
  importer.Drain();
  EXPECT_TRUE(importer.cut_off());
  EXPECT_EQ(importer.failed(), 1u);
  EXPECT_EQ(importer.done_up_to(), 0u) << "a resumed import begins with it";
}

TEST(ImporterTest, AKeyIsWrittenAgainWhenItsEarlierLineHasEnded) {
  ClientOptions options;
  options.endpoints = {"127.0.0.1:1"};
  Result<Client> db = Client::Connect(options);
  ASSERT_TRUE(db);
  bulk::Importer importer(*db, 1, 4, std::chrono::milliseconds(300));
  importer.Put(1, {"a", "1"});
  importer.Put(2, {"a", "2"});
  EXPECT_GE(importer.failed(), 1u);
}

TEST(ImporterTest, ABadLineDoesNotEndTheImport) {
  ClientOptions options;
  options.endpoints = {"127.0.0.1:1"};
  Result<Client> db = Client::Connect(options);
  ASSERT_TRUE(db);
  bulk::Importer importer(*db, 1, 4, std::chrono::milliseconds(50));
  importer.Reject(1, Error(Errc::kInvalidArgument, "not JSON"));
  EXPECT_FALSE(importer.cut_off());
  EXPECT_EQ(importer.failed(), 1u);
}

// Holds each put until the test answers it.
class HeldPuts : public ClientBackend {
 public:
  void Answer(const std::string& key, Errc code) {
    const auto held = held_.extract(key);
    ASSERT_TRUE(held) << key << " is not being written";
    held.mapped()({.code = code});
  }
  void Start(std::uint64_t, Operation put, std::function<void(OperationResult&&)> done) override {
    held_[put.key] = std::move(done);
  }
  void Cancel(std::uint64_t) override {}
  void Admin(AdminCall, std::function<void(Result<AdminReply>)>) override {}
  void CountShards(std::chrono::milliseconds, std::function<void(Result<std::uint32_t>)>) override {
  }
  void Post(std::function<void()> task) override { task(); }
  bool OnOwnThread() const override { return false; }
  void Close() override {}

 private:
  std::map<std::string, std::function<void(OperationResult&&)>> held_;
};

TEST(ImporterTest, OverloadEndsTheImportOnlyWhenNothingIsWritten) {
  const auto cluster = std::make_shared<HeldPuts>();
  Client db(cluster, std::chrono::seconds(1));
  bulk::Importer importer(db, 2, 4, std::chrono::seconds(1));
  std::string other = "b";
  while (ShardOf(other, 2) == ShardOf("a", 2)) other += 'b';
  importer.Put(1, {"a", "1"});
  for (std::uint64_t line = 2; line < 10; ++line) {
    importer.Put(line, {other, "1"});
    cluster->Answer(other, Errc::kOk);
    cluster->Answer("a", Errc::kBusy);
  }
  EXPECT_FALSE(importer.cut_off());
  for (int i = 0; i < 3; ++i) cluster->Answer("a", Errc::kBusy);
  EXPECT_TRUE(importer.cut_off());
}

class ImporterBatchTest : public testing::Test {
 protected:
  static Client Connect(const test::FakeStore& store) {
    ClientOptions options;
    options.endpoints = {store.address()};
    return Client::Connect(options).value();
  }
  // While the client's thread is held, no write ends, so records of a shard gather.
  template <class Puts>
  void Gather(const Puts& puts) {
    std::promise<void> release;
    std::promise<void> entered;
    db_.AsyncGet("k", [&entered, held = release.get_future().share()](const Result<Value>&) {
      entered.set_value();
      held.wait();
    });
    entered.get_future().wait();
    puts();
    release.set_value();
    importer_.Drain();
  }

  test::FakeStore store_;
  Client db_ = Connect(store_);
  bulk::Importer importer_{db_, db_.ShardCount().value(), 4096, std::chrono::seconds(60)};
};

TEST_F(ImporterBatchTest, RecordsOfAShardShareABatch) {
  Gather([this] {
    for (std::uint64_t i = 1; i <= 400; ++i) importer_.Put(i, {"k" + std::to_string(i), "v"});
  });
  EXPECT_EQ(store_.rows.size(), 400u);
  EXPECT_EQ(store_.batches, 4) << "one for each shard, after its first record";
  EXPECT_EQ(importer_.written(), 400u);
  EXPECT_EQ(importer_.done_up_to(), 400u);
}

TEST_F(ImporterBatchTest, ABadRecordFailsAloneWithItsLine) {
  Gather([this] {
    for (std::uint64_t i = 1; i <= 9; ++i) {
      importer_.Put(i, {"{t}" + std::to_string(i), std::string(i == 5 ? 2 << 20 : 1, 'v')});
    }
  });
  EXPECT_EQ(store_.rows.size(), 8u);
  EXPECT_EQ(importer_.done_up_to(), 4u);
  EXPECT_FALSE(importer_.cut_off());
  ASSERT_EQ(importer_.errors().size(), 1u);
  const Error alone = db_.Put("k", std::string(2 << 20, 'v')).error();
  EXPECT_EQ(importer_.errors().front(), "line 5: " + alone.ToString());
}

TEST_F(ImporterBatchTest, TheLastLineOfAKeyWins) {
  for (std::uint64_t i = 1; i <= 300; ++i) {
    importer_.Put(i, {"{t}" + std::to_string(i % 10), std::to_string(i)});
  }
  importer_.Drain();
  EXPECT_EQ(importer_.written(), 300u);
  for (int i = 291; i <= 300; ++i) {
    EXPECT_EQ(store_.rows["{t}" + std::to_string(i % 10)], std::to_string(i));
  }
}

}  // namespace
}  // namespace decree::cli
