// Pages that come on two threads at once, as those of an embedded node do.
#include "client/src/scan_run.h"

#include <gtest/gtest.h>

#include <future>

#include "tests/client/two_threads.h"

namespace decree::detail {
namespace {

using test::TwoThreads;

constexpr std::size_t kRows = 400;  // of a shard

// Every shard holds its rows in one page.
OperationResult Page(const Operation& scan) {
  OperationResult result;
  result.scan.complete = true;
  for (std::size_t i = 0; i < kRows; ++i) {
    const std::size_t key = 10'000 + i * TwoThreads::kShards + scan.shard.value;
    result.scan.rows.push_back({std::to_string(key), "v", 1});
  }
  return result;
}

TEST(ScanRunTest, TwoPagesThatComeLastTogetherAreAnsweredOnce) {
  boost::asio::thread_pool pool(2);
  const auto backend = std::make_shared<TwoThreads>(pool, Page);
  for (int round = 0; round < 300; ++round) {
    std::promise<Result<ScanPage>> answer;
    KeyRange range;
    range.limit = kMaxScanRows;
    std::make_shared<ScanRun>(
        backend, range, std::chrono::seconds(20),
        [&answer](Result<ScanPage> page) { answer.set_value(std::move(page)); })
        ->Start();
    const Result<ScanPage> page = answer.get_future().get();
    ASSERT_TRUE(page);
    ASSERT_EQ(page->rows.size(), kRows * TwoThreads::kShards) << "round " << round;
    ASSERT_TRUE(page->complete);
    ASSERT_EQ(page->rows.front().key, "10000");
  }
}

TEST(ScanRunTest, ACancelledScanAnswersOnce) {
  boost::asio::thread_pool pool(2);
  const auto backend = std::make_shared<TwoThreads>(pool, Page);
  for (int round = 0; round < 300; ++round) {
    std::promise<Result<ScanPage>> answer;  // a second answer would throw
    const auto run = std::make_shared<ScanRun>(
        backend, KeyRange{}, std::chrono::seconds(20),
        [&answer](Result<ScanPage> page) { answer.set_value(std::move(page)); });
    run->Start();
    run->Cancel();
    const Result<ScanPage> page = answer.get_future().get();
    ASSERT_TRUE(page || page.error() == Errc::kCancelled);
  }
}

}  // namespace
}  // namespace decree::detail
