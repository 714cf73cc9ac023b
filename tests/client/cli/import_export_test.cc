// The import and export commands against a fake store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "client/cli/bulk/partial_export.h"
#include "client/cli/context.h"
#include "client/cli/temp_dir.h"
#include "kv/base/frame.h"
#include "tests/client/fake_store.h"
#include "tests/support/gzip_sample.h"

namespace decree::cli {
namespace {

class ImportExportTest : public testing::Test {
 protected:
  using Rows = std::map<std::string, std::string>;

  int Run(std::vector<std::string> arguments, const std::string& piped = {}) {
    std::istringstream in(piped);
    out_.str({});
    err_.str({});
    Context context(in, out_, err_);
    context.out_is_terminal = context.err_is_terminal = terminal_;
    arguments.insert(arguments.begin(), {"--endpoints", store_.address(), "--timeout", "60s"});
    return RunCli(arguments, context);
  }
  std::string Write(const std::string& name, const std::string& bytes) {
    std::string path = dir_->path() + "/" + name;
    std::ofstream(path, std::ios::binary) << bytes;
    return path;
  }

  bool terminal_ = false;
  std::ostringstream out_;
  std::ostringstream err_;
  Result<TempDir> dir_ = TempDir::Make("decree-import-test");
  test::FakeStore store_;
};

TEST_F(ImportExportTest, AnAmbiguityAnywhereInAFileIsFoundBeforeTheFirstWrite) {
  std::string file;
  for (int i = 0; i < 1200; ++i) file += std::to_string(i) + "\t" + std::string(1000, 'v') + "\n";
  EXPECT_EQ(Run({"import", Write("in.tsv", file + "a\tb\tc\n")}), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("line 1201: found 3 columns"));
  EXPECT_EQ(Run({"import", "-"}, "a\t1\nb\tC:\\Users\n"), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("nothing was written"));
  EXPECT_TRUE(store_.rows.empty());

  EXPECT_EQ(Run({"import", "-"}, file + "a\tb\tc\n"), kExitError) << "a pipe is read only once";
  EXPECT_THAT(err_.str(), testing::HasSubstr("earlier records were written"));
}

TEST_F(ImportExportTest, ADryRunReportsAndWritesNothing) {
  const std::string file = "Key;Value;expires_at\na;1;\nb;2;1\n;3;\n";
  EXPECT_EQ(Run({"import", "--dry-run", "-"}, file), kExitError);
  EXPECT_EQ(out_.str(), "a\t1\n");
  EXPECT_THAT(err_.str(), testing::StartsWith("format: CSV, semicolon-separated, with a header"));
  EXPECT_THAT(err_.str(), testing::HasSubstr("expires_at has passed: 1"));
  EXPECT_THAT(err_.str(), testing::HasSubstr("line 4: invalid_argument: the key is empty"));
  EXPECT_TRUE(store_.rows.empty());
}

TEST_F(ImportExportTest, ResumesWithinAJsonArrayOnOneLine) {
  const std::string first = R"([{"key":"a","value":"1"},)";
  const std::string path = Write("in.json", first + R"({"key":"b"}])");
  EXPECT_EQ(Run({"import", path}), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("record 2"));
  store_.rows.clear();
  Write("in.json", first + R"({"key":"b","value":"2"}])");
  EXPECT_EQ(Run({"import", "--resume", path}), kExitOk) << err_.str();
  EXPECT_EQ(store_.rows, (Rows{{"b", "2"}}));
}

TEST_F(ImportExportTest, AFirstKeyThatStartsWithAByteOrderMarkRoundTrips) {
  const Rows rows = {{"\uFEFFkey", "value"}};
  store_.rows = rows;
  ASSERT_EQ(Run({"export", "-", "--format", "tsv"}), kExitOk);
  store_.rows.clear();
  EXPECT_EQ(Run({"import", "-"}, out_.str()), kExitOk);
  EXPECT_EQ(store_.rows, rows);
}

TEST_F(ImportExportTest, AFirstRecordThatResemblesAHeaderRoundTrips) {
  store_.rows = {{"Key", "Value"}};
  ASSERT_EQ(Run({"export", "-", "--format", "tsv"}), kExitOk);
  store_.rows.clear();
  EXPECT_EQ(Run({"import", "-"}, out_.str() + "a\t1\n"), kExitOk);
  EXPECT_EQ(store_.rows, (Rows{{"Key", "Value"}, {"a", "1"}}));
}

TEST_F(ImportExportTest, ResumesAGzipFile) {
  const std::string path = Write("in.tsv.gz", test::Gzip("a\t1\nb\t\\N\n"));
  EXPECT_EQ(Run({"import", path}), kExitError);
  EXPECT_EQ(store_.rows, (Rows{{"a", "1"}}));
  store_.rows.clear();
  Write("in.tsv.gz", test::Gzip("a\t1\nb\t2\n"));
  EXPECT_EQ(Run({"import", "--resume", path}), kExitOk) << err_.str();
  EXPECT_EQ(store_.rows, (Rows{{"b", "2"}}));
}

TEST_F(ImportExportTest, ResumingIsNotSuggestedIfNothingWasWritten) {
  EXPECT_EQ(Run({"import", "--key-column", "id", Write("in.jsonl", R"({"id":"u1"})")}), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("--value-column ."));
  EXPECT_THAT(err_.str(), testing::Not(testing::HasSubstr("--resume")));
}

TEST_F(ImportExportTest, AnExportNamesItsFormatAndWhyItCannotStart) {
  for (const auto& [name, said] : Rows{{"o.json", "not one JSON document"},
                                       {"o.XLSX", "cannot write .xlsx files"},
                                       {"o.jsonl.xz", "holds JSON Lines"},
                                       {"o.csv.gz", "format: CSV, compressed with gzip"}}) {
    EXPECT_EQ(Run({"export", dir_->path() + "/" + name}), kExitOk) << name;
    EXPECT_THAT(err_.str(), testing::HasSubstr(said));
  }
  EXPECT_EQ(Run({"export", dir_->path() + "/none/o.jsonl"}), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("no such directory: " + dir_->path() + "/none\n"));
}

TEST_F(ImportExportTest, AnExportToATerminalEscapesControlCharactersAndDrawsNoBar) {
  store_.version = 1;  // 0 would mean that the rows are absent
  store_.rows = {{"k", "\x1b[2J\u009b\x7f"}, {"r", "a\rb"}};
  ASSERT_EQ(Run({"export", "-", "--format", "tsv"}), kExitOk);
  EXPECT_THAT(out_.str(), testing::HasSubstr("k\t\x1b[2J\u009b\x7f\n"));
  terminal_ = true;
  for (const char* format : {"tsv", "csv", "jsonl"}) {
    ASSERT_EQ(Run({"export", "-", "--format", format}), kExitOk);
    EXPECT_EQ((out_.str() + err_.str()).find_first_of("\x1b\x9b\x7f\r"), std::string::npos)
        << format;
  }
  EXPECT_THAT(out_.str(), testing::HasSubstr(R"({"key":"k","value":"\u001b[2J\u009b\u007f"})"));
}

TEST_F(ImportExportTest, FileNamesInAdviceAreEscaped) {
  EXPECT_EQ(Run({"import", Write("in\x1b.csv", "key,value\na,1\n,1\n")}), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("in\\x1b.csv'`"));
  terminal_ = true;
  store_.admin["GET /v1/admin/cluster"].body = "{}";
  EXPECT_EQ(Run({"debug", "bundle", dir_->path() + "/out\x1b"}), kExitOk) << err_.str();
  EXPECT_THAT(out_.str(), testing::HasSubstr("out\\x1b.tar.gz"));
  EXPECT_EQ(out_.str().find('\x1b'), std::string::npos);
}

TEST_F(ImportExportTest, TheDemoReportsABadInputAndNothingElse) {
  EXPECT_EQ(Run({"demo", "--input", Write("in.csv", "just some text\n")}), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("in.csv: line 1: no tab"));
  EXPECT_EQ(out_.str(), "");
}

TEST_F(ImportExportTest, APartialExportCutAnywhereKeepsItsCompleteRecords) {
  const std::vector<Record> records = {{"a", "x\nb,\"y\",,\n"}, {"c\\", "\xff"}, {"d", "4"}};
  for (const auto format : {RecordFormat::kJsonLines, RecordFormat::kTsv, RecordFormat::kCsv}) {
    std::string whole(format == RecordFormat::kCsv ? kCsvHeader : "");
    std::map<std::size_t, std::string> key_by_end = {{0, ""}};
    for (const Record& record : records) {
      whole += ToLine(format, record) + "\n";
      key_by_end[whole.size()] = record.key;
    }
    for (std::size_t size = 0; size <= whole.size(); ++size) {
      const std::string path = Write("out.part", whole.substr(0, size));
      const auto key = PartialExport(path).TruncateToLastRecord(format);
      ASSERT_TRUE(key) << whole.substr(0, size);
      const auto last = std::prev(key_by_end.upper_bound(size));
      EXPECT_EQ(*key, last->second) << whole.substr(0, size);
      EXPECT_EQ(std::filesystem::file_size(path), last->first);
    }
  }
}

}  // namespace
}  // namespace decree::cli
