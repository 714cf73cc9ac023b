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
#include "tests/support/text_samples.h"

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

// A file that can be read in two ways, and one of these readings.
struct Doubt {
  std::string file;
  std::vector<std::string> options;  // the refusal names the first
  std::map<std::string, std::string> rows;
};

std::vector<Doubt> TableDoubts() {
  const std::string path = "a\t1\nb\tC:\\temp\\new\n";
  const std::string quoted = "a\t1\nb\t\"x\"\n";
  const std::string repeated = "key,value\na,1\nb,2\na,3\n";
  const std::string expires = "key,value,expires\na,1,2001-12-31T00:00:00Z\nb,2,\n";
  return {
      {path, {"--format", "tsv-raw"}, {{"a", "1"}, {"b", "C:\\temp\\new"}}},
      {path, {"--format", "tsv"}, {{"a", "1"}, {"b", "C:\temp\new"}}},
      {quoted, {"--format", "csv"}, {{"a", "1"}, {"b", "x"}}},
      {quoted, {"--format", "tsv"}, {{"a", "1"}, {"b", "\"x\""}}},
      {"key\tvalue\n" + quoted, {"--format", "csv"}, {{"a", "1"}, {"b", "x"}}},
      {repeated, {"--repeats", "first"}, {{"a", "1"}, {"b", "2"}}},
      {repeated, {"--repeats", "last"}, {{"a", "3"}, {"b", "2"}}},
      {expires, {"--value-column", "value"}, {{"a", "1"}, {"b", "2"}}},
      {expires, {"--expiry-column", "expires"}, {{"b", "2"}}},
      {"a,1\nb,caf\xE9\n", {"--encoding", "cp1252"}, {{"a", "1"}, {"b", "caf\u00E9"}}},
      {"a,1\nb,caf\xE9\n", {"--encoding", "utf-8"}, {{"a", "1"}, {"b", "caf\xE9"}}},
      {test::Utf16Bytes(u"key,value\na,1\n", "UTF-16LE"), {"--encoding", "utf-16le"}, {{"a", "1"}}},
      {"Cities\t\nc/1\tOslo\n", {"--skip", "1"}, {{"c/1", "Oslo"}}},
      {"a\t1\tx\n", {"--value-column", "2"}, {{"a", "1"}}},
      {"a,1\n# b,2\n", {"--format", "csv"}, {{"a", "1"}, {"# b", "2"}}},
      {"a,1\n\uFEFFb,2\n", {"--format", "csv"}, {{"a", "1"}, {"\uFEFFb", "2"}}},
      {"key,value\na,1\nkey,value\n", {"--format", "csv"}, {{"a", "1"}, {"key", "value"}}}};
}

std::vector<Doubt> JsonDoubts() {
  const std::string lists = R"({"x":[{"key":"a","value":"1"}],"y":[{"key":"b","value":"2"}]})";
  const std::string etcd = R"({"header":{"cluster_id":1},"kvs":[{"key":"YQ==","value":"MQ==")";
  return {
      {lists, {"--key-column", "x[].key"}, {{"a", "1"}}},
      {lists, {"--key-column", "y[].key"}, {{"b", "2"}}},
      {R"({"a":"1","a":"2"})", {"--repeats", "last"}, {{"a", "2"}}},
      {etcd + R"(}],"more":true,"count":9})", {"--key-column", "kvs[].key"}, {{"a", "1"}}},
      {etcd + R"(,"lease":7}]})", {"--format", "etcd"}, {{"a", "1"}}},
      {R"([{"key":"a","flags":3,"value":"MQ=="}])", {"--format", "consul"}, {{"a", "1"}}},
      {R"([{"key":"a","flags":0,"value":"true"}])", {"--format", "json"}, {{"a", "true"}}},
      {R"({"key":"a","flags":0,"value":"MQ=="})", {"--format", "consul"}, {{"a", "1"}}},
      {R"({"key":"a","value":"1","expire_after":5})", {"--value-column", "value"}, {{"a", "1"}}},
      {"{\"key\":\"a\",\"value\":\"\xE9\"}\n{\"key\":\"b\",\"value\":\"2\"}",
       {"--encoding", "latin1"},
       {{"a", "\u00E9"}, {"b", "2"}}},
      {"[{\"key\":\"a\",\"value\":\"\xE9\"}]", {"--encoding", "latin1"}, {{"a", "\u00E9"}}}};
}

