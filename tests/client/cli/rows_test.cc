#include "client/cli/bulk/rows.h"

#include <gtest/gtest.h>

#include "client/cli/output.h"

namespace decree::cli {
namespace {

// record_reader_test.cc reads these rows back.
TEST(RowsTest, EachFormatWritesTextBytesAndExpiries) {
  const Record text{"a\tb", "say \"hi\"\n", 1'893'456'000'000};
  EXPECT_EQ(ToLine(RecordFormat::kJsonLines, text),
            R"({"key":"a\tb","value":"say \"hi\"\n","expires_at":1893456000000})");
  EXPECT_EQ(ToLine(RecordFormat::kTsv, text), "a\\tb\tsay \"hi\"\\n");
  EXPECT_EQ(ToLine(RecordFormat::kCsv, text), "\"a\tb\",\"say \"\"hi\"\"\n\",1893456000000,");
  const Record bytes{"k", "\xff"};
  EXPECT_EQ(ToLine(RecordFormat::kJsonLines, bytes),
            R"({"key":"aw==","value":"/w==","enc":"base64"})");
  EXPECT_EQ(ToLine(RecordFormat::kTsv, bytes), "k\t\xff");
  EXPECT_EQ(ToLine(RecordFormat::kCsv, bytes), "aw==,/w==,,base64");
}

TEST(RowsTest, EveryAsciiCharacterIsWrittenAsTheJsonLibraryDoes) {
  for (char c = 0; c < 127; ++c) {
    const boost::json::object object{{"key", "k"}, {"value", std::string(1, c)}};
    EXPECT_EQ(ToLine(RecordFormat::kJsonLines, {"k", {c}}), boost::json::serialize(object));
  }
}

TEST(RowsTest, NoCsvCellStartsAFormula) {
  EXPECT_EQ(ToLine(RecordFormat::kCsv, {"=A1", "@SUM(1)"}), "'=A1,'@SUM(1),,");
  EXPECT_EQ(ToLine(RecordFormat::kCsv, {"'-1", " +1"}), "''-1,' +1,,");
  EXPECT_EQ(ToLine(RecordFormat::kCsv, {"-5", "+1.5e3"}), "-5,+1.5e3,,") << "numbers are not";
  EXPECT_EQ(ToLine(RecordFormat::kCsv, {"-5+A1", "-inf"}), "'-5+A1,'-inf,,");
  EXPECT_EQ(ToLine(RecordFormat::kCsv, {"'a", "\t=1"}), "'a,\"'\t=1\",,");
  EXPECT_EQ(ToLine(RecordFormat::kCsv, {"k", "\xf8"}), "aw==,'+A==,,base64");
}

TEST(RowsTest, NoTsvCellStartsAFormula) {
  EXPECT_EQ(ToLine(RecordFormat::kTsv, {"=1+1", "@SUM(1)"}), "\\=1+1\t\\@SUM(1)");
  EXPECT_EQ(ToLine(RecordFormat::kTsv, {"\"=A1\"", " \x01+A1"}), "\\\"=A1\"\t \x01\\+A1");
  EXPECT_EQ(ToLine(RecordFormat::kTsv, {"-5", "-5+A1"}), "-5\t\\-5+A1");
  EXPECT_EQ(ToLine(RecordFormat::kTsv, {"a=1", "\t=1"}), "a=1\t\\t=1");
}

TEST(EncodingTest, HexTakesBothCasesAndWholeBytesOnly) {
  std::string bytes;
  ASSERT_TRUE(FromHex("00fFa1", &bytes));
  EXPECT_EQ(bytes, std::string("\x00\xff\xa1", 3));
  EXPECT_EQ(ToHex(bytes), "00ffa1");
  EXPECT_FALSE(FromHex("0", &bytes));
  EXPECT_FALSE(FromHex("0g", &bytes));
}

}  // namespace
}  // namespace decree::cli
