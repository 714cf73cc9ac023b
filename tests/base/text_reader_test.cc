#include "kv/text/text_reader.h"

#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "kv/base/random.h"
#include "tests/support/text_samples.h"

namespace decree::text {
namespace {

std::vector<std::string> ReadAllLines(TextReader& reader) {
  std::vector<std::string> lines;
  while (const auto line = reader.ReadLine()) {
    lines.emplace_back(line->text);
    EXPECT_EQ(line->number, lines.size());
  }
  return lines;
}

TEST(TextReaderTest, LinesSurviveAnyEncodingEndingAndReadSize) {
  constexpr std::array<std::u16string_view, 3> kEndings = {u"\n", u"\r\n", u"\r"};
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    std::vector<std::string> lines(random.Between(1, 6));
    std::u16string units = u"\uFEFF";
    for (std::string& line : lines) {
      for (std::uint64_t n = random.Between(1, 4); n > 0; --n) {
        const bool wide = random.Chance(0.5);
        line += wide ? "\U0001F60A" : "x";  // its UTF-16 contains the byte of LF
        units += wide ? u"\U0001F60A" : u"x";
      }
      if (&line != &lines.back() || random.Chance(0.5)) units += kEndings[random.Below(3)];
    }
    const char* encoding = seed % 2 == 0 ? "UTF-16LE" : "UTF-16BE";
    test::SteppedSource source(test::Utf16Bytes(units, encoding), random.Between(1, 7));
    TextReader reader(ReadHead(source, 2).value(), encoding, &source);
    EXPECT_EQ(ReadAllLines(reader), lines) << "seed " << seed;
    EXPECT_TRUE(reader.status()) << "seed " << seed;
  }
}

TEST(TextReaderTest, ReadsTheLastLetterOfAnEncodingWithCombiningAccents) {
  test::SteppedSource source("a\nb", 1);
  TextReader reader({}, "CP1258", &source);
  EXPECT_EQ(ReadAllLines(reader), (std::vector<std::string>{"a", "b"}));
}

TEST(TextReaderTest, ACrCanBeData) {
  TextReader reader({"a\rb\r\nc\r", true}, kUtf8, nullptr);
  reader.set_cr_ends_line(false);
  EXPECT_EQ(ReadAllLines(reader), (std::vector<std::string>{"a\rb", "c"}));
}

TEST(TextReaderTest, RefusesAnEndlessLineSoonAfterTheLimit) {
  for (const char filler : {'x', '\r'}) {
    test::SteppedSource source("first\n", SIZE_MAX, filler);
    TextReader reader({}, kUtf8, &source);
    reader.set_cr_ends_line(false);
    EXPECT_EQ(ReadAllLines(reader), std::vector<std::string>{"first"});
    ASSERT_FALSE(reader.status());
    EXPECT_EQ(reader.status().error().ToString(),
              "too_large: line 2 is longer than the limit of 8 MiB");
    EXPECT_LT(source.delivered(), kMaxLineBytes + (1 << 20));
  }
}

TEST(TextReaderTest, ReportsTruncatedUtf16AtItsLine) {
  TextReader reader({test::Utf16Bytes(u"a\nb", "UTF-16LE") + "c", true}, "UTF-16LE", nullptr);
  EXPECT_EQ(ReadAllLines(reader), std::vector<std::string>{"a"});
  ASSERT_FALSE(reader.status());
  EXPECT_EQ(reader.status().error().detail(), "line 2: the text is not valid UTF-16LE");
}

TEST(TextReaderTest, TheHeadEndsAtAPauseOnlyIfTheCallerHasEnough) {
  const auto read = [](std::size_t size, std::size_t enough) {
    test::SteppedSource source("abc\nde\n", 2);
    source.pauses = true;
    return ReadHead(source, size, [=](std::string_view head) { return head.size() >= enough; })
        .value();
  };
  EXPECT_EQ(read(1000, 1).bytes, "abc\n");
  EXPECT_FALSE(read(1000, 1).complete);
  EXPECT_EQ(read(1000, 100).bytes, "abc\nde\n");
  EXPECT_TRUE(read(1000, 100).complete);
  EXPECT_EQ(read(5, 100).bytes, "abc\nd");
}

}  // namespace
}  // namespace decree::text
