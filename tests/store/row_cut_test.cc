#include "kv/engine/row_cut.h"

#include <gtest/gtest.h>

#include "kv/engine/pending_rows.h"
#include "kv/engine/undo_reader.h"
#include "tests/store/test_disk.h"
#include "tests/support/mem_disk.h"

namespace decree::store {
namespace {

class UndoRecorder final : public SnapshotSource {
 public:
  const std::vector<SnapshotFile>& files() const override { return files_; }
  Result<std::string> Read(const std::string& /*file*/, std::uint64_t /*offset*/,
                           std::size_t /*size*/) const override {
    return Errc::kNotFound;
  }
  Status Append(std::string_view file, std::string_view bytes) override {
    EXPECT_EQ(file, kUndoFile);
    undo += bytes;
    return {};
  }

  std::string undo;

 private:
  std::vector<SnapshotFile> files_;
};

class RowCutTest : public testing::Test {
 protected:
  RowCutTest() { EXPECT_TRUE(rows_->Write({{"d1", "a"}, {"d2", "b"}, {"d3", "c"}, {"m", "1"}})); }

  MemDisk disk_{MemDiskOptions{}};
  std::unique_ptr<PendingRows> rows_ =
      std::make_unique<PendingRows>(disk_.OpenRows(Key(0, 1)).value(), 1000);
  UndoRecorder checkpoint_;
};

TEST_F(RowCutTest, ALaterCheckpointShowsTheRowsOfTheCut) {
  const auto cut = rows_->TakeCut({"d", {"m"}});
  ASSERT_TRUE(rows_->Write({{"d0", "new"}, {"d1", "x"}, {"d2", std::nullopt}, {"m", "2"}}));
  const std::unique_ptr<RowView> unrelated = rows_->View();  // hands the buffer on
  ASSERT_TRUE(rows_->Write({{"d1", "y"}, {"s", "other"}}));
  std::unique_ptr<RowView> later = rows_->View();
  ASSERT_TRUE(rows_->Write({{"d3", "after the checkpoint"}}));
  ASSERT_TRUE(cut->AddUndoFile(checkpoint_));
  EXPECT_EQ(Dump(*Undo(std::move(later), checkpoint_.undo).value()), "d1=a d2=b d3=c m=1 s=other");
  checkpoint_.undo.pop_back();
  EXPECT_EQ(Undo(rows_->View(), checkpoint_.undo).error(), Errc::kCorruption);
}

TEST_F(RowCutTest, ThereIsNoFileUnlessOneOfItsRowsWasWritten) {
  const auto cut = rows_->TakeCut({"d", {"m"}});
  ASSERT_TRUE(rows_->Write({{"s", "other"}}));
  ASSERT_TRUE(cut->AddUndoFile(checkpoint_));
  EXPECT_EQ(checkpoint_.undo, "");
}

// A split changes only the range.
TEST_F(RowCutTest, MetadataAloneIsRestored) {
  const auto cut = rows_->TakeCut({"d", {"m"}});
  ASSERT_TRUE(rows_->Write({{"m", "2"}}));
  ASSERT_TRUE(cut->AddUndoFile(checkpoint_));
  EXPECT_EQ(Dump(*Undo(rows_->View(), checkpoint_.undo).value()), "d1=a d2=b d3=c m=1");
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
  EXPECT_EQ(cut->AddUndoFile(checkpoint_).error(), Errc::kUnavailable);
}

TEST_F(RowCutTest, CutsGiveUpRatherThanRememberTooManyKeysTogether) {
  const RowCutOptions options{"d", {}};
  RowCut first(rows_->View(), options);
  RowCut second(rows_->View(), options);
  const RowBatch large{{"d" + std::string(std::size_t{20} << 20, 'k'), ""}};
  EXPECT_TRUE(first.OnWrite(ChangesOf(large)));
  EXPECT_FALSE(second.OnWrite(ChangesOf(large)));
  EXPECT_EQ(second.AddUndoFile(checkpoint_).error(), Errc::kUnavailable);
  EXPECT_TRUE(first.AddUndoFile(checkpoint_));
  EXPECT_EQ(*options.memory, 0U);
}

}  // namespace
}  // namespace decree::store
