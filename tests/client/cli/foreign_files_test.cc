// Files that other programs write: compressed files, dumps of other stores, and other file types.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "kv/api/shard_map.h"
#include "tests/client/cli/record_reading.h"
#include "tests/support/gzip_sample.h"

namespace decree::cli::input {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::string_literals::operator""s;
using testing::HasSubstr;
using testing::Not;

Record OnlyRecord(const std::string& file, const InputOptions& options = {}) {
  const Reading reading = ReadFile(file, options);
  EXPECT_EQ(reading.records.size(), 1U) << file << reading.errors << reading.refusal;
  return reading.records.empty() ? Record() : reading.records.front();
}

TEST(GzipInputTest, ReadsEveryMemberAndSkipsPadding) {
  const Pairs pairs = {{"a/1", "x"}, {"a/2", "y"}};
  ExpectPairs(test::Gzip("key,value\na/1,x\na/2,y\n"), pairs);
  ExpectPairs(test::Gzip("a/1\tx\na/") + test::Gzip("") + test::Gzip("2\ty\n") + "\0\0"s, pairs);
  ExpectPairs(test::Gzip(test::Utf16Bytes(u"\uFEFFa/1,x\r\na/2,y", "UTF-16LE")), pairs);
  ExpectPairs(test::Gzip("a/1|x,y\n"), {{"a/1", "x,y"}}, {.file_name = "in.PSV.gz"});
}

TEST(GzipInputTest, ADamagedFileGivesNoRecord) {
  const std::string whole = test::Gzip("a\t1\nb\t2\n");
  for (std::size_t size = 2; size < whole.size(); ++size) {
    const Reading reading = ReadFile(whole.substr(0, size));
    EXPECT_THAT(reading.refusal, HasSubstr("truncated")) << size;
    EXPECT_EQ(reading.pairs, Pairs()) << size;
  }
  std::string damaged = whole;
  damaged[whole.size() - 8] ^= 1;  // the checksum
  EXPECT_THAT(ReadFile(damaged).refusal, HasSubstr("gzip data is corrupt"));
  EXPECT_THAT(ReadFile(whole + "c,3\n").refusal, HasSubstr("other data follows"));
  EXPECT_THAT(ReadFile(test::Gzip(whole)).refusal, HasSubstr("Unpack an archive"));
}

TEST(GzipInputTest, StopsDecompressingAtTheLimitOfALine) {
  const std::string member = test::Gzip(std::string(std::size_t{1} << 20, 'x'));
  std::string file = test::Gzip("a\t");
  for (int i = 0; i < 1000; ++i) file += member;
  test::SteppedSource source(file);
  const RecordReader reader(source, {});
  EXPECT_LT(reader.offset(), 2 * member.size());
  EXPECT_THAT(ReadFile(file).refusal, HasSubstr("line 1 is longer than the limit of 8 MiB"));
}

TEST(FileTypeTest, AFileOfAnotherTypeIsRefused) {
  std::string tar = "in.tsv";
  tar.resize(257);
  tar += "ustar";
  tar.resize(512);
  for (int i = 0; i < 300'000; ++i) tar += "a\t1\n";
  const Pairs cases = {
      {"HOSTS=db1,db2\nPORTS=80,443\n", "file of settings"},
      {"\uFEFF# hosts, ports\r\nexport HOSTS=\"a;b\"\r\n\r\nports = 80;443\r\n", "line 1"},
      {"[db]\nhosts = a,b\n", "line 1"},
      {"hosts: a,b\nports: 80,443\n", "file of settings"},
      {"  key | value \r\n------+------\r\n a    | 1,2\r\n(1 row)\r\n", "line 3"},
      {" a | 1\n b | 2\n", "line 1"},
      {"<?xml version=\"1.0\"?>\n<a>1,2</a>\n", "line 1"},
      {"{key: 'a', value: '1'}\n", "line 1"},
      {"[1,2]\n", "found a number"},
      {"REDIS0011\xFA\tredis-ver\x05"
       "7.2.4\xFA\nredis-bits\xC0@\xFF",
       "not UTF-8 text"},
      {"SQLite format 3\0\x10\0,\n"s, "not UTF-8 text"},
      {"\x01\x02\xF0\t\x03\0\n\x04,\x05\n"s, "not UTF-8 text"},
      {tar, "Unpack an archive"},
      {test::Gzip(tar), "Unpack an archive"}};
  for (const auto& [file, message] : cases) {
    const Reading reading = ReadFile(file);
    EXPECT_THAT(reading.refusal, HasSubstr(message)) << Excerpt(file);
    EXPECT_EQ(reading.pairs, Pairs()) << Excerpt(file);
  }
  EXPECT_THAT(ReadFile("| key | value |\n|:--|--:|\n| a | 1 |\n").refusal, HasSubstr("line 3"));
}

TEST(FileTypeTest, RecordsMayResembleAnyType) {
  ExpectPairs("A=1,2\n", {{"A=1", "2"}}, {FileFormat::kCsv});
  ExpectPairs("YQ==,1\nYWI=,2\n", {{"YQ==", "1"}, {"YWI=", "2"}});
  ExpectPairs("a/1,x | y\n", {{"a/1", "x | y"}}, {.separator = ','});
  ExpectPairs("key|value\na|1\n(1 row)\n", {{"a", "1"}});
  const std::string table = "k | v\n--+--\na | 1";
  for (const std::string& key : std::vector<std::string>{
           "A=1", "a: b", "//a", "┌─", "|-|-|", "<?xml", "#!/bin/sh", "SET a", "(1 row)", "\\.",
           "\\N", "%PDF-", "REDIS0011\xFA", "SQLite format 3\0"s, test::Gzip("a\t1\n")}) {
    for (const auto format : {RecordFormat::kJsonLines, RecordFormat::kTsv, RecordFormat::kCsv}) {
      const std::string header(format == RecordFormat::kCsv ? kCsvHeader : "");
      const InputOptions options{format == RecordFormat::kTsv ? FileFormat::kTsv
                                                              : FileFormat::kAuto};
      ExpectPairs(header + ToLine(format, {key, table}) + "\n", {{key, table}}, options);
    }
  }
}

TEST(TsvHeaderTest, EverySpellingOfKeyAndValueIsAHeader) {
  for (const char* file :
       {"key\tvalue\na\t1\n", "Key\tValue\na\t1\n", "value\tkey\n1\ta\n", "KEY \t value\na\t1\n",
        "\"key\"\t\"value\"\n\"a\"\t\"1\"\n", "#key\tvalue\na\t1\n"}) {
    EXPECT_THAT(ExpectPairs(file, {{"a", "1"}}), HasSubstr("--no-header"));
  }
  ExpectPairs("Key\tValue\na\t1\n", {{"Key", "Value"}, {"a", "1"}}, {.header = false});
  EXPECT_THAT(ReadFile("city\tcountry\nOslo\tNorway\n").notes,
              HasSubstr(R"(the first record is "city", "country")"));
}

TEST(TsvHeaderTest, TheOrderOfTheRowsDoesNotMatter) {
  const auto place = [](const auto& pair) {
    return std::pair(ShardOf(pair.first, 64).value, pair);
  };
  Pairs pairs = {{"Key", "Value"}};
  for (int i = 0; pairs.size() < 20 && i < 100'000; ++i) {
    const std::pair<std::string, std::string> pair("z" + std::to_string(i), "v");
    if (place(pairs.front()) < place(pair)) pairs.push_back(pair);
  }
  std::ranges::sort(pairs, {}, place);
  std::string file;
  for (const auto& [key, value] : pairs) file += ToLine(RecordFormat::kTsv, {key, value}) + "\n";
  ExpectPairs(file, Pairs(pairs.begin() + 1, pairs.end()));
  ExpectPairs(file, pairs, {.format = FileFormat::kTsv, .header = false});
}

TEST(TsvHeaderTest, AHeaderNeedsAFlagWhereAnExportIsLikely) {
  EXPECT_THAT(ReadFile("key\tvalue\n").refusal, HasSubstr("--no-header"));
  EXPECT_THAT(ReadFile("\nKey\tValue\na\t1\n").refusal, HasSubstr("--no-header"));
  EXPECT_THAT(ReadFile("key\tvalue\na\t1\n", {FileFormat::kTsv}).refusal, HasSubstr("--no-header"));
  ExpectPairs("key\tvalue\na\t1\n", {{"a", "1"}}, {.skip = 1});
  ExpectPairs("user\tvalue\nname\tvalue\n", {{"user", "value"}, {"name", "value"}},
              {FileFormat::kTsv});
}

TEST(PostgresCopyTest, DecodesEscapesAndReportsNull) {
  const Reading reading =
      ReadFile("u/1\t\"Ada\"\nu/2\t\\N\nu/3\ta\\fb\\v\\b\\\\N\n\\.\n", {FileFormat::kTsv});
  EXPECT_EQ(reading.pairs, (Pairs{{"u/1", "\"Ada\""}, {"u/3", "a\fb\v\b\\N"}}));
  EXPECT_THAT(reading.errors, testing::StartsWith("2: the value of \"u/2\" is NULL"));
  EXPECT_EQ(reading.refusal, "");
  ExpectPairs("key\tvalue\tttl\na\t\"x\"\t\\N\n", {{"a", "\"x\""}}, {FileFormat::kTsv});
  for (const char* text : {"C:\\Users", "a\\01", "a\\"}) {
    EXPECT_THAT(ReadFile("a\t"s + text + "\n", {FileFormat::kTsv}).refusal, HasSubstr("tsv-raw"))
        << text;
  }
}

TEST(CsvPaddingTest, RemovesOneSpaceAndOnlyWhileEveryRowHasIt) {
  ExpectPairs("k1, a\nk2,  b\n", {{"k1", "a"}, {"k2", " b"}});
  ExpectPairs("k1, a\nk2,\" b\"\n", {{"k1", "a"}, {"k2", " b"}});
  ExpectPairs("k1,  a\n", {{"k1", "  a"}}, {FileFormat::kCsv});
  std::string file;
  for (int i = 0; i < 1200; ++i) file += "k" + std::to_string(i) + ", v\n";
  EXPECT_THAT(ReadFile(file + "z1,x\n").refusal, HasSubstr("line 1201: no space follows"));
}

TEST(ForeignFieldsTest, ReadsTtls) {
  for (const char* file :
       {R"([{"key":"a","value":"1","expiration_ttl":600,"expiration":null}])",
        R"({"key":"a","value":"1","expirationTtl":"600"})", R"({"key":"a","value":"1","pttl":6e5})",
        R"({"db":0,"key":"a","ttl":600,"type":"string","value":"1","size":1})",
        "TTL Seconds,Value,Key\n600,1,a\n", "key,value,ttl\na,1,0h10m0s\n"}) {
    const Record record = OnlyRecord(file);
    EXPECT_EQ(record.ttl, seconds(600)) << file;
    EXPECT_EQ(record.expires_at_ms, 0) << file;
    EXPECT_THAT(ReadFile(file).notes, Not(HasSubstr("warning")));
  }
  EXPECT_THAT(ReadFile("key,value,ttl\na,1,600\n").errors, HasSubstr("--ttl-unit"));
  EXPECT_EQ(OnlyRecord("key,value,ttl\na,1,600\n", {.ttl_unit = milliseconds(1)}).ttl.count(), 600);
  EXPECT_THAT(ReadFile(R"({"key":"a","value":"1","pttl":1e300})").errors, HasSubstr("1: "));
}

TEST(ForeignFieldsTest, ReadsExpiryTimes) {
  for (const char* field :
       {R"("expireat":1893456000)", R"("ExpireAt":1893456000000)",
        R"("expireat":"2030-01-01T08:00:00+08:00")", R"("ttl":5,"expireat":1893456000.0)",
        R"("expiresAt":1893456000)", R"("expires_at":1893456000000.0)"}) {
    const std::string file = R"({"key":"a","value":"1",)"s + field + "}";
    EXPECT_EQ(OnlyRecord(file, {.expiry_column = "expireat"}).expires_at_ms, 1'893'456'000'000)
        << field;
  }
  for (const char* file : {"id,until\na,1893456000\n", R"({"id":"a","until":1893456000})"}) {
    const InputOptions options{.key_column = "id", .value_column = ".", .expiry_column = "Until"};
    EXPECT_EQ(OnlyRecord(file, options).expires_at_ms, 1'893'456'000'000) << file;
  }
  const InputOptions options{.expiry_column = "expiry"};
  EXPECT_THAT(ReadFile("key,value,expiry\na,1,12/27\n", options).refusal, HasSubstr("found 12/27"));
  EXPECT_THAT(ReadFile("key,value\na,1\n", options).refusal, HasSubstr("a name in the header"));
}

TEST(ForeignFieldsTest, AValueColumnTurnsOtherFieldsIntoData) {
  const std::vector<std::pair<const char*, InputOptions>> cases = {
      {R"({"key":"a","value":"1","pttl":5})", {.value_column = "value"}},
      {"key,plan,expires\na,1,2001-12-31T00:00:00Z\n", {.value_column = "plan"}},
      {R"({"key":"a","ttl":5})", {.value_column = "."}}};
  for (const auto& [file, options] : cases) {
    EXPECT_EQ(RemainingTtl(OnlyRecord(file, options), bulk::ClusterTime()).count(), 0) << file;
    EXPECT_THAT(ReadFile(file, options).notes, HasSubstr("is not read as an expiry"));
  }
}

TEST(ForeignFieldsTest, DecodesValuesThatAreMarkedAsBase64) {
  const Pairs pairs = {{"a", "hello"}, {"b", "eA=="}};
  ExpectPairs(R"([{"key":"a","value":"aGVsbG8=","base64":true},)"
              R"({"key":"b","value":"eA==","base64":false}])",
              pairs);
  ExpectPairs("key,value,Base64\na,aGVsbG8=,TRUE\nb,eA==,\n", pairs);
  ExpectPairs(R"({"key":"a","value":"aGVsbG8=","encoding":"base64"})", {{"a", "hello"}});
}

TEST(ForeignFieldsTest, ReadsRedisTypesAndWarnsAboutMergedDatabases) {
  EXPECT_THAT(ExpectPairs(R"([{"db":0,"key":"h","type":"hash","hash":{"f":"1"}},)"
                          R"({"db":1,"key":"l","type":"list","values":["x"]}])",
                          {{"h", R"({"f":"1"})"}, {"l", R"(["x"])"}}),
              HasSubstr("several Redis databases"));
}

TEST(ForeignFieldsTest, ConsulFlagsMayHaveAFraction) {
  ExpectPairs(R"([{"key":"a","flags":0.0,"value":"MQ=="}])", {{"a", "1"}});
}

TEST(ForeignFieldsTest, AnEtcdDumpWithoutValuesNeedsItsFormatStated) {
  const std::string dump = R"({"header":{"cluster_id":1},"kvs":[{"key":"YQ==","version":1}]})";
  EXPECT_THAT(ReadFile(dump).refusal, HasSubstr("--keys-only"));
  EXPECT_THAT(ExpectPairs(dump, {{"a", ""}}, {FileFormat::kEtcd}), HasSubstr("--keys-only"));
}

TEST(JsonDocumentsTest, StoresTheWholeRecordWhateverItsFieldsAreCalled) {
  const std::string document =
      R"({"id":"u1","key":"k","flags":1,"op":"delete","enc":"hex","n":[1.50,{"\"":null}]})";
  for (const std::string& file :
       {document, "[ " + document + "\n]", R"({"data":[)" + document + "]}"}) {
    ExpectPairs(file, {{"u1", document}}, {.key_column = "id", .value_column = "."});
  }
  EXPECT_THAT(ReadFile("id,n\n1,2\n", {.value_column = "."}).refusal,
              HasSubstr("requires --key-column"));
}

