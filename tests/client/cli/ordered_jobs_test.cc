#include "client/bulk/ordered_jobs.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <string>

namespace decree::bulk {
namespace {

using Jobs = OrderedJobs<std::string>;

Status Append(Jobs& jobs, std::string& output) {
  return jobs.TakeNext([&output](const std::string& piece) {
    output += piece;
    return Status();
  });
}

TEST(OrderedJobsTest, ALaterJobRunsAheadAndItsOutputWaits) {
  std::promise<void> later_ended;
  Jobs jobs(1, 4, {2, 100}, [&](std::uint32_t number, const Jobs::Emit& emit) -> Status {
    if (number == 1) later_ended.get_future().wait();
    emit(std::to_string(number));
    if (number == 2) later_ended.set_value();
    return number == 3 ? Status(Errc::kIo) : Status();
  });
  std::string output;
  EXPECT_TRUE(Append(jobs, output));
  EXPECT_TRUE(Append(jobs, output));
  EXPECT_EQ(Append(jobs, output).error(), Errc::kIo);
  EXPECT_EQ(output, "123");
}

TEST(OrderedJobsTest, EndlessJobsHoldBoundedOutputAndEndWithTheirTaker) {
  std::atomic<int> emitted{0};
  {
    Jobs jobs(0, 100, {3, 10}, [&](std::uint32_t, const Jobs::Emit& emit) {
      while (emit("12345")) ++emitted;
      return Status();
    });
    int taken = 0;
    const Status end = jobs.TakeNext(
        [&taken](const std::string&) { return ++taken < 1'000 ? Status() : Status(Errc::kIo); });
    EXPECT_EQ(end.error(), Errc::kIo);
  }
  EXPECT_LE(emitted, 1'000 + 3 * 2);
}

}  // namespace
}  // namespace decree::bulk
