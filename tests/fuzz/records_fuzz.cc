// Files that `decree import` reads, in every format. The result does not depend on how the bytes
// arrive, and each export format returns the records as they were.
#include "client/cli/input/record_reader.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/support/gzip_sample.h"
#include "tests/support/text_samples.h"

namespace decree::fuzz {
namespace {

using cli::Record;
using cli::RecordFormat;
using cli::input::FileFormat;
using cli::input::InputOptions;

std::vector<Record> ReadRecords(std::string_view bytes, const InputOptions& options,
                                std::size_t step = SIZE_MAX) {
  test::SteppedSource source(std::string(bytes), step);
  cli::input::RecordReader reader(source, options);
  std::vector<Record> records;
  std::uint64_t position = 0;
  while (auto record = reader.Next()) {
    DECREE_CHECK(reader.position() > position && reader.offset() <= bytes.size());
    position = reader.position();
    if (*record) records.push_back(std::move(**record));
  }
  DECREE_CHECK(reader.status() || !reader.status().error().detail().empty());
  return records;
}

void CheckSameRecords(const std::vector<Record>& found, const std::vector<Record>& wanted) {
  DECREE_CHECK(std::ranges::equal(found, wanted, [](const Record& a, const Record& b) {
    return a.key == b.key && a.value == b.value;
  }));
}

void CheckExports(const std::vector<Record>& records) {
  for (const auto format : {RecordFormat::kJsonLines, RecordFormat::kTsv, RecordFormat::kCsv}) {
    std::string file(format == RecordFormat::kCsv ? cli::kCsvHeader : "");
    InputOptions options;
    if (format == RecordFormat::kTsv) {
      // Raw bytes can imitate another format or encoding, so both are stated.
      file = text::kByteOrderMark;
      options = {.format = FileFormat::kTsv, .encoding = text::kUtf8, .header = false};
    }
    options.repeats = cli::input::Repeats::kLast;
    for (const Record& record : records) file += ToLine(format, record) + "\n";
    CheckSameRecords(ReadRecords(file, options), records);
  }
}

void Run(std::string_view input) {
  Pieces pieces(input);
  const std::uint8_t flags = pieces.Byte();
  InputOptions options;
  options.format = static_cast<FileFormat>(flags & 7);
  if ((flags & 8) != 0) options.header = (flags & 16) != 0;
  if ((flags & 32) != 0) options.key_column = "2";
  if ((flags & 64) != 0) options.value_column = "v";
  if ((flags & 96) == 96) {
    options.key_column = "a.b";
    options.value_column = ".";
  }
  options.skip = flags >> 7;
  const std::string_view bytes = pieces.Rest();
  const std::vector<Record> records = ReadRecords(bytes, options);
  CheckSameRecords(ReadRecords(bytes, options, 3), records);
  CheckExports(records);
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds = {
      "{tag}0\tvalue\r\n{tag}1\tvalue\\n\r\n{tag}2\t\"quoted\"\nno tab\n",
      "Title\n\nValue;Key;ttl\n\"a\n\"\"b\";'=c;1s\n",
      "key,value,expires_at,enc\naw==,'+A==,2030-01-01T00:00:00.5+01:00,base64\n",
      "{\"key\":\"a\",\t\"value\":[1.5,{\"b\":null}]}\n{\"key\":1}\n{\"enc\":\"hex\"}\n",
      R"([{"key":"a","flags":0,"value":"MQ=="},{"key":"b","flags":1,"value":null}])",
      R"({"header":{"cluster_id":1},"kvs":[{"key":"YQ==","lease":0},)"
      R"({"key":"Yg==","value":"MQ=="}],"more":true})",
      R"({"a":"1","b":{"c":[true]}})",
      R"([{"db":0,"type":"hash","key":{"S":"a"},"hash":{},"ttl":9,"expiresAt":2e9,"base64":0}])",
      test::Gzip("a\t1\n") + test::Gzip("b\t2\n"),
      test::Utf16Bytes(u"\uFEFFa\t\"\U0001F600\nb\"\r\n", "UTF-16LE")};
  for (std::string& seed : seeds) seed.insert(0, Number(0, 1));
  seeds.push_back(Number(static_cast<std::uint8_t>(FileFormat::kTsv), 1) +
                  "a\t1\nb\tpage\\fbreak\nc\t\\N\n\\.\n");
  return seeds;
}

void CheckSeed(std::string_view seed) { DECREE_CHECK(!ReadRecords(seed.substr(1), {}).empty()); }

const Registration kRecords{{"records", Run, Seeds, CheckSeed}};

}  // namespace
}  // namespace decree::fuzz
