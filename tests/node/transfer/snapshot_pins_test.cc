#include "server/node/transfer/snapshot_pins.h"

#include <gtest/gtest.h>

#include <map>

namespace decree::node {
namespace {

class NoFiles : public store::SnapshotSource {
 public:
  const std::vector<store::SnapshotFile>& files() const override { return files_; }
  Result<std::string> Read(const std::string&, std::uint64_t, std::size_t) const override {
    return Errc::kNotFound;
  }

 private:
  std::vector<store::SnapshotFile> files_;
};

class SnapshotPinsTest : public testing::Test {
 protected:
  std::optional<Slot> Lowest() {
    for (const auto& [member, slot] : durable_) pins_.Advance(member, slot);
    return pins_.Lowest(now_, [this](const auto& pin) { return pin.installed && !lagging_; });
  }

  SnapshotPins pins_;
  Instant now_{0};
  std::map<ReplicaId, Slot> durable_;
  bool lagging_ = false;  // after the installation
  const ReplicaId a_{4};
  const ReplicaId b_{5};
};

TEST_F(SnapshotPinsTest, ThePinHoldsFromBeforeTheFreezingUntilTheMemberReports) {
  EXPECT_EQ(Lowest(), std::nullopt);
  const auto pin = pins_.Begin(a_, Slot{100});
  now_ = now_ + 100s;
  EXPECT_EQ(Lowest(), Slot{100}) << "freezing takes its time";
  auto files = std::make_shared<NoFiles>();
  pins_.Frozen(pin, files);
  now_ = now_ + 100s;
  EXPECT_EQ(Lowest(), Slot{100}) << "and so does reading";
  files.reset();
  EXPECT_EQ(Lowest(), Slot{100}) << "it installs what it has read";
  durable_[a_] = Slot{99};
  EXPECT_EQ(Lowest(), Slot{100});
  durable_[a_] = Slot{100};
  EXPECT_EQ(Lowest(), std::nullopt);
}

TEST_F(SnapshotPinsTest, ThePinFollowsAReaderForAsLongAsItMakesProgress) {
  lagging_ = true;
  pins_.Frozen(pins_.Begin(a_, Slot{100}), std::make_shared<NoFiles>());
  for (std::uint64_t slot = 100; slot < 105; ++slot) {
    durable_[a_] = Slot{slot};
    EXPECT_EQ(Lowest(), Slot{slot});
    now_ = now_ + SnapshotPins::kPatience;
  }
  EXPECT_EQ(Lowest(), std::nullopt);
}

TEST_F(SnapshotPinsTest, AMemberThatNeverComesBackIsGivenUp) {
  const auto pin = pins_.Begin(a_, Slot{100});
  pins_.Frozen(pin, std::make_shared<NoFiles>());
  now_ = now_ + 100s;
  EXPECT_EQ(Lowest(), Slot{100}) << "found closed only now";
  now_ = now_ + SnapshotPins::kPatience - 1ms;
  EXPECT_EQ(Lowest(), Slot{100});
  now_ = now_ + 1ms;
  EXPECT_EQ(Lowest(), std::nullopt);
}

// The member gave up waiting and asked again: what becomes of its first question is over.
TEST_F(SnapshotPinsTest, AFreezingThatWasGivenUpSaysNothingOfTheNext) {
  const auto first = pins_.Begin(a_, Slot{100});
  const auto files = std::make_shared<NoFiles>();
  pins_.Frozen(pins_.Begin(a_, Slot{90}), files);
  pins_.Frozen(first, std::make_shared<NoFiles>());
  EXPECT_EQ(Lowest(), Slot{90});
  now_ = now_ + 100s;
  EXPECT_EQ(Lowest(), Slot{90}) << "its files are open";
  pins_.End(first);
  EXPECT_EQ(Lowest(), Slot{90});
}

TEST_F(SnapshotPinsTest, ARequestThatArrivesAfterItsRepeatLeavesThePinOfTheRepeat) {
  const auto files = std::make_shared<NoFiles>();
  pins_.Frozen(pins_.Begin(a_, Slot{100}), files);
  pins_.Frozen(pins_.Begin(a_, Slot{150}), std::make_shared<NoFiles>());
  EXPECT_EQ(Lowest(), Slot{100});
  now_ = now_ + 100s;
  EXPECT_EQ(Lowest(), Slot{100});
}

TEST_F(SnapshotPinsTest, ManyMembersPinTheLowestOfTheirSlots) {
  pins_.Begin(a_, Slot{100});
  const auto second = pins_.Begin(b_, Slot{200});
  EXPECT_EQ(Lowest(), Slot{100});
  pins_.Begin(a_, Slot{300});  // it begins again
  durable_[a_] = Slot{100};
  EXPECT_EQ(Lowest(), Slot{200});
  pins_.End(second);
  EXPECT_EQ(Lowest(), Slot{300});
}

}  // namespace
}  // namespace decree::node
