// Stopping a node whose control thread waits for disk space.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <string>
#include <thread>

#include "server/net/server.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

// The descriptor of this process for the write-ahead log of DIR/meta; -1 if there is none.
int FindMetadataLog(const std::string& dir) {
  const std::filesystem::path meta = std::filesystem::canonical(dir) / "meta";
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    const std::filesystem::path file = std::filesystem::read_symlink(entry, closed);
    if (file.parent_path() == meta && file.extension() == ".log") {
      return std::stoi(entry.path().filename());
    }
  }
  return -1;
}

TEST(EmbeddedStopTest, EndsAWaitForSpaceAndLeavesTheDirectoryUsable) {
  const store::TempDir dir;
  std::atomic<bool> fatal{false};
  net::ServerOptions options;
  options.dirs = {dir.path()};
  options.shards = 1;
  options.workers = 1;
  options.format_level = kOldestLevel;
  options.auto_finalize = false;
  options.on_fatal = [&](const std::string&) { fatal = true; };
  auto server = net::Server::Open(options).value();

  const int log = FindMetadataLog(dir.path());
  ASSERT_GE(log, 0);
  const int original = ::dup(log);
  const int full = ::open("/dev/full", O_WRONLY | O_CLOEXEC);  // every write fails with ENOSPC
  if (original < 0 || full < 0) FAIL() << "failed to open a descriptor";
  ASSERT_EQ(::dup2(full, log), log);
  // The control thread stores the new level itself, and uses up the reserve before it waits.
  server->core().Admin({"POST", "/v1/admin/upgrade:finalize", ""}, 60s,
                       [](const AdminResponse&) {});
  while (std::filesystem::file_size(dir.Sub("RESERVE")) > 0) std::this_thread::yield();

  auto stopped = std::async(std::launch::async, [&] { server->Stop(Duration{0}); });
  if (stopped.wait_for(30s) != std::future_status::ready) {
    ADD_FAILURE() << "Stop waits for space";
    ::dup2(original, log);
  }
  stopped.get();
  server.reset();
  ::close(full);
  ::close(original);
  EXPECT_FALSE(fatal);
  const auto reopened = net::Server::Open(options);
  EXPECT_TRUE(reopened) << reopened.error().ToString();
}

}  // namespace
}  // namespace decree
