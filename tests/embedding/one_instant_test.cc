// With no option, every read of several keys shows a state that the store has had.
#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <thread>

#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

// The parameter says whether the reader uses the network.
class OneInstantTest : public testing::TestWithParam<bool> {
 protected:
  static constexpr int kKeys = 16;
  static constexpr std::chrono::seconds kTimeout{60};
  static constexpr ReadOptions kRead{.timeout = kTimeout};

  // Each batch renames all keys.
  static std::string Name(int side, int number) {
    return "k/" + std::to_string(number) + (side % 2 == 0 ? "/a" : "/b");
  }
  void Rename(int side) {
    WriteBatch batch;
    for (int i = 0; i < kKeys; ++i) batch.Put(Name(side, i), "v").Del(Name(side + 1, i));
    ASSERT_TRUE(node_->client().Batch(batch, {.timeout = kTimeout}));
  }
  // Runs `count` until both it and the writer have had many turns.
  void ExpectAllKeys(const std::function<std::size_t()>& count) {
    constexpr int kTurns = 40;
    Rename(0);
    std::atomic<int> renames{0};
    const std::jthread writer([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) Rename(++renames);
    });
    for (int reads = 0; reads < kTurns || renames < kTurns; ++reads) ASSERT_EQ(count(), kKeys);
  }
  template <class Rows>
  static std::size_t OfOneSide(Rows&& rows) {
    std::string sides;
    for (const auto& row : rows) sides += Result<Row>(row).value().key.back();
    return sides.find_first_not_of(sides.front()) == std::string::npos ? sides.size() : 0;
  }
  std::string Snapshots() const { return db_.Admin("GET", "/v1/admin/snapshots").value().body; }

  store::TempDir directory_;
  const std::unique_ptr<Node> node_ =
      Node::Open({.dirs = {directory_.path()}, .listen = "127.0.0.1:0", .shards = 8, .workers = 2})
          .value();
  const Client db_ =
      GetParam()
          ? Client::Connect("decree://127.0.0.1:" + std::to_string(node_->rpc_port())).value()
          : node_->client();
};
INSTANTIATE_TEST_SUITE_P(OverTheNetwork, OneInstantTest, testing::Bool());

TEST_P(OneInstantTest, AMultiGet) {
  std::vector<std::string> names;
  names.reserve(std::size_t{2} * kKeys);
  for (int i = 0; i < 2 * kKeys; ++i) names.push_back(Name(i, i / 2));
  ExpectAllKeys([&] {
    std::size_t found = 0;
    for (const Result<Value>& value : db_.MultiGet(names, kRead)) {
      EXPECT_TRUE(value || value.error() == Errc::kNotFound) << value.error();
      found += value ? 1 : 0;
    }
    return found;
  });
}

TEST_P(OneInstantTest, ACount) {
  ExpectAllKeys([&] { return db_.Count({.prefix = "k/", .read = kRead}).value(); });
}

TEST_P(OneInstantTest, APage) {
  ExpectAllKeys([&] { return OfOneSide(db_.Scan({.read = kRead}).value().rows); });
}

TEST_P(OneInstantTest, AnIteratorOverSeveralPages) {
  ExpectAllKeys([&] { return OfOneSide(db_.Rows({.limit = 5, .read = kRead})); });
}

TEST_P(OneInstantTest, AnIteratorHoldsASnapshotOnlyWhileMorePagesFollow) {
  Rename(0);
  const std::string none = Snapshots();
  RowRange one_page = db_.Rows({.read = kRead});
  LimitedRows first_rows = db_.Rows({.limit = 5, .read = kRead}, 5);
  RowRange per_shard = db_.Rows({.limit = 5, .read = {kTimeout, Consistency::kPerShard}});
  ASSERT_TRUE(*one_page.begin() && *first_rows.begin() && *per_shard.begin());
  EXPECT_EQ(Snapshots(), none);
  RowRange pages = db_.Rows({.limit = 5, .read = kRead});
  ASSERT_TRUE(*pages.begin());
  EXPECT_NE(Snapshots(), none);
  Rename(1);
  EXPECT_EQ(OfOneSide(pages), kKeys);
  EXPECT_EQ(Snapshots(), none);
}

TEST_P(OneInstantTest, AnIteratorEndsWithAnErrorIfItsSnapshotIsLost) {
  Rename(0);
  RowRange pages = db_.Rows({.limit = 5, .read = kRead});
  ASSERT_TRUE(*pages.begin());
  ASSERT_LT(db_.Admin("DELETE", "/v1/admin/snapshots").value().status, 300U);
  std::vector<Errc> codes;
  for (const Result<Row>& row : pages) codes.push_back(row ? Errc::kOk : row.error().code());
  ASSERT_EQ(codes.size(), 6U);
  EXPECT_EQ(codes.back(), Errc::kSnapshotExpired);
}

}  // namespace
}  // namespace decree
