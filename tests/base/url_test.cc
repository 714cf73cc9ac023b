#include "kv/base/url.h"

#include <gtest/gtest.h>

namespace decree::url {
namespace {

std::string Joined(const Parts& parts) {
  return std::string(parts.authority)
      .append(" ")
      .append(parts.path)
      .append(" ")
      .append(parts.query);
}

TEST(UrlTest, ComponentsHoldEveryByteButTheirDelimiters) {
  for (int byte = 0; byte < 256; ++byte) {
    if (byte == '?' || byte == '#') continue;
    const std::string run(20, static_cast<char>(byte));  // long enough for Boost's SIMD path
    const std::string target = std::string(run).append("?").append(run);
    EXPECT_EQ(SplitRequestTarget(target).path, run) << byte;
    EXPECT_EQ(SplitRequestTarget(target).query, run) << byte;
  }
}

TEST(UrlTest, RequestTargetsAreNotNormalized) {
  EXPECT_EQ(Joined(SplitRequestTarget("//a/../{b}%?c?d")), " //a/../{b}% c?d");
  EXPECT_EQ(Joined(SplitRequestTarget("HTTP://h/a")), "h /a ");
  EXPECT_EQ(Joined(SplitRequestTarget("")), "  ");
}

TEST(UrlTest, AnHttpAuthorityExtendsToTheNextSlash) {
  EXPECT_EQ(Joined(SplitRequestTarget("https://u@h:x/a?b")), "u@h:x /a b");
  EXPECT_EQ(Joined(SplitRequestTarget("http://h?b")), "h?b / ");
  EXPECT_EQ(Joined(SplitRequestTarget("http:///a")), " /a ");
}

TEST(UrlTest, OnlyRequestTargetsHaveFragments) {
  EXPECT_EQ(Joined(SplitRequestTarget("/a#b?c")), " /a ");
  EXPECT_EQ(Joined(SplitRequestTarget("/a?b#c#%")), " /a b");
  EXPECT_EQ(Joined(SplitPathAndQuery("/a#b?c#d")), " /a#b c#d");
  EXPECT_EQ(Joined(SplitAfterScheme("a,b#?c=/d#e")), "a,b#  c=/d#e");
}

TEST(UrlTest, ListsKeepEmptyEntriesExceptTheLast) {
  const auto parameters = SplitQuery("a=b=c&&=%&d&");
  ASSERT_EQ(parameters.size(), 4u);
  EXPECT_EQ(parameters[0].name, "a");
  EXPECT_EQ(parameters[0].value, "b=c");
  EXPECT_EQ(parameters[1].text, "");
  EXPECT_EQ(parameters[2].name, "");
  EXPECT_EQ(parameters[2].value, "%");
  EXPECT_EQ(parameters[3].name, "d");
  EXPECT_EQ(SplitAuthority("a,,b,"), (std::vector<std::string_view>{"a", "", "b"}));
}

TEST(UrlTest, APortIsDigitsAfterTheHost) {
  EXPECT_EQ(ParseHostPort("[::1]:080").value().host, "[::1]");
  EXPECT_EQ(ParseHostPort("[::1]:080").value().port, "080");
  EXPECT_FALSE(ParseHostPort("1.2.3.4.example").value().port);
  for (const char* text : {"a:", "a:1x", "a:+1", "::1", "[::1", "[::1]1", "[a:1", "[a]b]:1"}) {
    EXPECT_FALSE(ParseHostPort(text)) << text;
  }
}

std::string HostAndPort(std::string_view text) {
  const auto address = ParseAddress(text);
  return address ? address->host + " " + std::to_string(address->port) : "invalid";
}

TEST(UrlTest, AnAddressHasAHostWithoutBracketsAndAPort) {
  EXPECT_EQ(HostAndPort("[::1]:4780"), "::1 4780");
  EXPECT_EQ(HostAndPort("node1.example:065535"), "node1.example 65535");
  EXPECT_EQ(HostAndPort("a:0"), "a 0");
  EXPECT_EQ(HostAndPort("[a:1"), "[a 1");
  EXPECT_EQ(HostAndPort("[a]b]:1"), "a]b 1");
  for (const char* text : {"", "-", "[::1]", "a:", "a:65536", "a:-1", "::1:80", "[a:b]c:1"}) {
    EXPECT_EQ(HostAndPort(text), "invalid") << text;
  }
}

TEST(UrlTest, APlusIsASpaceOnlyInForms) {
  EXPECT_EQ(PercentDecode("{a}+%2b%2541"), "{a}++%41");
  EXPECT_EQ(FormDecode("{a}+%2b%2541"), "{a} +%41");
  EXPECT_EQ(FormDecode(""), "");
  EXPECT_FALSE(FormDecode("%+1"));
}

}  // namespace
}  // namespace decree::url
