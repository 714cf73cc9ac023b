#include "kv/text/encoding.h"

#include <gtest/gtest.h>

#include "tests/support/text_samples.h"

namespace decree::text {
namespace {

TEST(TextEncodingTest, DetectsUtf16ByItsMarkOrItsZeroBytes) {
  for (const Encoding encoding : {Encoding::kUtf16Le, Encoding::kUtf16Be}) {
    EXPECT_EQ(DetectEncoding(test::Utf16Bytes(u"\uFEFF\u65E5\u672C", encoding)), encoding);
    EXPECT_EQ(DetectEncoding(test::Utf16Bytes(u"key,\u65E5\u672C", encoding)), encoding);
  }
  EXPECT_EQ(DetectEncoding(""), Encoding::kUtf8);
  EXPECT_EQ(DetectEncoding("caf\xE9"), Encoding::kUtf8);
  EXPECT_EQ(DetectEncoding(std::string("k\t\0\0\0\0\0\0\0\0", 10)), Encoding::kUtf8);
}

TEST(TextEncodingTest, DecodesCharactersOfEveryLengthAcrossPieces) {
  for (const Encoding encoding : {Encoding::kUtf16Le, Encoding::kUtf16Be}) {
    Decoder decoder(encoding);
    std::string out;
    for (const char c : test::Utf16Bytes(u"a\u00E9\u20AC\U0001F600", encoding)) {
      ASSERT_TRUE(decoder.Append({&c, 1}, out));
    }
    EXPECT_TRUE(decoder.complete());
    EXPECT_EQ(out, "a\u00E9\u20AC\U0001F600");
  }
}

TEST(TextEncodingTest, RejectsUnpairedSurrogates) {
  for (const std::u16string& units : {std::u16string{u'a', 0xD800, u'b'}, {u'a', 0xDC00}}) {
    std::string out;
    EXPECT_FALSE(
        Decoder(Encoding::kUtf16Le).Append(test::Utf16Bytes(units, Encoding::kUtf16Le), out));
    EXPECT_EQ(out, "a");
  }
}

}  // namespace
}  // namespace decree::text
