#include "kv/text/encoding.h"

#include <gtest/gtest.h>

#include "tests/support/text_samples.h"

namespace decree::text {
namespace {

TEST(TextEncodingTest, OnlyAByteOrderMarkDeclaresAnEncoding) {
  for (const char* encoding : {"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"}) {
    std::string marked;
    ASSERT_TRUE(Converter(kUtf8, encoding).Append("\uFEFFkey,value", marked));
    EXPECT_EQ(DeclaredEncoding(marked, "CP1252"), encoding);
  }
  EXPECT_EQ(DeclaredEncoding(test::Utf16Bytes(u"key,value", "UTF-16LE")), kUtf8);
  EXPECT_EQ(DeclaredEncoding("caf\xE9", "CP1252"), "CP1252");
  EXPECT_EQ(DeclaredEncoding(""), kUtf8);
}

TEST(TextEncodingTest, KnowsNoEncodingThatDropsCharacters) {
  EXPECT_TRUE(IsKnownEncoding("cp1252"));
  for (const char* name : {"", "klingon", "ascii//IGNORE"})
    EXPECT_FALSE(IsKnownEncoding(name)) << name;
}

TEST(TextEncodingTest, DecodesCharactersOfEveryLengthAcrossPieces) {
  for (const char* encoding : {"UTF-16LE", "UTF-16BE"}) {
    Converter converter(encoding);
    std::string out;
    for (const char c : test::Utf16Bytes(u"a\u00E9\u20AC\U0001F600", encoding)) {
      ASSERT_TRUE(converter.Append({&c, 1}, out));
    }
    EXPECT_TRUE(converter.Finish(out));
    EXPECT_EQ(out, "a\u00E9\u20AC\U0001F600");
  }
}

TEST(TextEncodingTest, RejectsUnpairedSurrogates) {
  for (const std::u16string& units : {std::u16string{u'a', 0xD800, u'b'}, {u'a', 0xDC00}}) {
    std::string out;
    EXPECT_FALSE(Converter("UTF-16LE").Append(test::Utf16Bytes(units, "UTF-16LE"), out));
    EXPECT_EQ(out, "a");
  }
}

}  // namespace
}  // namespace decree::text