TEST(JsonDocumentsTest, AFirstRecordWithoutItsKeyIsNoContainer) {
  const Reading reading = ReadFile(R"({"kids":[{"id":"t"}]})"
                                   "\n"
                                   R"({"id":"b"})",
                                   {.key_column = "id", .value_column = "."});
  EXPECT_THAT(reading.errors + reading.refusal, HasSubstr("\"id\""));
  for (const auto& [key, value] : reading.pairs) EXPECT_EQ(key, "b");
}

TEST(JsonDocumentsTest, APathSelectsANestedField) {
  const std::string item = R"({"id":{"S":"u/1"},"a.b":{"N":"7"}})";
  const std::string line = R"({"Item":)" + item + "}\n";
  for (const char* path : {"Item.id.S", ".item.id.S", "Item.id"}) {
    ExpectPairs(line, {{"u/1", item}}, {.key_column = path, .value_column = "Item"});
  }
  ExpectPairs(line, {{"7", "u/1"}}, {.key_column = "Item.a.b.N", .value_column = "Item.id.S"});
  ExpectPairs(R"({"Items":[)" + item + R"(],"Count":1,"ScannedCount":1})", {{"u/1", item}},
              {.key_column = "id", .value_column = "."});
  ExpectPairs(R"({"_id":{"$oid":"65a1"},"value":"x"})", {{"65a1", "x"}}, {.key_column = "_id"});
  ExpectPairs(test::Gzip(""), {}, {.key_column = "Item.id", .value_column = "."});
  EXPECT_THAT(ReadFile(line).refusal, HasSubstr("--key-column"));
  EXPECT_THAT(ReadFile(line, {.key_column = "Item.no"}).refusal, HasSubstr("\"Item.no\""));
}

