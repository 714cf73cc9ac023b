#include "client/cli/bulk/batch_file.h"

#include <gtest/gtest.h>

#include "tests/support/text_samples.h"

namespace decree::cli {
namespace {

std::string WhyNot(const std::string& text) {
  const auto file = ParseBatchFile(text);
  return file ? "" : file.error().detail();
}

TEST(BatchFileTest, TakesTheObjectOfHttpAndAnObjectALine) {
  const std::string ops[] = {R"({"op":"put","key":"a","value":"1","ttl":"30s"})",
                             R"({"op":"put","key_b64":"AP8=","value_b64":"/w==","if_version":"7"})",
                             R"({"op":"delete","key":"c","if_version":8})",
                             R"({"op":"check","key":"d","if_absent":true})"};
  std::string lines = "\n";
  std::string object = "{\"ops\":[";
  for (const std::string& op : ops) {
    lines += op + "\n";
    object += (object.ends_with('[') ? "" : ",\n ") + op;
  }
  for (const std::string& text : {lines, object + "]}"}) {
    const auto file = ParseBatchFile(text);
    ASSERT_TRUE(file) << file.error().detail();
    ASSERT_EQ(file->words, (std::vector<std::string>{"put", "put", "delete", "check"}));
    const auto& parsed = file->batch.ops();
    EXPECT_EQ(parsed[0].options.ttl, std::chrono::seconds(30));
    EXPECT_EQ(parsed[1].key, std::string("\x00\xff", 2));
    EXPECT_EQ(parsed[1].value, "\xff");
    EXPECT_EQ(parsed[1].options.if_version, Version{7});
    EXPECT_EQ(parsed[2].options.if_version, Version{8});
    EXPECT_TRUE(parsed[3].options.if_absent);
  }
}

TEST(BatchFileTest, TakesGetAddAndTouch) {
  const auto file = ParseBatchFile(R"([{"op":"get","key":"a"},{"op":"add","key":"b","delta":-5},
      {"op":"add","key":"c","delta":"7"},{"op":"touch","key":"d","ttl":"30s"}])");
  ASSERT_TRUE(file) << file.error().detail();
  const auto& ops = file->batch.ops();
  ASSERT_EQ(ops.size(), 4U);
  EXPECT_EQ(ops[0].kind, WriteBatch::Kind::kGet);
  EXPECT_EQ(ops[1].kind, WriteBatch::Kind::kAdd);
  EXPECT_EQ(ops[1].value, "-5");
  EXPECT_EQ(ops[2].value, "7");
  EXPECT_EQ(ops[3].kind, WriteBatch::Kind::kTouch);
  EXPECT_EQ(ops[3].options.ttl, std::chrono::seconds(30));
}

TEST(BatchFileTest, OneOperationIsALineLikeAnyOther) {
  EXPECT_EQ(ParseBatchFile(R"({"op":"put","key":"a","value":""})")->batch.size(), 1u);
}

TEST(BatchFileTest, TakesArraysMarksUtf16AndAnyLineEnding) {
  const std::string op = R"({"op":"delete","key":"a"})";
  const std::string array = "[" + op + ",\r\n" + op + "]";
  for (const std::string& text :
       {array, "\uFEFF{\"ops\":" + array + "}", op + "\r" + op + "\r",
        test::Utf16Bytes(u"\uFEFF" + std::u16string(array.begin(), array.end()), "UTF-16LE")}) {
    ASSERT_EQ(WhyNot(text), "");
    EXPECT_EQ(ParseBatchFile(text)->batch.size(), 2u);
  }
}

TEST(BatchFileTest, NamesTheLineOfASyntaxError) {
  const std::string op = R"({"op":"delete","key":"a"})";
  for (const std::string& text : {"{\n\"ops\":[\n" + op + ",\n]\n}\n",
                                  op + "\n\n{\"op\":\"put\"\n" + op, std::string("{\n\nops:[]}")}) {
    EXPECT_TRUE(WhyNot(text).starts_with("line 3 is not valid JSON")) << WhyNot(text);
  }
}

TEST(BatchFileTest, NamesTheColumnAndTheKindOfASyntaxError) {
  const std::pair<const char*, const char*> wrong[] = {
      {R"([{"op":"get","key":"a"},])", "line 1 is not valid JSON: a trailing comma at column 24"},
      {"{\n  \"op\":\"get\",\n}", "line 2 is not valid JSON: a trailing comma at column 13"},
      {"[\n  // why\n]", "line 2 is not valid JSON: a comment at column 3"},
      {"# why\n[]", "line 1 is not valid JSON: a comment at column 1"},
      {"{op:1}", "line 1 is not valid JSON: syntax error at column 2"}};
  for (const auto& [text, why] : wrong) EXPECT_EQ(WhyNot(text), why) << text;
}

TEST(BatchFileTest, RefusesAHugeArrayBeforeBuildingIt) {
  std::string zeros = "[";
  for (int i = 0; i < 200'000; ++i) zeros += "0,";
  EXPECT_EQ(WhyNot(zeros + "0]"), "the file has too many operations for one batch");
}

TEST(BatchFileTest, SaysWhichOperationIsWrongAndHow) {
  EXPECT_EQ(WhyNot(""), "the batch contains no operations");
  EXPECT_TRUE(ParseBatchFile(R"({"ops":[]})").value().batch.empty());
  EXPECT_NE(WhyNot(R"({"ops":[],"more":1})").find("no other fields"), std::string::npos);
  EXPECT_NE(WhyNot("{\"op\"\n").find("line 1 is not valid JSON"), std::string::npos);
  const std::string good = R"({"op":"put","key":"a","value":"1"})"
                           "\n";
  const std::pair<const char*, const char*> wrong[] = {
      {R"({"op":"put","key":"b"})", "operation 1: put requires a \"value\""},
      {R"({"op":"delete","key":"b","value":"x"})", "operation 1: \"value\" is only valid for put"},
      {R"({"op":"get","key":"b","if_version":1})",
       "operation 1: get does not accept a condition; add a check of the same key"},
      {R"({"op":"add","key":"b"})", "operation 1: add requires a \"delta\""},
      {R"({"op":"add","key":"b","delta":"1.5"})",
       "operation 1: \"delta\" must be a signed 64-bit integer, found \"1.5\""},
      {R"({"op":"get","key":"b","delta":1})", "operation 1: \"delta\" is only valid for add"},
      {R"({"op":"add","key":"b","delta":5.0})",
       "operation 1: \"delta\" must be a signed 64-bit integer, without a decimal point or "
       "exponent"},
      {R"({"op":"touch","key":"b"})", "operation 1: touch requires a \"ttl\""},
      {R"({"op":"add","key":"b","delta":1,"ttl":"never"})",
       "operation 1: the ttl \"never\" is only valid for touch"},
      {R"({"op":"set","key":"b","value":"x"})",
       "operation 1: \"op\" must be put, delete, check, get, add, touch or check_range, found "
       "\"set\""},
      {R"({"op":"put","key":"b","value":null})", "operation 1: put requires a \"value\""},
      {R"({"op":"put","value":"b"})", "operation 1: missing field \"key\""},
      {R"({"op":"check","key":"b"})",
       "operation 1: check requires exactly one of \"if_version\" and \"if_absent\""},
      {R"({"op":"check","key":"b","if_absent":true,"ttl":"1s"})",
       "operation 1: \"ttl\" is only valid for put, add and touch"},
      {R"({"op":"put","key":"b","key_b64":"YQ==","value":"x"})",
       "operation 1: \"key\" and \"key_b64\" cannot be combined"},
      {R"({"op":"put","key":"b","value_b64":"!"})",
       "operation 1: \"value_b64\" is not valid base64"},
      {R"({"op":"put","key":"b","value":1})",
       "operation 1: \"value\" must be a string, found a number"},
      {R"({"op":"put","key":"b","value":"x","if_version":-3})",
       "operation 1: \"if_version\" must be a non-negative integer, found -3"},
      {R"({"op":"put","key":"b","value":"x","if_absent":1})",
       "operation 1: \"if_absent\" must be true or false, found a number"},
      {R"({"op":"put","key":"b","value":"x","ttl":30})",
       "operation 1: \"ttl\" must be a string such as \"30s\", found a number"},
      {R"({"op":"put","key":"b","value":"x","ttl":"30"})",
       "operation 1: \"ttl\" must be a duration such as \"30s\", found \"30\""},
      {R"({"op":"put","key":"b","value":"x","vlaue":"x"})", "operation 1: unknown field \"vlaue\""},
      {"7", "operation 1: expected a JSON object, found a number"}};
  for (const auto& [line, why] : wrong) EXPECT_EQ(WhyNot(good + line), why) << line;
}

}  // namespace
}  // namespace decree::cli
