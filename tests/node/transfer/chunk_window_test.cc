#include "server/node/transfer/chunk_window.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

using State = ChunkWindow::State;

TEST(ChunkWindowTest, CutsFilesIntoPiecesInTheirOrder) {
  ChunkWindow window;
  window.Begin({{250}, {0}, {100}});
  std::vector<std::tuple<std::size_t, std::uint64_t, std::uint32_t>> pieces;
  while (!window.finished()) {
    ChunkWindow::Chunk* chunk = window.Extend(100);
    ASSERT_NE(chunk, nullptr);
    EXPECT_EQ(chunk->state, chunk->size == 0 ? State::kHere : State::kWanted);
    chunk->state = State::kHere;
    for (const auto& one : window.TakeReady()) pieces.emplace_back(one.file, one.offset, one.size);
  }
  const decltype(pieces) expected{{0, 0, 100}, {0, 100, 100}, {0, 200, 50}, {1, 0, 0}, {2, 0, 100}};
  EXPECT_EQ(pieces, expected);
  EXPECT_EQ(window.Extend(100), nullptr);
}

TEST(ChunkWindowTest, TwoFilesAreWrittenAtOnceEachInItsOrder) {
  ChunkWindow window;
  window.Begin({{300}, {300}, {100}}, 2);
  for (const std::size_t file : {0, 1, 0, 1}) EXPECT_EQ(window.Extend(100)->file, file);
  for (const std::uint64_t number : {2, 3, 4}) window.Find(number)->state = State::kHere;
  const auto second = window.TakeReady();
  ASSERT_EQ(second.size(), 2u) << "the first file lacks its first piece";
  EXPECT_EQ(second[0].file, 1u);
  EXPECT_EQ(second[1].offset, 100u);
  for (int i = 0; i < 2; ++i) window.Extend(100)->state = State::kHere;
  EXPECT_TRUE(window.TakeReady({1}).empty()) << "the second file is being written";
  window.Find(1)->state = State::kHere;
  EXPECT_EQ(window.TakeReady({1}).size(), 3u);
  EXPECT_EQ(window.TakeReady({0}).size(), 1u);
  EXPECT_EQ(window.Extend(100)->file, 2u);
}

TEST(ChunkWindowTest, ASnapshotWithoutFilesIsFinished) {
  ChunkWindow window;
  window.Begin({});
  EXPECT_TRUE(window.finished());
}

TEST(ChunkWindowTest, AsksForNothingThatIsHereAlready) {
  ChunkWindow window;
  window.Begin({{100, 100}, {250, 120}, {0, 0}, {70, 70}});
  std::vector<std::tuple<std::size_t, std::uint64_t, std::uint32_t>> pieces;
  while (!window.finished()) {
    ChunkWindow::Chunk* chunk = window.Extend(100);
    ASSERT_NE(chunk, nullptr);
    chunk->state = State::kHere;
    for (const auto& one : window.TakeReady()) pieces.emplace_back(one.file, one.offset, one.size);
  }
  const decltype(pieces) expected{{1, 120, 100}, {1, 220, 30}, {2, 0, 0}};
  EXPECT_EQ(pieces, expected);
}

TEST(ChunkWindowTest, AWholeSnapshotThatIsHereIsFinished) {
  ChunkWindow window;
  window.Begin({{100, 100}, {70, 70}});
  EXPECT_TRUE(window.finished());
}

TEST(ChunkWindowTest, IsFullUntilTheFirstIsTakenOut) {
  ChunkWindow window;
  window.Begin({{10'000}});
  for (std::size_t i = 0; i < ChunkWindow::kChunks; ++i) ASSERT_NE(window.Extend(100), nullptr);
  EXPECT_EQ(window.Extend(100), nullptr);
  window.Find(2)->state = State::kHere;
  EXPECT_TRUE(window.TakeReady().empty()) << "the first is not here";
  window.Find(1)->state = State::kHere;
  EXPECT_EQ(window.TakeReady().size(), 2u);
  EXPECT_EQ(window.Find(1), nullptr);
  EXPECT_NE(window.Extend(100), nullptr);
  EXPECT_TRUE(window.Any(State::kWanted));
  EXPECT_FALSE(window.Any(State::kAsked));
}

TEST(ChunkWindowTest, WhatIsPutBackComesFirstAgain) {
  ChunkWindow window;
  window.Begin({{300}});
  for (int i = 0; i < 3; ++i) window.Extend(100)->state = State::kHere;
  auto ready = window.TakeReady();
  ready.erase(ready.begin());
  ready.front().state = State::kWanted;
  window.PutBack(std::move(ready));
  EXPECT_FALSE(window.finished());
  EXPECT_TRUE(window.TakeReady().empty()) << "the second is wanted again";
  EXPECT_EQ(window.chunks().front().offset, 100u);
  window.Find(2)->state = State::kHere;
  EXPECT_EQ(window.TakeReady().size(), 2u);
  EXPECT_TRUE(window.finished());
}

TEST(ChunkWindowTest, IsFullThoughChunksWerePutBackIntoIt) {
  ChunkWindow window;
  window.Begin({{10'000}});
  for (std::size_t i = 0; i < ChunkWindow::kChunks; ++i) window.Extend(100)->state = State::kHere;
  auto batch = window.TakeReady();
  while (window.Extend(100) != nullptr) {
  }
  window.PutBack(std::move(batch));
  EXPECT_EQ(window.chunks().size(), 2 * ChunkWindow::kChunks);
  EXPECT_EQ(window.Extend(100), nullptr);
}

TEST(ChunkWindowTest, AsksForMoreAtATimeWhileAnswersAreQuick) {
  ChunkWindow window;
  window.Begin({{10'000}});
  const auto room = [&window] {
    std::size_t chunks = 0;
    for (auto& chunk : window.chunks()) chunk.state = State::kWanted;
    for (; window.HasRoom(); ++chunks) window.Extend(100)->state = State::kAsked;
    for (auto& chunk : window.chunks()) chunk.state = State::kHere;
    window.TakeReady();
    return chunks;
  };
  ChunkWindow::Chunk chunk;
  chunk.asked = Instant{1'000};
  const auto answer = [&](Duration after) { window.OnAnswer(chunk, chunk.asked + after); };
  EXPECT_EQ(room(), 1u);
  answer(100ms);
  EXPECT_EQ(room(), 2u);
  for (std::size_t i = 0; i <= ChunkWindow::kChunks; ++i) answer(100ms);
  EXPECT_EQ(room(), ChunkWindow::kChunks);
  answer(700ms);
  EXPECT_EQ(room(), ChunkWindow::kChunks) << "neither quick nor slow";
  answer(1200ms);
  EXPECT_EQ(room(), ChunkWindow::kChunks - 1);
  window.OnSilence();
  EXPECT_EQ(room(), 1u);
  answer(2s);
  EXPECT_EQ(room(), 1u);
}

TEST(ChunkWindowTest, ChunksAreLargeOnlyWhileTheLinkIsFast) {
  ChunkWindow window;
  const auto answers = [&](Duration after) {
    for (std::size_t i = 0; i < ChunkWindow::kChunks; ++i) window.OnAnswer({}, Instant{} + after);
    return window.ChunkBytes() >> 10;
  };
  EXPECT_EQ(answers(700ms), 256U);
  EXPECT_EQ(answers(10ms), 512U);
  EXPECT_EQ(answers(2s), 256U);
  EXPECT_EQ(answers(10ms), 512U);
  window.OnSilence();
  EXPECT_EQ(window.ChunkBytes() >> 10, 256U);
}

}  // namespace
}  // namespace decree::node
