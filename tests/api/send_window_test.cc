#include "kv/routing/send_window.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

using Outcome = SendWindow::Outcome;

// Keeps the window full for so many rounds, in each of which all answers come at once.
void KeepFull(SendWindow& window, Instant& now, int rounds, Duration takes,
              Outcome outcome = Outcome::kDone) {
  for (int i = 0; i < rounds; ++i) {
    std::size_t sent = 0;
    for (; !window.full(); ++sent) window.Sent();
    const Instant then = now;
    now = now + takes;
    for (std::size_t k = 0; k < sent; ++k) window.Ended(now, then, then + 500ms, outcome);
  }
}

TEST(SendWindow, GrowsByOneWithEachWindowOfAnswers) {
  SendWindow window;
  Instant now{1'000'000'000};
  // The first answer of a round finds it full, the others do not.
  KeepFull(window, now, static_cast<int>(3 * SendWindow::kFirst), 200ms);
  EXPECT_GT(window.size(), SendWindow::kFirst);
  EXPECT_LE(window.size(), SendWindow::kFirst + 3);
}

TEST(SendWindow, StaysAsItIsWhenNobodyWaitsForRoom) {
  SendWindow window;
  const Instant now{1'000'000'000};
  for (std::size_t i = 0; i < 10 * SendWindow::kFirst; ++i) {
    window.Sent();
    window.Ended(now + 1ms, now, now + 1s, Outcome::kDone);
  }
  EXPECT_EQ(window.size(), SendWindow::kFirst);
}

TEST(SendWindow, ShrinksOnceARoundWhenRequestsAreTurnedAway) {
  for (const Outcome outcome : {Outcome::kTurnedAway, Outcome::kSilence}) {
    SendWindow window;
    Instant now{1'000'000'000};
    KeepFull(window, now, 100, 10ms);
    const std::size_t before = window.size();
    KeepFull(window, now, 1, 10ms, outcome);
    EXPECT_EQ(window.size(), before - before / 8);
    KeepFull(window, now, 100, 10ms, outcome);
    EXPECT_EQ(window.size(), SendWindow::kLeast);
  }
}

TEST(SendWindow, QuickRefusalsOfAMomentShrinkItOnce) {
  SendWindow window;
  Instant now{1'000'000'000};
  KeepFull(window, now, 100, 10ms);
  const std::size_t before = window.size();
  KeepFull(window, now, 20, 200us, Outcome::kTurnedAway);
  EXPECT_EQ(window.size(), before - before / 8);
}

TEST(SendWindow, ShrinksWhileRequestsQueueForMuchOfTheirTime) {
  SendWindow window;
  Instant now{1'000'000'000};
  KeepFull(window, now, 10, 200ms);
  KeepFull(window, now, 10, 300ms);
  EXPECT_EQ(window.size(), SendWindow::kFirst) << "the node is far away";
  KeepFull(window, now, 10, 350ms);
  EXPECT_LT(window.size(), SendWindow::kFirst);
}

TEST(SendWindow, WhoDoesNotLeadSaysNothingOfIt) {
  SendWindow window;
  Instant now{1'000'000'000};
  KeepFull(window, now, 10, 10us, Outcome::kRefused);
  EXPECT_EQ(window.size(), SendWindow::kFirst);
}

TEST(SendWindow, FewLargeRequestsFillIt) {
  SendWindow window;
  const std::size_t places = SendWindow::PlacesOf(1 << 20);
  std::size_t sent = 0;
  for (; !window.full(); ++sent) window.Sent(places);
  EXPECT_EQ(sent, 16u);
  window.Ended({}, {}, Instant{} + 1s, Outcome::kRefused, places);
  for (sent = 0; !window.full(); ++sent) window.Sent(SendWindow::PlacesOf(256));
  EXPECT_EQ(sent, places);
}

TEST(SendWindow, WhoIsSentAtHisLastMomentDoesNotShrinkIt) {
  SendWindow window;
  Instant now{1'000'000'000};
  KeepFull(window, now, 1, 10ms);
  window.Sent();
  window.Ended(now + 5ms, now, now + 5ms, Outcome::kSilence);
  EXPECT_EQ(window.size(), SendWindow::kFirst);
}

TEST(SendWindow, GrowsQuicklyWhileAnswersAre) {
  SendWindow window;
  Instant now{1'000'000'000};
  KeepFull(window, now, static_cast<int>(SendWindow::kFirst), 10ms);
  EXPECT_EQ(window.size(), SendWindow::kFirst / 8 * 9);
}

}  // namespace
}  // namespace decree
