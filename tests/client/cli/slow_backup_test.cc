// The steps of a backup that take long if a shard is large.
#include <gtest/gtest.h>

#include <atomic>

#include "client/backup/copy/shard_copier.h"
#include "client/backup/copy/survivor_cut.h"
#include "client/src/transport/node_calls.h"
#include "tests/client/cli/reading_sink.h"
#include "tests/client/fake_server.h"

namespace decree::bulk {
namespace {

// The node holds back its answer to `slow_` until it gets a read without a file name.
class SlowBackupTest : public ::testing::Test {
 protected:
  using Server = test::FakeServer;

  void Handle(const RpcRequest& request, const Server::Respond& respond) {
    const auto read = Decode<BackupRead>(request.body);
    if (request.method == Method::kBackupRead && read->file.empty()) {
      touched_id_ = read->id;
      if (unreachable_) return respond({.code = Errc::kUnavailable});
      if (held_) std::exchange(held_, {})(Answer(slow_));
      return respond({.code = Errc::kNotFound});
    }
    if (request.method == Method::kBackupOpen) open_timeout_ms_ = request.timeout_ms;
    if (request.method != slow_) return respond(Answer(request.method));
    held_ = respond;
  }
  RpcResponse Answer(Method method) {
    if (method == Method::kGetMap) return Server::Ok(Encode(server_.OneNodeMap(1)));
    if (method == Method::kBackupOpen && touched_id_ != 7)
      return Server::Ok(Encode(FrozenShard{7, {{"1.sst", 1}}}));
    if (method == Method::kBackupRead) return {.code = Errc::kNotFound};
    if (method == Method::kBackupSlot && open_timeout_ms_ == 0)
      return Server::Ok(Encode(BackupSlot{}));
    return {.code = Errc::kUnauthorized};  // ends a second try
  }

  std::atomic<Method> slow_ = Method::kBackupOpen;
  std::atomic<bool> unreachable_ = false;
  std::atomic<std::uint64_t> touched_id_ = 0;
  std::atomic<std::uint64_t> open_timeout_ms_ = 0;
  Server server_{[this](const auto& request, const auto& respond) { Handle(request, respond); }};
  Server::Respond held_;
  client::NodeCalls calls_{{server_.address()}};
};

TEST_F(SlowBackupTest, AFlushMayTakeMinutesWhileItsNodeResponds) {
  FailedSources failed;
  EXPECT_TRUE(FrozenFiles::Open(calls_, server_.OneNodeMap(1), {}, {}, failed));
  EXPECT_GT(open_timeout_ms_, 120'000U);
}

TEST_F(SlowBackupTest, AnUnreachableNodeIsNotAwaited) {
  unreachable_ = true;
  const auto files = FrozenFiles::OpenStale(calls_, {}, NodeId{1}, {});
  ASSERT_FALSE(files);
  EXPECT_EQ(files.error(), Errc::kUnavailable) << "a timeout would be kOutcomeUnknown";
}

TEST_F(SlowBackupTest, FilesAreKeptOpenWhileTheyAreCopied) {
  slow_ = Method::kBackupRead;
  test::ReadingSink sink;
  CopyState state{.map = server_.OneNodeMap(1), .shards = {{}}, .wanted = {{}}};
  const ProgressSink progress = IgnoreProgress;
  SurvivorCut cut(calls_, state, {});
  EXPECT_FALSE(ShardCopier(sink, state, progress).Copy(cut));
  EXPECT_EQ(touched_id_, 7U);
}

}  // namespace
}  // namespace decree::bulk