TEST(LiveFeedTest, WaitsAfterALineThatMayBeATitleOrAHeader) {
  const Pairs one = {{"a", "1"}};
  ExpectPairs("# made today, by me\nvalue,key\n1,a\n", one,
              {.format = FileFormat::kCsv, .separator = ',', .header = true});
  ExpectPairs("Report\nkey\tvalue\na\t1\n", one, {.format = FileFormat::kTsv, .header = true});
  ExpectPairs("Report\t\nkey\tvalue\r\na\t1\r\n", one);
  EXPECT_THAT(ReadFile("user\tvalue\na\tx\\by\n").refusal, HasSubstr("may be a header"));
}

TEST(LiveFeedTest, StartsAfterTheFirstLineOnlyIfThatSettlesTheFormat) {
  const auto bytes_read = [](const std::string& first_line) {
    test::SteppedSource source(first_line + "rest", 1);
    source.pauses = true;
    const RecordReader reader(source, {});
    return source.delivered();
  };
  for (const std::string line : {"a\t1\n", "{\"key\":\"a\",\"value\":\"1\"}\n", "key,value\r\n"}) {
    EXPECT_EQ(bytes_read(line), line.size()) << line;
  }
  for (const std::string line : {"[\n", "{\n", "{\"a\":1}\n", "key\tvalue\n", "a/1,x\n"}) {
    EXPECT_GT(bytes_read(line), line.size()) << line;
  }
}

}  // namespace
}  // namespace decree::cli::input
