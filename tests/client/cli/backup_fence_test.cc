#include "client/backup/copy/backup_fence.h"

#include <gtest/gtest.h>

#include <atomic>

#include "client/backup/copy/backup_cut.h"
#include "client/src/transport/node_calls.h"
#include "tests/client/fake_server.h"

namespace decree::bulk {
namespace {

// One shard, which reports since which slot it has been fenced.
class BackupFenceTest : public ::testing::Test {
 protected:
  using Server = test::FakeServer;

  RpcResponse Answer(const RpcRequest& request) {
    if (request.method == Method::kGetMap) return Server::Ok(Encode(server_.OneNodeMap(1)));
    if (request.method == Method::kBackupOpen) {
      if (expires_while_freezing_) ++since_;
      return Server::Ok(Encode(FrozenShard{7}));
    }
    if (request.method != Method::kWrite) return Server::Ok(Encode(BackupSlot{}));
    txn::FenceState state;
    state.since = Slot{since_};
    if (intents_ > 0) state.intents = intents_--;
    if (expires_while_draining_) ++since_;
    return Server::Ok(Encode(CommandResult{.detail = Encode(state)}));
  }

  std::atomic<std::uint64_t> since_ = 5;
  std::atomic<std::uint32_t> intents_ = 3;
  std::atomic<bool> expires_while_draining_ = false;
  std::atomic<bool> expires_while_freezing_ = false;
  Server server_{[this](const auto& request, const auto& respond) { respond(Answer(request)); }};
  const std::shared_ptr<ClientBackend> backend_ =
      client::ConnectRemote({.endpoints = {server_.address()}}).value();
  BackupFence fence_{*backend_, {{}}, std::chrono::minutes(10)};
};

TEST_F(BackupFenceTest, WaitsUntilNoIntentIsLeft) {
  EXPECT_TRUE(fence_.SetAndDrain());
  EXPECT_EQ(intents_, 0U);
  EXPECT_TRUE(fence_.Lift());
}

TEST_F(BackupFenceTest, AFenceThatExpiredAndWasSetAgainHasNotHeld) {
  ASSERT_TRUE(fence_.SetAndDrain());
  since_ = 9;
  EXPECT_FALSE(fence_.Lift());
}

TEST_F(BackupFenceTest, AnExpiryIsNoticedWhileDraining) {
  expires_while_draining_ = true;
  EXPECT_FALSE(fence_.SetAndDrain());
}

TEST_F(BackupFenceTest, ACutCountsOnlyIfItsFenceHasHeld) {
  client::NodeCalls calls({server_.address()});
  const std::vector<ShardAtDepth> shards(1);
  std::vector<SourceChoice> sources(1);
  for (const bool expires : {false, true}) {
    expires_while_freezing_ = expires;
    BackupCut cut(calls, shards, sources, true);
    EXPECT_EQ(cut.Freeze(*backend_, std::chrono::minutes(10)).has_error(), expires);
  }
}

}  // namespace
}  // namespace decree::bulk
