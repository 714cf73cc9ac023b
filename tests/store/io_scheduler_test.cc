#include "kv/fs/io_scheduler.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <vector>

#include "kv/fs/background_pool.h"
#include "kv/fs/files.h"

namespace {
thread_local int yields_of_this_thread = 0;
}  // namespace

// NOLINTNEXTLINE(readability-*): the C library dictates this name.
extern "C" int sched_yield() noexcept {
  ++yields_of_this_thread;
  return static_cast<int>(syscall(SYS_sched_yield));
}

namespace decree::store {
namespace {

DiskCounts CountsOf(const IoScheduler& scheduler) {
  DiskCounts counts;
  scheduler.Count(counts);
  return counts;
}

// Until it has run for 5 ms.
DiskCounts RunPacedJob(IoPriority priority, bool clients) {
  const auto scheduler = std::make_shared<IoScheduler>();
  const auto activity = std::make_shared<ClientActivity>();
  if (clients) activity->OnRequest(Instant{INT64_MAX / 2});  // active until then
  scheduler->SetClients(activity);
  BackgroundPool pool({1, "test", scheduler, [priority] { return priority; }});
  pool.Submit(nullptr, [&] {
    while (CountsOf(*scheduler).background_running < 5ms) {
      YieldToRequests();
    }
  });
  pool.Stop();
  return CountsOf(*scheduler);
}

TEST(IoSchedulerTest, AJobPausesOnlyForClientsAndUnlessItIsUrgent) {
  EXPECT_GT(RunPacedJob(IoPriority::kNormal, true).background_paused, 0s);
  EXPECT_EQ(RunPacedJob(IoPriority::kNormal, false).background_paused, 0s);
  EXPECT_EQ(RunPacedJob(IoPriority::kUrgent, true).background_paused, 0s);
}

// Of a job that ends at its first yield, or when it has run for `limit`.
bool YieldsCpu(bool clients, double worker_load, Duration limit) {
  IoScheduler scheduler;
  const auto activity = std::make_shared<ClientActivity>();
  if (clients) activity->OnRequest(Instant{INT64_MAX / 2});
  scheduler.SetClients(activity);
  scheduler.OnWorkerLoad(worker_load);
  const PacedScope paced(scheduler, [] { return IoPriority::kNormal; });
  yields_of_this_thread = 0;
  while (yields_of_this_thread == 0 && CountsOf(scheduler).background_running < limit) {
    YieldToRequests();
  }
  return yields_of_this_thread > 0;
}

TEST(IoSchedulerTest, ASliceYieldsItsCpuOnlyForClientsOfWorkersWithSpareTime) {
  EXPECT_TRUE(YieldsCpu(/*clients=*/true, 0.5, 5s));
  EXPECT_FALSE(YieldsCpu(/*clients=*/true, 0.9, 5ms));
  EXPECT_FALSE(YieldsCpu(/*clients=*/false, 0.5, 5ms));
}

class PieceRecorder : public File {
 public:
  Status WriteAt(std::uint64_t offset, std::string_view bytes) override {
    EXPECT_EQ(offset, content.size());
    content += bytes;
    return {};
  }
  Status WriteOutAwaited(std::uint64_t end) override {
    awaited.push_back(end);
    return result;
  }
  Result<std::string> ReadAt(std::uint64_t /*offset*/, std::size_t /*size*/) const override {
    return content;
  }
  Result<std::uint64_t> Size() const override { return content.size(); }
  Status ZeroFill(std::uint64_t /*from*/, std::uint64_t /*to*/) override { return result; }
  Status Resize(std::uint64_t /*size*/) override { return result; }
  Status Sync() override { return result; }
  const std::string& path() const override { return content; }

  std::string content;
  std::vector<std::uint64_t> awaited;
  Status result;
};

TEST(WriteInPiecesTest, AwaitsEachPieceAndStopsAtAFailure) {
  const std::string bytes(2 * kWritePieceBytes + 5, 'x');
  PieceRecorder file;
  ASSERT_TRUE(WriteInPieces(file, 0, bytes));
  EXPECT_EQ(file.content, bytes);
  EXPECT_EQ(file.awaited,
            (std::vector<std::uint64_t>{kWritePieceBytes, 2 * kWritePieceBytes, bytes.size()}));
  PieceRecorder failing;
  failing.result = Error(Errc::kIo, "sync_file_range");
  EXPECT_FALSE(WriteInPieces(failing, 0, bytes));
  EXPECT_EQ(failing.content.size(), kWritePieceBytes);
}

TEST(WriteInPiecesTest, PiecesAreLargerOnlyBesideSaturatedWorkers) {
  const std::string bytes(8 * kWritePieceBytes, 'x');
  IoScheduler scheduler;
  const PacedScope paced(scheduler, [] { return IoPriority::kNormal; });
  for (const auto& [load, pieces] : {std::pair(0.5, 8U), std::pair(0.9, 2U)}) {
    scheduler.OnWorkerLoad(load);
    PieceRecorder file;
    ASSERT_TRUE(WriteInPieces(file, 0, bytes));
    EXPECT_EQ(file.content, bytes);
    EXPECT_EQ(file.awaited.size(), pieces);
  }
}

}  // namespace
}  // namespace decree::store
