#include "kv/state/history.h"

#include <gtest/gtest.h>

#include "kv/base/random.h"
#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kPlenty = std::uint64_t{1} << 30;

WatchRequest After(std::uint64_t version, std::string prefix = {}) {
  return {std::move(prefix), WatchFrom::kVersion, version, 0, kPlenty};
}
WatchRequest Since(WallMs time) { return {{}, WatchFrom::kTime, time, 0, kPlenty}; }

// "+k=v" for a put, "-k" for a delete.
std::string Words(const WatchResult& result) {
  std::string text = result.reset ? "reset" : "";
  for (const KeyEvent& event : result.events) {
    if (!text.empty()) text += ' ';
    const bool put = event.kind == KeyEventKind::kPut;
    text += put ? "+" + event.key + "=" + event.value : "-" + event.key;
  }
  return text;
}

class HistoryTest : public testing::Test {
 protected:
  std::string Read(const WatchRequest& request) {
    last_ = machine_.machine().Watch(request).value();
    return Words(last_);
  }
  MachineOnDisk machine_;
  WatchResult last_;
};

TEST_F(HistoryTest, CostsNothingWhileNobodyWatches) {
  machine_.Apply({PutCommand("a", "1"), PutCommand("a", "2"), DeleteCommand("a")});
  EXPECT_EQ(machine_.RowsWith("h"), 0u);
  EXPECT_EQ(machine_.RowsWith("mh"), 0u);
}

TEST_F(HistoryTest, HasEveryPutAndDeleteInTheirOrder) {
  machine_.Do(PutCommand("a", "0"));
  machine_.Do(WatchCommand());
  const std::uint64_t start = machine_.facts().last_version;
  machine_.Apply({PutCommand("a", "1"), DeleteCommand("b"), PutCommand("b", "2"),
                  When(PutCommand("b", "no"), {ConditionKind::kAbsent, 0, {}})});
  Command batch;
  batch.kind = CommandKind::kBatch;
  batch.ops = {{BatchOpKind::kPut, "c", "3", {}, 0}, {BatchOpKind::kDelete, "a", {}, {}, 0}};
  machine_.Do(batch);
  EXPECT_EQ(Read(After(start)), "+a=1 +b=2 +c=3 -a") << "what changed nothing is no event";
  EXPECT_EQ(last_.after, machine_.facts().last_version);
  EXPECT_EQ(last_.time_ms, machine_.facts().time_ms);
  EXPECT_EQ(Read(After(start, "b")), "+b=2");
  EXPECT_EQ(Read(After(last_.after)), "");
  machine_.Reopen();
  EXPECT_EQ(Read(After(start)), "+a=1 +b=2 +c=3 -a") << "after a restart, too";
}

// Also of a key whose row is still there when somebody writes it again.
TEST_F(HistoryTest, AnExpiryIsADeleteWithAVersionOfItsOwn) {
  machine_.Do(WatchCommand());
  std::vector<Command> puts;
  for (std::size_t i = 0; i <= 512; ++i) puts.push_back(PutCommand("k" + std::to_string(i), "", 5));
  machine_.Apply(puts);
  const std::uint64_t start = machine_.facts().last_version;
  machine_.time_ms() += 10;
  // One batch takes 512 of them away; the greatest key is left.
  const std::uint64_t again = machine_.Do(PutCommand("k99", "new")).version;
  Read(After(start));
  ASSERT_EQ(last_.events.size(), 514u);
  std::uint64_t before = start;
  for (const KeyEvent& event : last_.events) {
    EXPECT_GT(event.version, before);
    before = event.version;
  }
  EXPECT_EQ(last_.events[512].key, "k99");
  EXPECT_EQ(last_.events[512].kind, KeyEventKind::kDelete);
  EXPECT_EQ(last_.events[513].version, again);
}

