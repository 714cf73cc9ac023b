#include "bench/cluster/results/bench_save.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "bench/cluster/results/bench_timeline.h"
#include "client/cli/temp_dir.h"

namespace decree::cli {
namespace {

std::string Read(const std::string& file) {
  std::ostringstream text;
  text << std::ifstream(file).rdbuf();
  return text.str();
}

class BenchSaveTest : public testing::Test {
 protected:
  std::string Path(const std::string& name) const { return directory_->path() + "/" + name; }
  const Result<TempDir> directory_ = TempDir::Make("bench-save-test");
};

TEST_F(BenchSaveTest, NothingInAReportEndsTheScriptThatHoldsIt) {
  const json::object report{{"benchmark", "get"}, {"complaint", "</script>"}};
  ASSERT_TRUE(SaveReport(report, Path("a.json"), Path("a.html")));
  EXPECT_EQ(json::parse(Read(Path("a.json"))), report);
  const std::string page = Read(Path("a.html"));
  EXPECT_NE(
      page.find(R"(id="reports">[{"benchmark":"get","complaint":"\u003c/script>"}]</script>)"),
      std::string::npos);
}

TEST_F(BenchSaveTest, APageIsOfOneBenchmark) {
  ASSERT_TRUE(SaveReport({{"benchmark", "get"}}, Path("get.json"), ""));
  ASSERT_TRUE(SaveReport({{"benchmark", "move"}}, Path("move.json"), ""));
  ASSERT_TRUE(SaveReport({{"other", 1}}, Path("other.json"), ""));
  EXPECT_TRUE(SavePage({Path("get.json"), Path("get.json")}, Path("page.html")));
  EXPECT_EQ(SavePage({Path("get.json"), Path("move.json")}, Path("page.html")).error(),
            Errc::kInvalidArgument);
  EXPECT_EQ(SavePage({Path("other.json")}, Path("page.html")).error(), Errc::kInvalidArgument);
  EXPECT_EQ(SavePage({Path("none.json")}, Path("page.html")).error(), Errc::kIo);
}

TEST(BenchTimelineTest, EachSecondHasItsOwnPercentiles) {
  std::vector<Interval> seconds(2);
  seconds[0].latency[RequestKind::kRead].Record(1'000'000);
  seconds[1].latency[RequestKind::kRead].Record(64'000'000);
  seconds[1].completed = 7;
  const report::EachSecond told = EachSecondOf(seconds);
  EXPECT_EQ(told.ops, (std::vector<std::uint64_t>{0, 7}));
  EXPECT_NEAR(told.p99_ms.at(0), 1, 0.04);
  EXPECT_NEAR(told.p99_ms.at(1), 64, 2.1);
}

TEST(BenchTimelineTest, AMoveIsToldInSecondsOfTheRun) {
  const admin::Move move{.stage = "done", .created = 11'500, .finished = 12'000};
  const report::MoveSpan span = SpanOf(move, 10'000);
  EXPECT_EQ(span.from_s, 1.5);
  EXPECT_EQ(span.to_s, 2.0);
  EXPECT_EQ(span.done, true);
}

}  // namespace
}  // namespace decree::cli
