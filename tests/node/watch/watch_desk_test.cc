#include "server/node/watch/watch_desk.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::node {
namespace {

using store::PutCommand;

class WatchDeskTest : public testing::Test {
 protected:
  WatchDeskTest() { machine_.Do(store::WatchCommand()); }

  void Ask(const std::string& prefix, std::uint64_t wait_ms) {
    const WatchRequest request{prefix, WatchFrom::kVersion, machine_.facts().last_version, wait_ms,
                               std::uint64_t{1} << 20};
    desk_.Add(
        WatchRequest(request),
        [this, prefix](const RpcResponse& response) {
          if (response.code != Errc::kOk) {
            said_ += prefix + ":" + std::string(ErrcName(response.code)) + " ";
            return;
          }
          const auto result = Decode<WatchResult>(response.body).value();
          said_ +=
              prefix + ":" + (result.reset ? "reset" : std::to_string(result.events.size())) + " ";
        },
        now_);
  }
  // What was answered since the last time.
  std::string Serve(bool watched = true) {
    desk_.Serve(machine_.machine(), watched, RpcResponse{}, now_);
    return std::exchange(said_, {});
  }

  store::MachineOnDisk machine_;
  WatchDesk desk_;
  Instant now_{1'000'000'000};
  std::string said_;
};

TEST_F(WatchDeskTest, AnswersThoseWhomItConcerns) {
  Ask("a", 1000);
  Ask("b", 2000);
  Ask("", 3000);
  EXPECT_EQ(Serve(), "");
  EXPECT_EQ(desk_.NextEnd(), now_ + 1s);
  machine_.Apply({PutCommand("b1", ""), PutCommand("b2", "")});
  EXPECT_EQ(Serve(), "b:2 :2 ");
  EXPECT_EQ(Serve(), "");
  now_ = now_ + 1s;
  EXPECT_EQ(Serve(), "a:0 ");
  EXPECT_TRUE(desk_.empty());
  EXPECT_EQ(desk_.NextEnd(), kNever);
}

// As after a pause of all machines: what was written first is in no history.
TEST_F(WatchDeskTest, WhoWaitedOverAGapIsTold) {
  Ask("a", 60'000);
  EXPECT_EQ(Serve(), "");
  machine_.time_ms() += 3'600'000;
  machine_.Apply({PutCommand("a", "unseen"), store::WatchCommand()});
  EXPECT_EQ(Serve(), "a:reset ");
}

TEST_F(WatchDeskTest, NobodyIsAnsweredWithoutAHistory) {
  Ask("a", 0);
  EXPECT_EQ(Serve(false), "");
  EXPECT_EQ(desk_.NextEnd(), now_ + 2s);
  now_ = now_ + 2s;
  EXPECT_EQ(Serve(false), "a:unavailable ");
  Ask("b", 0);
  EXPECT_EQ(Serve(false), "");
  EXPECT_EQ(Serve(), "b:0 ");
}

TEST_F(WatchDeskTest, RefusesEverybodyAtOnce) {
  Ask("a", 1000);
  Serve();
  Ask("b", 0);
  RpcResponse answer;
  answer.code = Errc::kNotLeader;
  desk_.Refuse(answer);
  EXPECT_EQ(said_, "b:not_leader a:not_leader ");
  EXPECT_TRUE(desk_.empty());
}

}  // namespace
}  // namespace decree::node
