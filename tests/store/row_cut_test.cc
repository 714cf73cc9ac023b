#include "kv/engine/row_cut.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "kv/engine/pending_rows.h"
#include "kv/engine/undo_reader.h"
#include "tests/store/test_disk.h"
#include "tests/support/mem_disk.h"

namespace decree::store {
namespace {

// The cut's file kUndoFile; empty if it has none.
Result<std::string> UndoFileOf(RowCut& cut, Engine& rows) {
  const auto files = Await<Result<std::shared_ptr<SnapshotSource>>>(
      [&](auto done) { cut.TakeCheckpoint(rows, std::move(done)); });
  if (!files) return files.error();
  const auto undo = std::ranges::find((*files)->files(), kUndoFile, &SnapshotFile::name);
  return undo == (*files)->files().end() ? "" : (*files)->Read(undo->name, 0, undo->bytes);
}

class RowCutTest : public testing::Test {
 protected:
  RowCutTest() { EXPECT_TRUE(rows_->Write({{"d1", "a"}, {"d2", "b"}, {"d3", "c"}, {"m", "1"}})); }

  MemDisk disk_{MemDiskOptions{}};
  std::unique_ptr<PendingRows> rows_ =
      std::make_unique<PendingRows>(disk_.OpenRows(Key(0, 1)).value(), 1000);
};

TEST_F(RowCutTest, ALaterCheckpointShowsTheRowsOfTheCut) {
  const auto cut = rows_->TakeCut({"d", {"m"}});
  ASSERT_TRUE(rows_->Write({{"d0", "new"}, {"d1", "x"}, {"d2", std::nullopt}, {"m", "2"}}));
  const std::unique_ptr<RowView> unrelated = rows_->View();  // hands the buffer on
  ASSERT_TRUE(rows_->Write({{"d1", "y"}, {"s", "other"}}));
  std::unique_ptr<RowView> later = rows_->View();
  ASSERT_TRUE(rows_->Write({{"d3", "after the checkpoint"}}));
  std::string undo = UndoFileOf(*cut, *rows_).value();
  EXPECT_EQ(Dump(*Undo(std::move(later), undo).value()), "d1=a d2=b d3=c m=1 s=other");
  undo.pop_back();
  EXPECT_EQ(Undo(rows_->View(), undo).error(), Errc::kCorruption);
}

TEST_F(RowCutTest, ThereIsNoFileUnlessOneOfItsRowsWasWritten) {
  const auto cut = rows_->TakeCut({"d", {"m"}});
  ASSERT_TRUE(rows_->Write({{"s", "other"}}));
  EXPECT_EQ(UndoFileOf(*cut, *rows_).value(), "");
}

// A split changes only the range.
TEST_F(RowCutTest, MetadataAloneIsRestored) {
  const auto cut = rows_->TakeCut({"d", {"m"}});
  ASSERT_TRUE(rows_->Write({{"m", "2"}}));
  const std::string undo = UndoFileOf(*cut, *rows_).value();
  EXPECT_EQ(Dump(*Undo(rows_->View(), undo).value()), "d1=a d2=b d3=c m=1");
}

TEST_F(RowCutTest, AnUndoFileIsReadInPieces) {
  const auto value_of = [](char name) { return std::string(kMaxValueBytes - 1, name); };
  std::string file;
  for (char name = 'a'; name <= 'z'; ++name) {
    AppendEncoded(file, UndoRecord{std::string("d2") + name, value_of(name)});
  }
  const auto read = [&file](std::uint64_t offset, std::size_t size) {
    EXPECT_LT(size, file.size() / 2);
    return Result<std::string>(file.substr(offset, size));
  };
  const auto rows = OpenUndone(rows_->View(), {"UNDO", read}).value();
  EXPECT_TRUE(rows->Get("d2q").value() == value_of('q'));
  const auto cursor = rows->NewCursor();
  cursor->Seek("d2a");
  for (char name = 'a'; name <= 'z'; ++name, cursor->Next()) {
    ASSERT_TRUE(cursor->Valid() && cursor->value() == value_of(name)) << name;
  }
  EXPECT_EQ(cursor->key(), "d3");
  file.pop_back();
  cursor->Seek("d2z");
  EXPECT_FALSE(cursor->Valid());
  EXPECT_EQ(cursor->status().error(), Errc::kCorruption);
}

TEST_F(RowCutTest, AnUndoFileThatNoCutCanWriteIsRefused) {
  const auto record = [](const std::string& key) { return Encode(UndoRecord{key, {}}); };
  std::string many;
  for (int i = 0; i < 40'000; ++i)
    many += record(std::to_string(100'000 + i) + std::string(999, 'k'));
  for (const std::string& file :
       {record("d2") + record("d1"), record("d1") + record("d1"), std::string(2, '\0'), many,
        Encode(UndoRecord{"d1", std::string(2 * kMaxValueBytes, 'v')})}) {
    EXPECT_EQ(Undo(rows_->View(), file).error(), Errc::kCorruption);
  }
}

TEST_F(RowCutTest, ACutEndsWithItsEngine) {
  const auto cut = rows_->TakeCut({"d", {}});
  EXPECT_TRUE(rows_->HasCut(*cut));
  rows_.reset();
  EXPECT_EQ(UndoFileOf(*cut, *disk_.OpenRows(Key(0, 1)).value()).error(), Errc::kUnavailable);
}

TEST_F(RowCutTest, ACutGivesUpRatherThanWriteAFileThatNoReaderAccepts) {
  const RowCutOptions options{"d", {}};
  const auto cut = rows_->TakeCut(options);
  const RowBatch large{{"d" + std::string(kMaxWrittenKeyBytes, 'k'), ""}};
  cut->OnWrite(ChangesOf(large));
  EXPECT_EQ(*options.memory, 0U);
  EXPECT_EQ(UndoFileOf(*cut, *rows_).error(), Errc::kUnavailable);
}

}  // namespace
}  // namespace decree::store