TEST_F(HistoryTest, AnAnswerEndsAtItsSizeAndSaysWhereItGoesOn) {
  machine_.Do(WatchCommand());
  machine_.Apply({PutCommand("a", "1"), PutCommand("x", "-"), PutCommand("b", "2")});
  machine_.PassTime(7);
  machine_.Do(PutCommand("c", std::string(100, 'c')));
  WatchRequest request = After(0);
  request.max_bytes = 2 * EventBytes(1, 1);
  EXPECT_EQ(Read(request), "+a=1 +x=-");
  request.position = last_.after;
  EXPECT_EQ(Read(request), "+b=2");
  EXPECT_EQ(last_.time_ms, machine_.facts().time_ms) << "that of the event that did not fit";
  request.position = last_.after;
  EXPECT_EQ(Read(request), "");
  EXPECT_EQ(last_.next_bytes, EventBytes(1, 100));
  EXPECT_EQ(last_.after, request.position);
  request.max_bytes = last_.next_bytes;
  EXPECT_EQ(Read(request), "+c=" + std::string(100, 'c'));
}

// What others write is passed over in steps.
TEST_F(HistoryTest, LooksThroughSoMuchAtOnce) {
  machine_.Do(WatchCommand());
  for (int i = 0; i < 5; ++i) machine_.Do(PutCommand("x", std::string(300'000, 'x')));
  machine_.Do(PutCommand("a", "1"));
  EXPECT_EQ(Read(After(0, "a")), "");
  EXPECT_GT(last_.after, 0u);
  EXPECT_LT(last_.after, machine_.facts().last_version);
  EXPECT_EQ(Read(After(last_.after, "a")), "+a=1");
}

TEST_F(HistoryTest, ATimeIsAPlaceInIt) {
  machine_.Do(WatchCommand());
  const WallMs begin = machine_.time_ms();
  Random random(5);
  std::vector<std::pair<WallMs, std::string>> written;
  for (int i = 0; i < 60; ++i) {
    machine_.time_ms() += random.Below(4);
    const std::string key = "k" + std::to_string(i);
    machine_.Do(PutCommand(key, ""));
    if (random.Chance(0.3)) machine_.Do(DeleteCommand("k"));  // versions have gaps then
    written.emplace_back(machine_.time_ms(), "+" + key + "=");
  }
  for (WallMs time = begin; time < machine_.time_ms() + 3; ++time) {
    std::string expected;
    for (const auto& [when, words] : written) {
      if (when >= time) expected += (expected.empty() ? "" : " ") + words;
    }
    EXPECT_EQ(Read(Since(time)), expected) << time - begin;
  }
  EXPECT_EQ(Read(Since(begin - HistoryLimits{}.renew_ms - 1)), "reset") << "nobody watched then";
}

TEST_F(HistoryTest, IsTrimmedByAgeAndSaysSo) {
  machine_.Reopen({.keep_ms = 1000, .renew_ms = 500});
  machine_.Do(WatchCommand());
  machine_.Do(PutCommand("old", "1"));
  const WallMs old = machine_.time_ms();
  machine_.PassTime(900);
  machine_.Apply({PutCommand("young", "2"), WatchCommand()});
  machine_.PassTime(200);
  EXPECT_EQ(machine_.RowsWith("h"), 1u);
  EXPECT_EQ(Read(Since(old)), "reset");
  EXPECT_EQ(Read(Since(old + 1)), "+young=2") << "what follows is still whole";
  EXPECT_EQ(Read(After(0)), "reset");
  EXPECT_EQ(Read(After(1)), "+young=2");
}

TEST_F(HistoryTest, StaysWithinItsBytesWhateverIsWritten) {
  machine_.Reopen({.bytes = 10'000, .trims_per_slot = 4});
  machine_.Do(WatchCommand());
  const std::string value(200, 'v');
  for (int i = 0; i < 50; ++i) {
    std::vector<Command> commands(20, PutCommand("k", value));
    machine_.Apply(commands);
    EXPECT_LE(machine_.machine().history().bytes, 10'000u);
  }
  EXPECT_EQ(Read(After(machine_.machine().history().whole_after - 1)), "reset");
  Read(After(machine_.machine().history().whole_after));
  EXPECT_EQ(last_.events.size(), machine_.RowsWith("h"));
  EXPECT_GE(last_.events.size(), 30u);
}

TEST_F(HistoryTest, GoesWhenNobodyWatchesAnyMoreAndBeginsAnew) {
  machine_.Reopen({.keep_ms = 1000, .renew_ms = 500, .trims_per_slot = 2});
  machine_.Do(WatchCommand());
  for (int i = 0; i < 5; ++i) machine_.Do(PutCommand("k", std::to_string(i)));
  EXPECT_EQ(machine_.machine().NextExpiry(), machine_.time_ms() + 1500);
  machine_.time_ms() += 1501;
  machine_.Do(PutCommand("k", "unseen"));
  for (int i = 0; i < 10 && machine_.machine().NextExpiry() != 0; ++i) {
    EXPECT_LE(machine_.machine().NextExpiry(), machine_.time_ms()) << "due until all are gone";
    machine_.Apply({});
  }
  EXPECT_EQ(machine_.RowsWith("h"), 0u);
  const std::uint64_t last = machine_.facts().last_version;
  machine_.Do(WatchCommand());
  machine_.Do(PutCommand("k", "seen"));
  EXPECT_EQ(Read(After(last - 1)), "reset");
  EXPECT_EQ(Read(After(last)), "+k=seen");
}

// Rows of the former history may still be there.
TEST_F(HistoryTest, NothingOfAnEarlierHistoryIsTakenForTheNewOne) {
  machine_.Reopen({.keep_ms = 1000, .renew_ms = 500, .trims_per_slot = 1});
  machine_.Do(WatchCommand());
  for (int i = 0; i < 9; ++i) machine_.Do(PutCommand("k", "old"));
  machine_.time_ms() += 2000;
  machine_.Apply({PutCommand("k", "unseen"), WatchCommand(), PutCommand("k", "new")});
  EXPECT_GT(machine_.RowsWith("h"), 1u);
  EXPECT_EQ(Read(Since(machine_.time_ms())), "+k=new");
  // Another shard of the same watch may have begun a little earlier, but not before the end of the
  // former history.
  EXPECT_EQ(Read(Since(machine_.time_ms() - 499)), "+k=new");
  EXPECT_EQ(Read(Since(machine_.time_ms() - 500)), "reset");
  for (int i = 0; i < 9; ++i) machine_.Apply({});
  EXPECT_EQ(machine_.RowsWith("h"), 1u);
}

// However many slots were applied together, and whoever was started anew in between.
TEST_F(HistoryTest, EqualLogsGiveEqualRows) {
  const HistoryLimits limits{.keep_ms = 300, .bytes = 2'000, .renew_ms = 50, .trims_per_slot = 2};
  Random random(9);
  std::vector<consensus::ChosenDecree> log;
  WallMs time = 5'000;
  for (std::uint64_t slot = 1; slot <= 400; ++slot) {
    time += random.Below(random.Chance(0.02) ? 600 : 20);
    std::vector<Command> commands;
    for (std::uint64_t i = random.Below(4); i > 0; --i) {
      const std::string key = "k" + std::to_string(random.Below(5));
      const std::uint64_t ttl = random.Chance(0.3) ? 30 : 0;
      commands.push_back(random.Chance(0.2) ? DeleteCommand(key) : PutCommand(key, key, ttl));
    }
    if (random.Chance(0.1)) commands.push_back(WatchCommand());
    log.push_back(BatchDecree(Slot{slot}, time, std::move(commands)));
  }
  MachineOnDisk one;
  one.Reopen(limits);
  for (const auto& decree : log) ASSERT_TRUE(one.machine().Apply({decree}));
  MachineOnDisk other;
  other.Reopen(limits);
  for (std::size_t at = 0; at < log.size();) {
    const std::size_t end = std::min(log.size(), at + 1 + random.Below(30));
    ASSERT_TRUE(other.machine().Apply({log.begin() + static_cast<std::ptrdiff_t>(at),
                                       log.begin() + static_cast<std::ptrdiff_t>(end)}));
    if (random.Chance(0.3)) other.Reopen(limits);
    at = end;
  }
  EXPECT_GT(one.RowsWith("h"), 0u);
  EXPECT_EQ(one.Digest(), other.Digest());
}

TEST_F(HistoryTest, ADamagedRowIsAnError) {
  machine_.Do(WatchCommand());
  machine_.Do(PutCommand("k", "v"));
  ASSERT_TRUE(machine_.engine().Write({{HistoryKey(1), "\x01"}}));
  EXPECT_EQ(machine_.machine().Watch(After(0)).error(), Errc::kCorruption);
  ASSERT_TRUE(machine_.engine().Write({{"mhistory", "?"}}));
  EXPECT_EQ(KvMachine::Open(machine_.engine(), GenesisConfig()).error(), Errc::kCorruption);
}

}  // namespace
}  // namespace decree::store
