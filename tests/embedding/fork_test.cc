// The C++ handles that a child inherits. tests/install/host_program_test.py covers the C API.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <future>
#include <optional>

#include "decree/lock.h"
#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

template <class T>
bool IsRefusedAsInherited(const Result<T>& result) {
  return !result && result.error().detail().find("fork") != std::string::npos;
}

TEST(ForkTest, EveryInheritedHandleFailsAtOnceAndLeavesTheParentAlone) {
  const store::TempDir directory;
  NodeOptions options;
  options.dirs = {directory.Sub("data")};
  options.shards = 2;
  std::unique_ptr<Node> node = Node::Open(options).value();
  const Client db = node->client();
  Lock lock = Lock::TryAcquire(db, "lock", {.ttl = std::chrono::minutes(10)}).value();
  WatchStream watch = db.Watch({.prefix = "k"}).value();
  std::optional<Snapshot> snapshot = db.TakeSnapshot({.ttl = std::chrono::hours(1)}).value();
  const pid_t child = fork();
  if (child == 0) {
    std::promise<Result<Version>> put;
    db.AsyncPut("k", "child", {}, [&](Result<Version> done) { put.set_value(std::move(done)); });
    const bool refused =
        IsRefusedAsInherited(put.get_future().get()) && IsRefusedAsInherited(db.Get("lock")) &&
        IsRefusedAsInherited(node->client().Put("k", "child")) && !lock.held() &&
        IsRefusedAsInherited(lock.Release()) && IsRefusedAsInherited(node->StatusJson()) &&
        IsRefusedAsInherited(watch.Next(std::chrono::hours(1))) &&
        IsRefusedAsInherited(snapshot->Get("lock"));
    snapshot.reset();
    node.reset();
    _exit(refused ? 0 : 1);
  }
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_TRUE(lock.held());
  EXPECT_TRUE(snapshot->Get("lock"));
  ASSERT_TRUE(db.Put("k", "parent"));
  EXPECT_EQ(watch.Next(std::chrono::minutes(1)).value().value, "parent");
}

}  // namespace
}  // namespace decree