TEST_F(ImportExportTest, AGuessThatWouldChangeDataRefusesTheFileAndNamesTheOption) {
  for (const std::vector<Doubt>& doubts : {TableDoubts(), JsonDoubts()}) {
    for (const Doubt& doubt : doubts) {
      SCOPED_TRACE(doubt.file);
      store_.rows.clear();
      std::vector<std::string> command = {"import", Write("in", doubt.file)};
      EXPECT_EQ(Run(command), kExitError);
      EXPECT_THAT(err_.str(), testing::HasSubstr(doubt.options.front()));
      EXPECT_EQ(store_.rows, Rows());
      command.insert(command.end(), doubt.options.begin(), doubt.options.end());
      EXPECT_EQ(Run(command), kExitOk) << err_.str();
      EXPECT_EQ(store_.rows, doubt.rows);
    }
  }
}

TEST_F(ImportExportTest, ARepeatIsFoundAmongAnyNumberOfKeysUnlessItChangesNothing) {
  std::string file;
  for (int i = 0; i < 120'000; ++i) file += std::to_string(i) + "\tv\n";
  EXPECT_EQ(Run({"import", "--dry-run", "-"}, file + "119999\tv\n"), kExitOk) << err_.str();
  EXPECT_EQ(Run({"import", Write("in.tsv", file + "119999\tw\n")}), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("line 120001: the key '119999' is repeated"));
  EXPECT_EQ(Run({"import", "-"}, "key,value,ttl\na,1,\na,1,1h\n"), kExitError);
  EXPECT_TRUE(store_.rows.empty());
}

TEST_F(ImportExportTest, RefusesOptionsThatCannotApply) {
  EXPECT_EQ(Run({"import", "--encoding", "klingon", "-"}, "a,1\n"), kExitUsage);
  EXPECT_EQ(Run({"import", "--if-absent", "--repeats", "last", "-"}, "a,1\n"), kExitUsage);
  EXPECT_EQ(Run({"import", "--key-column", "y[].key", "-"}, R"({"x":[]})"), kExitError);
  EXPECT_THAT(err_.str(), testing::HasSubstr("an array \"y\""));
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

TEST_F(ImportExportTest, ATsvExportNeedsItsPrintedOptionsOrIsReadExactly) {
  store_.version = 1;  // 0 would mean that the rows are absent
  for (const Rows& rows : std::vector<Rows>{{{"\uFEFFkey", "value"}},
                                            {{"Key", "Value"}, {"z", "1"}},
                                            {{"key", "value"}, {"z", "1"}},
                                            {{"\xFF\xFE", "\xFF"}},
                                            {{"=1+1", "\"C:\\temp\"\n"}}}) {
    store_.rows = rows;
    ASSERT_EQ(Run({"export", "-", "--format", "tsv"}), kExitOk);
    EXPECT_THAT(err_.str(),
                testing::HasSubstr("`decree import --format tsv --no-header --encoding utf-8 -`"));
    const std::string file = out_.str();
    store_.rows.clear();
    const int exit = Run({"import", "-"}, file);
    EXPECT_EQ(store_.rows, exit == kExitOk ? rows : Rows()) << file;
    EXPECT_EQ(Run({"import", "--format", "tsv", "--no-header", "--encoding", "utf-8", "-"}, file),
              kExitOk);
    EXPECT_EQ(store_.rows, rows);
  }
}

TEST_F(ImportExportTest, ResumesAGzipFile) {
  const std::string path = Write("in.tsv.gz", test::Gzip("a\t1\nb\t\\N\n"));
  EXPECT_EQ(Run({"import", "--format", "tsv", path}), kExitError);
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
  EXPECT_THAT(out_.str(), testing::HasSubstr("out\\x1b.tar.gz'"));
  EXPECT_EQ(out_.str().find('\x1b'), std::string::npos);
}

TEST_F(ImportExportTest, SuggestedCommandsAreQuoted) {
  store_.admin["GET /v1/admin/cluster"].body = "{}";
  const std::string path = dir_->path() + "/a;b";
  EXPECT_EQ(Run({"debug", "bundle", path}), kExitOk) << err_.str();
  EXPECT_THAT(out_.str(), testing::HasSubstr("tar -czf '" + path + ".tar.gz' '" + path + "'\n"));
  EXPECT_EQ(Run({"scan", "a;b"}), kExitUsage);
  EXPECT_THAT(err_.str(), testing::HasSubstr("`decree scan --prefix 'a;b'`"));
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
