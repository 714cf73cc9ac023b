#include "kv/text/whole_text.h"

#include <gtest/gtest.h>

#include <fstream>

#include "tests/support/text_samples.h"

namespace decree::text {
namespace {

TEST(WholeTextTest, DecodesMarksUtf16AndCrEndings) {
  EXPECT_EQ(DecodeText("\uFEFFa\r\nb").value(), "a\r\nb");
  EXPECT_EQ(DecodeText("a\rb\r").value(), "a\nb\n");
  EXPECT_EQ(DecodeText("a\rb\n").value(), "a\rb\n");
  EXPECT_EQ(DecodeText(test::Utf16Bytes(u"\uFEFF\u00E9\n", "UTF-16BE")).value(), "\u00E9\n");
  const auto cut = DecodeText(test::Utf16Bytes(u"\uFEFFa\n", "UTF-16LE") + "b");
  ASSERT_FALSE(cut);
  EXPECT_EQ(cut.error().detail(), "line 2 is not valid UTF-16LE");
}

TEST(WholeTextTest, RefusesUtf16WithoutAMark) {
  const auto text = DecodeText(test::Utf16Bytes(u"data = 'd'\n", "UTF-16LE"));
  ASSERT_FALSE(text);
  EXPECT_EQ(text.error().detail(), "line 1 has a zero byte; save the file as UTF-8 text");
}

TEST(WholeTextTest, StopsReadingAtTheLimit) {
  test::SteppedSource exact(std::string(1024, 'x'));
  EXPECT_TRUE(ReadBytes(exact, 1024));
  test::SteppedSource endless("", 100, 'x');
  const auto bytes = ReadBytes(endless, 1024);
  ASSERT_FALSE(bytes);
  EXPECT_EQ(bytes.error().ToString(), "too_large: larger than the limit of 1 KiB");
  EXPECT_EQ(endless.delivered(), 1100U);
}

TEST(WholeTextTest, ADirectoryOrAMissingFileIsNotAnEmptyText) {
  for (const std::string& path : {testing::TempDir(), testing::TempDir() + "no/such/file"}) {
    std::ifstream in(path);
    EXPECT_FALSE(ReadText(in, 100)) << path;
  }
}

}  // namespace
}  // namespace decree::text
