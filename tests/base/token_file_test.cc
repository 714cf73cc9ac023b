#include "kv/text/token_file.h"

#include <gtest/gtest.h>

#include <sstream>

#include "kv/text/whole_text.h"
#include "tests/support/text_samples.h"

namespace decree {
namespace {

TokenEntry EntryNamed(const std::string& name) { return {name, {Role::kWrite, "p/"}, {7}}; }

TEST(TokenFileTest, AnAdditionKeepsEverySpellingOfAnAuthFileValid) {
  const std::string line = ToLine(EntryNamed("old"));
  const std::u16string wide = u"\uFEFF" + std::u16string(line.begin(), line.end());
  for (const std::string& file :
       {line, line + "\n", line + "\r\n", "# c\r" + line + "\r", "# c\r" + line, line + "\n# c",
        line + "\n# c\r", line + "  # owner", "\uFEFF# c\n\n  " + line + " \n",
        test::Utf16Bytes(wide, "UTF-16LE"), test::Utf16Bytes(wide + u"\r\n", "UTF-16BE")}) {
    const auto addition = AuthFileAddition(file, EntryNamed("new"));
    ASSERT_TRUE(addition) << file << addition.error();
    EXPECT_EQ(ParseAuthFile(text::DecodeText(file + *addition).value()).value(),
              (std::vector{EntryNamed("old"), EntryNamed("new")}));
  }
  EXPECT_EQ(AuthFileAddition("", EntryNamed("old")).value(), line + "\n");
}

TEST(TokenFileTest, NothingIsAddedToAnotherKindOfFile) {
  const auto addition = AuthFileAddition("# c\nsecret\n", EntryNamed("new"));
  ASSERT_FALSE(addition);
  EXPECT_EQ(addition.error().detail(), "line 2: expected NAME ROLE[,prefix=PREFIX] HASH");
}

TEST(TokenFileTest, ANameIsOneWordThatStartsNoComment) {
  for (const char* name : {"", "a b", "a\nb", "a\rb", "#a"}) {
    EXPECT_FALSE(CheckTokenLine(EntryNamed(name))) << name;
  }
  EXPECT_TRUE(CheckTokenLine(EntryNamed("ada@example.com")));
}

TEST(TokenFileTest, ReadsATokenAsEditorsSaveIt) {
  for (const std::string& file :
       {std::string("abc"), std::string("\uFEFFabc\r\n"), std::string("# ops\n abc # old\n"),
        test::Utf16Bytes(u"\uFEFFabc\r\n", "UTF-16LE")}) {
    std::istringstream in(file);
    EXPECT_EQ(ReadTokenFile(in).value(), "abc") << file;
  }
  std::istringstream hash("#abc\n");
  EXPECT_EQ(ReadTokenFile(hash).value(), "#abc");
  std::istringstream blank(" \n");
  EXPECT_FALSE(ReadTokenFile(blank));
}

}  // namespace
}  // namespace decree
