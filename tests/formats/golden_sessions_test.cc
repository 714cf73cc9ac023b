// The formats of implicit sessions, which level 5 adds.
#include <gtest/gtest.h>

#include "kv/api/implicit_session.h"
#include "tests/formats/golden_file.h"
#include "tests/store/machine_fixture.h"

namespace decree::formats {
namespace {

TEST(GoldenSessionsTest, AnImplicitSessionLeavesItsIssueTime) {
  GoldenFile file("sessions.txt", kFifthRelease);
  const auto expect = [&file](const std::string& name, const std::string& now) {
    EXPECT_EQ(file.Bytes(name, now), now) << name << kAdvice;
  };
  const Command put{.session = {7, 3, 2, ImplicitlyOpened(900)}, .key = "k", .value = "v"};
  expect("payload", EncodePayload({.level_5 = true}, {4, {put}}));
  expect("first_payload", EncodePayload({.root_depth = {6}, .level_5 = true}, {4, {}}));
  store::MachineOnDisk replica;
  replica.DoAtLevel5(put);
  expect("header", replica.engine().Get(store::SessionKey(7)).value().value_or(""));
  replica.PassTime(4'200'000);
  for (const char* row : {"msessions", "mhash"}) {
    expect(row, replica.engine().Get(row).value().value_or(""));
  }
}

TEST(GoldenSessionsTest, AnEvictedSessionIsSpilledAtLevel6) {
  const Command put{.session = {7, 3, 2, ImplicitlyOpened(900)}, .key = "k", .value = "v"};
  store::MachineOnDisk replica;
  replica.Reopen({}, {.sessions = 1});
  replica.ApplyAtLevel6({put, store::OpenCommand(8)});
  GoldenFile::Lines lines{
      {"payload", EncodePayload({.level_5 = true, .level_6 = true}, {4, {put}})}};
  for (const std::string& row : {store::SpilledSessions::RowKey(put.session),
                                 std::string("mspilled"), std::string("mhash")}) {
    lines.emplace_back(row, replica.engine().Get(row).value().value());
  }
  EXPECT_EQ(GoldenFile("sessions.txt", kSixthRelease).All(lines), lines) << kUpgradeAdvice;
}

}  // namespace
}  // namespace decree::formats
