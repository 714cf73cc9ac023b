#include "client/cli/input/record_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <utility>

#include "client/cli/bulk/tsv_export.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/output.h"
#include "kv/base/base64.h"
#include "kv/base/random.h"
#include "kv/base/timestamp.h"
#include "tests/client/cli/record_reading.h"

namespace decree::cli::input {
namespace {

using testing::HasSubstr;
using testing::Not;

Pairs Cities() { return {{"city/1", "Oslo"}, {"city/2", "Lima"}}; }

TEST(RecordReaderTest, EverySpellingGivesTheSameRecords) {
  for (const std::string_view file : {
           "city/1\tOslo\ncity/2\tLima\n",
           "city/1\tOslo\t\n \n\t\ncity/2\tLima\t",
           "city/1,Oslo\ncity/2,Lima\n",
           "city/1;\"Oslo\"\n\ncity/2;Lima\n;\n",
           "key,value\ncity/1,Oslo\n   \ncity/2,Lima\n,\n",
           "\"Value\";\"KEY \";Remarks;\nOslo;city/1;a,b;\nLima;city/2;;\n",
           "key, value\ncity/1, \"Oslo\"\ncity/2, Lima\n",
           "sep=;\nkey;value\ncity/1;Oslo\ncity/2;Lima\n",
           "\"Cities\" 2024,\n# by id, name\nkey,value\ncity/1,Oslo\ncity/2,Lima\n",
           "Exported today\n\nname,value\ncity/1,Oslo\ncity/2,Lima\n",
           "Cities\nvalue\tkey\nOslo\tcity/1\nLima\tcity/2\n",
           "key\tvalue\ncity/1\tOslo\ncity/2\tLima\n",
           "Cities\t\n\t\nName\tValue\ncity/1\tOslo\ncity/2\tLima\n",
           "key|value\ncity/1|Oslo\ncity/2|Lima\n",
           R"( {"key":"city/1","value":"Oslo"})"
           "\n \n"
           R"({"Value":"Lima","Key":"city/2"})",
           R"([{"key":"city/1","value":"Oslo"},{"key_b64":"Y2l0eS8y","value_b64":"TGltYQ=="}])",
           "{\n\"key\":\"city/1\",\n\"value\":\"Oslo\"\n}\n{\n\"key\":\"city/"
           "2\",\"value\":\"Lima\"}",
           R"({"items":[{"key":"city/1","value":"Oslo"},{"key":"city/2","value":"Lima"}],)"
           R"("count":2})",
           "{\n\t\"city/1\":\t\"Oslo\",\n\t\"city/2\":\t\"Lima\"\n}\n",
           R"({"header":{"cluster_id":1},"kvs":[{"key":"Y2l0eS8x","value":"T3Nsbw==",)"
           R"("create_revision":2,"mod_revision":2},{"key":"Y2l0eS8y","value":"TGltYQ=="}]})",
           "[\n\t{\"key\":\"city/1\",\"flags\":0,\"value\":\"T3Nsbw==\"},\n"
           "\t{\"key\":\"city/2\",\"flags\":0,\"value\":\"TGltYQ==\"}\n]\n",
       }) {
    for (const std::string_view ending : {"\n", "\r\n", "\r"}) {
      std::string ascii;
      for (const char& c : file) ascii += c == '\n' ? ending : std::string_view(&c, 1);
      const std::u16string wide(ascii.begin(), ascii.end());
      for (const std::string& bytes :
           {ascii, "\uFEFF" + ascii, test::Utf16Bytes(u"\uFEFF" + wide, "UTF-16LE"),
            test::Utf16Bytes(u"\uFEFF" + wide, "UTF-16BE")}) {
        EXPECT_THAT(ExpectPairs(bytes, Cities()), testing::StartsWith("format: "));
      }
    }
  }
}

TEST(RecordReaderTest, AmbiguousFilesNameTheLineAndTheFlagThatSettlesThem) {
  struct Case {
    const char* file;
    const char* line;
    const char* flag;
    InputOptions options;
    Pairs pairs;
  };
  const std::vector<Case> cases = {
      {"fruit,colour\nfig,red\n", "line 1", "--header", {.header = true}, {{"fig", "red"}}},
      {"fig,red\n", "line 1", "--no-header", {.header = false}, {{"fig", "red"}}},
      {"Report\na\t1\n", "line 1", "--skip 1", {.skip = 1}, {{"a", "1"}}},
      {"Report,\n,\na,1\n", "line 1", "--skip 1", {.skip = 1}, {{"a", "1"}}},
      {"a;1,5\n", "line 1", "--separator", {.separator = ';'}, {{"a", "1,5"}}},
      {"\nu/1\tAda\tRome\n", "line 2", "--value-column", {.value_column = "3"}, {{"u/1", "Rome"}}},
      {"d\tC:\\Users\n", "line 1", "tsv-raw", {FileFormat::kTsvRaw}, {{"d", "C:\\Users"}}},
      {"By,me\nkey,value\na,1\n", "line 2", "--skip 1", {.header = true, .skip = 1}, {{"a", "1"}}},
      {"x,1\n\nkey,value\na,1\n", "line 3", "--header", {.header = true}, {{"a", "1"}}},
      {"id,name,value\n1,a,b\n", "line 1", "--key-column", {.key_column = "ID"}, {{"1", "b"}}},
      {R"([{"id":1,"value":"b"}])", "line 1", "--key-column", {.key_column = "id"}, {{"1", "b"}}},
      {R"([{"key":"a","flags":0,"value":"b"}])",
       "line 1",
       "--format json",
       {FileFormat::kJson},
       {{"a", "b"}}},
  };
  for (const Case& c : cases) {
    const Reading reading = ReadFile(c.file);
    EXPECT_THAT(reading.refusal, testing::AllOf(HasSubstr(c.line), HasSubstr(c.flag))) << c.file;
    ExpectPairs(c.file, c.pairs, c.options);
  }
}

TEST(RecordReaderTest, RefusesARecordWithTwoFieldsOfOneMeaning) {
  for (const char* file :
       {R"({"key":"a","value":"1","key":"b"})", R"({"key":"a","value":"1","value_b64":"Mg=="})",
        "key,value,ttl,TTL\na,1,1h,\n"}) {
    EXPECT_THAT(ReadFile(file).refusal, HasSubstr("remove one")) << file;
  }
}

TEST(RecordReaderTest, RefusesALikelyHeader) {
  for (const std::string& file : std::vector<std::string>{
           "Setting\tValue\nkey1\tvalue1\n", "user\temail\nkey1\tvalue1\n",
           "user.id,user.name\nkey1,value1\n", "Key:,Value:\nkey1,value1\n",
           "'key','value'\nkey1,value1\n",
           test::Utf16Bytes(u"\uFEFFKeys\tValues\nkey1\tvalue1\n", "UTF-16LE")}) {
    EXPECT_THAT(ReadFile(file).refusal, HasSubstr("--header")) << Excerpt(file);
    ExpectPairs(file, {{"key1", "value1"}}, {.header = true});
  }
}

TEST(RecordReaderTest, AFirstRowThatLaterRowsResembleIsARecord) {
  for (const char* file : {"key1,value1\nkey2,value2\n", "a,value1\nb,value2\n",
                           "db.host,local\ndb.port,80\n", "host\tlocal\nuser\tada\n",
                           "host\tlocal\r\nuser\tada\r\n", "foo\tvalue\r\nbar\tvalue\r\n"}) {
    const Reading reading = ReadFile(file);
    EXPECT_EQ(reading.pairs.size(), 2U) << file << reading.refusal;
    EXPECT_THAT(reading.notes, Not(HasSubstr("warning"))) << file;
  }
}

TEST(RecordReaderTest, AFirstMemberOfOneMebibyteDoesNotHideTheShape) {
  const std::string large(std::size_t{1} << 20, 'v');
  ExpectPairs(R"({"a":")" + large + R"(","b":"1"})", {{"a", large}, {"b", "1"}});
  ExpectPairs(R"({"value":")" + large + R"(","key":"a"})", {{"a", large}});
  ExpectPairs(R"({"note":")" + large + R"(","key":"a","value":"1"})", {{"a", "1"}});
}

TEST(RecordReaderTest, IgnoresTheMembersThatDescribeAListing) {
  for (const char* envelope : {R"({"items":[],"next_cursor":null})",
                               R"({"header":{"cluster_id":1},"kvs":[],"more":false,"count":0})"}) {
    EXPECT_THAT(ExpectPairs(envelope, {}), Not(HasSubstr("warning"))) << envelope;
  }
}

TEST(RecordReaderTest, TheExtensionOrAFlagSettlesTwoSeparatorsThatFit) {
  const std::string quoted = "a/1,\"x\ty\"";
  ExpectPairs(quoted + "\r\n", {{"a/1", "x\ty"}}, {.file_name = "in.CSV"});
  ExpectPairs(quoted + "\n", {{"a/1", "x\ty"}}, {FileFormat::kCsv});
  EXPECT_THAT(ReadFile(quoted + "\r\n").refusal, HasSubstr("--separator comma"));
  EXPECT_THAT(ReadFile(quoted + "\n", {.file_name = "export.csv"}).refusal,
              HasSubstr("--separator comma"));
  ExpectPairs(quoted + "\n", {{"a/1,\"x", "y\""}}, {.file_name = "export.tsv"});
  ExpectPairs("a/1\tx,y\r\n", {{"a/1", "x,y"}});

  const std::string piped = "a/1|x,y\na/2|z,w\n";
  EXPECT_THAT(ReadFile(piped).refusal, HasSubstr("--separator pipe"));
  ExpectPairs(piped, {{"a/1|x", "y"}, {"a/2|z", "w"}}, {.separator = ','});
  ExpectPairs(piped, {{"a/1", "x,y"}, {"a/2", "z,w"}}, {.file_name = "in.psv"});
  ExpectPairs("a/1,x|y\na/2,z\n", {{"a/1", "x|y"}, {"a/2", "z"}});
}

TEST(RecordReaderTest, RefusesFilesThatAreBrokenOrNotRecords) {
  const std::vector<std::pair<std::string, const char*>> cases = {
      {"key,value\na,b,c\n", "line 2: found 3 columns, expected 2"},
      {"key,value\na,\"b\nc,d\n", "line 2: a quote is never closed"},
      {"key,value\na,\"b\"c\n", "line 2: text follows a closing quote"},
      {"key,value,value\n", "cannot tell the key and the value"},
      {"just some text\n", "line 1: no tab, comma or semicolon"},
      {"[{\"key\":\"a\",\"value\":\"1\"},\n]", "line 2: invalid JSON at column 1"},
      {"// comment, with a comma\n[]", "line 1: invalid JSON"},
      {R"([{"key":"a","value":"1"})", "incomplete"},
      {R"([["a","1"]])", "found an array"},
      {R"({"key":"a","value":"1","if_absent":true})", "decree batch"},
      {R"({"ops":[{"op":"put","key":"a","value":"1"}]})", "decree batch"},
      {"\x1F\x8B\x08", "the gzip data ends early"},
      {"PK\x03\x04\xFF", "save a workbook as CSV"},
      {std::string(100, '['), "too_large: line 1: JSON is nested deeper"},
      {"key,value\n" + std::string(20'000, ','), "too_large: line 2 has more than 16384 columns"},
  };
  for (const auto& [file, message] : cases) {
    EXPECT_THAT(ReadFile(file).refusal, HasSubstr(message)) << Excerpt(file);
  }
}

TEST(RecordReaderTest, RefusesEndlessRecordsInBoundedMemory) {
  for (const auto& [start, filler] : std::vector<std::pair<std::string, char>>{
           {"a\t1\nb\t", 'x'}, {"[{\"key\":\"", 'x'}, {"{\"key\":1,\"value\":1}\n[", ' '}}) {
    test::SteppedSource source(start, SIZE_MAX, filler);
    EXPECT_THAT(ReadFrom(source).refusal, HasSubstr("limit of 8 MiB")) << start;
    EXPECT_LT(source.delivered(), text::kMaxLineBytes + (1 << 20));
  }
  std::string unclosed = "key,value\na,\"";
  for (int i = 0; i < 130; ++i) unclosed.append(1 << 16, 'x').push_back('\n');
  EXPECT_THAT(ReadFile(unclosed).refusal, HasSubstr("line 2: a quote is not closed within"));
}

TEST(RecordReaderTest, AKeyMayResembleTheStartOfAnotherFormat) {
  for (const std::string key : {"{tag}", "{\"a\"", "[", "{}", " ", "sep=,", "a,b"}) {
    ExpectPairs(key + "\t\n", {{key, ""}});
  }
  ExpectPairs("\x1F\x8B\t\n", {{"\x1F\x8B", ""}}, {FileFormat::kTsv});
  for (const std::string key : {"\xFF\xFE", "\xFE\xFFx"}) {
    ExpectPairs(key + "\t\n", {{key, ""}}, {FileFormat::kTsv, text::kUtf8});
  }
  ExpectPairs(" \t{\"key\":1}\n", {{" ", "{\"key\":1}"}});
  ExpectPairs("a\tx\ry\nb\t2\n", {{"a", "x\ry"}, {"b", "2"}});
}

TEST(RecordReaderTest, ReadsQuotedTabsAndLineBreaksFromASpreadsheet) {
  ExpectPairs("a\t\"x\ny\"\r\nb\t\"p\tq\"\r\n", {{"a", "x\ny"}, {"b", "p\tq"}});
  ExpectPairs("key\tvalue\r\na\t\"x, y\"\r\n", {{"a", "x, y"}});
  EXPECT_THAT(ReadFile("a\t\"x\ny\"\n", {FileFormat::kTsv}).refusal, HasSubstr("--format csv"));
}

TEST(RecordReaderTest, StoresOtherJsonValuesAsTheyAreSpelled) {
  const std::string value = R"({"a":[1.10,-0,1e400,12345678901234567890123,"\"",{},null],"b":[]})";
  const std::string file = "{\"key\":7,\"value\":true}\n{\"key\":\"n\",\"value\":-1.50}\n" +
                           (R"({"key":"o","value": )" + value + "}\n");
  EXPECT_THAT(ExpectPairs(file, {{"7", "true"}, {"n", "-1.50"}, {"o", value}}),
              HasSubstr("JSON text"));
}

TEST(RecordReaderTest, ReportsWhatItIgnores) {
  const std::string consul = R"({"key":"a","flags":3,"value":"MQ=="})";
  EXPECT_THAT(ExpectPairs(consul, {{"a", "MQ=="}}, {FileFormat::kJson}),
              HasSubstr("field \"flags\""));
  EXPECT_THAT(ExpectPairs(consul, {{"a", "1"}}, {FileFormat::kConsul}), HasSubstr("other than 0"));
  EXPECT_THAT(ExpectPairs("key,value,Owner\na,1,me\n", {{"a", "1"}}), HasSubstr("\"Owner\""));
  EXPECT_THAT(ExpectPairs("key,value\na,'=1\n", {{"a", "'=1"}}), HasSubstr("apostrophe"));
}

TEST(RecordReaderTest, ACsvExportMayBeSavedAgainWithTabs) {
  ExpectPairs("key\tvalue\texpires_at\tenc\na\t'=1+1\t\t\n", {{"a", "=1+1"}});
}

TEST(RecordReaderTest, AQuotedKeyMayStartWithAByteOrderMark) {
  ExpectPairs("key,value,expires_at,enc\na,1,,\n\"\uFEFFz\",2,,\n", {{"a", "1"}, {"\uFEFFz", "2"}});
  EXPECT_EQ(ToLine(RecordFormat::kCsv, {"\uFEFFz", "2"}), "\"\uFEFFz\",2,,");
}

TEST(RecordReaderTest, ABadLineSpoilsOnlyItself) {
  const std::vector<std::pair<const char*, const char*>> cases = {
      {R"({"key":"a")", "invalid JSON"},
      {R"({"key":"a","value":"1"} {})", "more than one value"},
      {R"({"key":"a"})", "missing field \"value\""},
      {R"({"key":"a","value":null})", "is null"},
      {R"({"key":true,"value":"v"})", "must be a string, found a boolean"},
      {R"({"key":"","value":"v"})", "the key is empty"},
      {R"({"key":"a","value":"?","enc":"base64"})", "not valid base64"},
      {R"({"key":"a","value":"b","enc":"hex"})", "\"enc\""},
      {R"({"key":"a","value":"b","ttl":30})", "with a unit"},
      {R"({"key":"a","value":"b","expires_at":1893456000})", "milliseconds"},
      {"7", "found a number"}};
  for (const auto& [line, message] : cases) {
    const std::string good = "{\"key\":\"k\",\"value\":\"v\"}\n";
    const Reading reading = ReadFile(std::string("\n").append(good).append(line) + "\n" + good);
    EXPECT_THAT(reading.errors, testing::AllOf(testing::StartsWith("3: "), HasSubstr(message)));
    EXPECT_EQ(reading.pairs.size(), 2U) << line;
  }
}

TEST(RecordReaderTest, ReadsExpiries) {
  constexpr std::int64_t kNewYear2030Ms = 1'893'456'000'000;
  const Reading reading = ReadFile("key,value,TTL,Expires At\na,1,30s,\nb,2,,1893456000000\n");
  ASSERT_EQ(reading.records.size(), 2U) << reading.errors << reading.refusal;
  EXPECT_EQ(reading.records[0].ttl, std::chrono::seconds(30));
  EXPECT_EQ(reading.records[1].expires_at_ms, kNewYear2030Ms);
  for (const char* time :
       {"2030-01-01T00:00:00Z", "2030-01-01 05:30+05:30", "2029-12-31T19:00:00.000400-0500"}) {
    EXPECT_EQ(ParseTimestamp(time), kNewYear2030Ms) << time;
  }
  for (const char* time :
       {"2030-01-01T00:00:00", "2030-02-30T00:00:00Z", "01/02/2030", "30-01-31T00:00:00Z"}) {
    EXPECT_EQ(ParseTimestamp(time), std::nullopt) << time;
  }
}

// Strings of what has a meaning in some format.
std::string AwkwardBytes(Random& random, std::uint64_t min_parts) {
  constexpr std::array<std::string_view, 24> kParts = {
      "\t", "\n", "\r", "\\", "\"", "'", ",", ";",   " ",     "=",      "-",    "#",
      "{",  "[",  "}",  ":",  "n",  "1", "|", "key", "value", "\u00E9", "\xFF", {"\0", 1}};
  std::string bytes;
  for (std::uint64_t n = random.Between(min_parts, 5); n > 0; --n) {
    bytes += kParts[random.Below(kParts.size())];
  }
  return bytes;
}

TEST(RecordReaderTest, EveryExportRoundTripsAndIsNeverMisread) {
  for (std::uint64_t seed = 1; seed <= 1500 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    const auto format = static_cast<RecordFormat>(seed % 3);
    std::string file(format == RecordFormat::kCsv ? kCsvHeader : "");
    std::vector<Record> records(random.Between(1, 4));
    for (Record& record : records) {
      record = {AwkwardBytes(random, 1), AwkwardBytes(random, 0)};
      if (format == RecordFormat::kTsv && file.empty()) file = TsvPreamble(record);
      if (format != RecordFormat::kTsv && random.Chance(0.5)) {
        record.expires_at_ms = static_cast<std::int64_t>(random.Between(1ULL << 40, 1ULL << 42));
      }
      file += ToLine(format, record) + "\n";
    }
    InputOptions options{.repeats = Repeats::kLast};
    const Reading detected = ReadFile(file, options);
    if (format == RecordFormat::kTsv) {
      options = {.format = FileFormat::kTsv,
                 .encoding = text::kUtf8,
                 .header = false,
                 .repeats = Repeats::kLast};
    }
    const Reading reading = ReadFile(file, options);
    EXPECT_TRUE(!detected.refusal.empty() || detected.pairs == reading.pairs) << Printable(file);
    ASSERT_EQ(reading.records.size(), records.size())
        << Printable(file) << reading.refusal << reading.errors;
    for (std::size_t i = 0; i < records.size(); ++i) {
      EXPECT_EQ(reading.records[i].key, records[i].key);
      EXPECT_EQ(reading.records[i].value, records[i].value);
      EXPECT_EQ(reading.records[i].expires_at_ms, records[i].expires_at_ms);
    }
  }
}

TEST(RecordReaderTest, JsonDocumentsRoundTripAcrossAnyReadBoundary) {
  for (const std::size_t step : {1U, 2U, 13U}) {
    Random random(step);
    Pairs pairs;
    std::string file = "[{\"key\":\"k\",\"value\":\"v\"}\n";
    pairs.emplace_back("k", "v");
    for (int i = 0; i < 500; ++i) {
      const std::string key = AwkwardBytes(random, 1);
      const std::string number = std::to_string(random.Next()).substr(0, random.Between(1, 20));
      const std::array<std::string, 4> values = {number, "-" + number + ".250", number + "E-7",
                                                 R"({"\n":[0,-0.0,"\\",false],"n":null})"};
      pairs.emplace_back(key, values[random.Below(values.size())]);
      file += R"(,{"key_b64":")" + ToBase64(key) + R"(","value":)" + pairs.back().second + "}";
    }
    // The padding fills the sample, so that the records are parsed as they arrive.
    file.insert(file.find('\n'), std::size_t{1} << 20, ' ');
    test::SteppedSource source(file + "]", step);
    source.at_once = std::size_t{1} << 20;
    const Reading reading = ReadFrom(source, {.repeats = Repeats::kLast});
    EXPECT_EQ(reading.pairs, pairs) << "step " << step << ": " << reading.refusal;
  }
}

}  // namespace
}  // namespace decree::cli::input
