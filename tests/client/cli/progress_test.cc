#include "client/cli/progress.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <sstream>

#include "client/cli/commands/move_view.h"

namespace decree::cli {
namespace {

TEST(ProgressTest, ATerminalShowsABarThatIsDrawnOver) {
  std::ostringstream out;
  Progress progress(out, true, "import", 200);
  progress.Update(100, "7 records");
  EXPECT_TRUE(out.str().starts_with("\r\x1b[Kimport [##############..............] 50 %"))
      << out.str();
  EXPECT_NE(out.str().find(" left  7 records"), std::string::npos) << out.str();
  EXPECT_FALSE(out.str().ends_with("\n"));
  progress.Finish(200);
  EXPECT_NE(out.str().find("[############################] 100 %"), std::string::npos);
  EXPECT_TRUE(out.str().ends_with("\n"));
}

TEST(ProgressTest, AFileGetsWholeLinesAndFewOfThem) {
  std::ostringstream out;
  Progress progress(out, false, "export", 3);
  for (int i = 0; i < 3; ++i) progress.Update(i);
  EXPECT_EQ(out.str(), "") << "the first seconds say nothing";
  progress.Finish(3, "9 records");
  EXPECT_TRUE(out.str().starts_with("export [####")) << out.str();
  EXPECT_TRUE(out.str().ends_with("\n"));
}

TEST(MoveViewTest, AMoveHasABarUntilItEnds) {
  admin::Move move{.id = 7, .shard = {3}, .from = 1, .to = 4, .stage = "snapshot"};
  move.bytes_total = 4096;
  move.bytes_done = 1024;
  EXPECT_EQ(MoveLineWithBar(move),
            "[####............] move 7: shard 3, 1 -> 4, snapshot, 1.0 KiB of 4.0 KiB");
  move.stage = "done";
  EXPECT_EQ(MoveLineWithBar(move), MoveLine(move));
}

TEST(MoveViewTest, TablesPreferDisplayTextAndPlainRowsKeepStoredText) {
  admin::Move move{.error = "stored", .error_text = "reworded"};
  EXPECT_EQ(MoveRow(move, Format::kTable).back(), "reworded");
  EXPECT_EQ(MoveRow(move, Format::kPlain).back(), "stored");
  move.error_text.reset();
  EXPECT_EQ(MoveRow(move, Format::kTable).back(), "stored") << "from an older node";
}

}  // namespace
}  // namespace decree::cli
