// Answers that come on several threads at once, as those of an embedded node do.
#include "client/src/many_run.h"

#include <gtest/gtest.h>

#include <future>

#include "client/src/many_jobs.h"
#include "tests/client/two_threads.h"

namespace decree::detail {
namespace {

using test::TwoThreads;

// Every write gets its key as its version.
OperationResult Echo(const Operation& write) {
  return {.command = {.version = std::stoull(write.key)}};
}

using Values = std::vector<Result<Version>>;

class ManyRunTest : public ::testing::Test {
 protected:
  std::shared_ptr<ManyRun> Run(std::promise<Values>& answer) {
    std::vector<KeyWrite> writes;
    writes.reserve(keys_.size());
    for (const std::string& key : keys_) writes.push_back({key, "v", {.if_absent = true}});
    auto job =
        std::make_unique<MultiWriteJob>(std::move(writes), RetryPolicy{}, [&answer](Values values) {
          answer.set_value(std::move(values));  // a second answer would throw
        });
    return std::make_shared<ManyRun>(backend_, std::chrono::seconds(20), std::move(job));
  }

  boost::asio::thread_pool pool_{2};
  const std::shared_ptr<TwoThreads> backend_ = std::make_shared<TwoThreads>(pool_, Echo);
  std::vector<std::string> keys_;
};

TEST_F(ManyRunTest, AnswersOnceWhenEveryKeyHasItsResult) {
  for (int i = 0; i < 300; ++i) keys_.push_back(std::to_string(i));
  for (int round = 0; round < 100; ++round) {
    std::promise<Values> answer;
    Run(answer)->Start();
    const Values values = answer.get_future().get();
    for (std::size_t i = 0; i < keys_.size(); ++i) ASSERT_EQ(values[i]->value, i);
  }
}

TEST_F(ManyRunTest, ACancelledOneAnswersOnceToo) {
  for (int i = 0; i < 300; ++i) keys_.push_back(std::to_string(i));
  for (int round = 0; round < 100; ++round) {
    std::promise<Values> answer;
    const auto run = Run(answer);
    run->Start();
    run->Cancel();
    const Values values = answer.get_future().get();
    for (const auto& value : values) ASSERT_TRUE(value || value.error() == Errc::kCancelled);
  }
}

TEST(KeyGroupsTest, AGroupEndsAtSoManyKeysOrBytes) {
  KeyGroups groups(3, 100);
  for (std::size_t place = 0; place < 4; ++place) groups.Add(ShardId{1}, place, 10);
  groups.Add(ShardId{2}, 4, 60);
  groups.Add(ShardId{2}, 5, 60);
  groups.Add(ShardId{2}, 6, 500);
  groups.AddAlone(ShardId{1}, 7);
  std::map<std::vector<std::size_t>, ShardId> taken;
  for (const KeyGroup& group : groups.Take()) taken[group.places] = group.shard;
  const std::map<std::vector<std::size_t>, ShardId> expected{
      {{0, 1, 2}, ShardId{1}}, {{3}, ShardId{1}}, {{4}, ShardId{2}},
      {{5}, ShardId{2}},       {{6}, ShardId{2}}, {{7}, ShardId{1}}};
  EXPECT_EQ(taken, expected);
  EXPECT_TRUE(groups.Take().empty());
}

}  // namespace
}  // namespace decree::detail
