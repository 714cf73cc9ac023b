#include "kv/state/prefix_history.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class PrefixHistoryTest : public testing::Test {
 protected:
  static constexpr HistoryLimits kLimits{.keep_ms = 60'000, .bytes = 8'000, .renew_ms = 1'000};

  PrefixHistoryTest() { machine_.Reopen(kLimits); }

  void Watch(const std::vector<std::string>& prefixes) {
    Command command = WatchCommand();
    command.value = Encode(prefixes);
    machine_.Do(command);
  }
  // Three times what the history holds.
  void Flood(const std::string& key) {
    for (int i = 0; i < 24; ++i) {
      ++machine_.time_ms();
      machine_.Do(PutCommand(key, std::string(1'000, 'x')));
    }
  }
  // The values of all events, read in pages of one small event.
  std::string Read(const std::string& prefix, WatchFrom from, std::uint64_t position) {
    std::string values;
    for (WatchRequest request{prefix, from, position, 0, 50};;) {
      const WatchResult page = machine_.machine().Watch(request).value();
      if (page.reset) return values + "reset";
      for (const KeyEvent& event : page.events) values += event.value;
      if (page.after == machine_.facts().last_version) return values;
      request = {prefix, WatchFrom::kVersion, page.after, 0, 50};
    }
  }
  bool NeedsWatch(const std::string& prefix) {
    return machine_.machine().watched_prefixes().NeedsWatch(prefix, machine_.time_ms());
  }

  MachineOnDisk machine_;
  const WallMs start_ms_ = machine_.time_ms();
};

TEST_F(PrefixHistoryTest, WritesToOtherKeysResetNoWatcherOfAPrefix) {
  Watch({"config/", "busy"});
  machine_.Do(PutCommand("config/a", "1"));
  Flood("busy");
  const WallMs second_ms = ++machine_.time_ms();
  machine_.Do(PutCommand("config/b", "2"));
  Flood("other");
  machine_.Do(PutCommand("config/a", "3"));
  machine_.Reopen(kLimits);
  EXPECT_EQ(Read("config/", WatchFrom::kTime, start_ms_), "123");
  EXPECT_EQ(Read("config/", WatchFrom::kTime, second_ms), "23");
  EXPECT_EQ(Read("config/a", WatchFrom::kVersion, 0), "13");
  for (const char* prefix : {"busy", "conf", "", "other"}) {
    EXPECT_EQ(Read(prefix, WatchFrom::kTime, start_ms_), "reset") << prefix;
  }
}

TEST_F(PrefixHistoryTest, ABurstUsesUpOnlyTheAllowanceOfItsPeriod) {
  Watch({"config/"});
  Flood("config/a");
  Flood("other");
  const WallMs later_ms = machine_.time_ms() += kLimits.keep_ms / 4;
  machine_.Do(PutCommand("config/a", "1"));
  Flood("other");
  EXPECT_EQ(Read("config/", WatchFrom::kTime, start_ms_), "reset");
  EXPECT_EQ(Read("config/", WatchFrom::kTime, later_ms), "1");
}

TEST_F(PrefixHistoryTest, WhatWasDroppedBeforeAPrefixWasNamedIsMissing) {
  Watch({});
  machine_.Do(PutCommand("config/a", "1"));
  Flood("other");
  const WallMs second_ms = ++machine_.time_ms();
  machine_.Do(PutCommand("config/a", "2"));
  Watch({"config/"});
  Flood("other");
  EXPECT_EQ(Read("config/", WatchFrom::kTime, start_ms_), "reset");
  EXPECT_EQ(Read("config/", WatchFrom::kTime, second_ms), "2");
}

TEST_F(PrefixHistoryTest, KeptEventsExpire) {
  Watch({"config/"});
  machine_.Do(PutCommand("config/a", "1"));
  Flood("other");
  EXPECT_EQ(machine_.RowsWith("w"), 1U);
  for (int i = 0; i < 2; ++i) {
    machine_.time_ms() += kLimits.keep_ms * 3 / 4;
    Watch({"config/"});
  }
  EXPECT_EQ(machine_.RowsWith("w"), 0U);
  EXPECT_EQ(Read("config/", WatchFrom::kTime, start_ms_), "reset");
  EXPECT_EQ(Read("config/", WatchFrom::kTime, start_ms_ + 1), "");
}

TEST_F(PrefixHistoryTest, AGapInTheHistoryEndsEveryPrefix) {
  Watch({"config/"});
  machine_.time_ms() += kLimits.keep_ms + kLimits.renew_ms + 1;
  machine_.Do(PutCommand("config/a", "not recorded"));
  Watch({"config/"});
  EXPECT_EQ(Read("config/", WatchFrom::kVersion, 0), "reset");
}

TEST_F(PrefixHistoryTest, ANewPrefixReplacesOnlyOneThatNobodyRenews) {
  std::vector<std::string> prefixes(kMaxWatchedPrefixes);
  for (std::size_t i = 0; i < prefixes.size(); ++i) prefixes[i] = "user/" + std::to_string(i) + "/";
  Watch(prefixes);
  EXPECT_FALSE(NeedsWatch("user/0/"));
  EXPECT_FALSE(NeedsWatch("early")) << "there is no room";
  Watch({"early"});
  machine_.time_ms() += 4 * kLimits.renew_ms;
  EXPECT_TRUE(NeedsWatch("user/0/"));
  EXPECT_TRUE(NeedsWatch("late"));
  Watch({"user/0/", "late"});
  Flood("other");
  EXPECT_EQ(Read("early", WatchFrom::kVersion, 0), "reset");
  EXPECT_EQ(Read("user/1/", WatchFrom::kVersion, 0), "reset");
  EXPECT_EQ(Read("user/0/", WatchFrom::kVersion, 0) + Read("late", WatchFrom::kVersion, 0), "");
}

}  // namespace
}  // namespace decree::store
