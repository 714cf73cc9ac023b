#include "kv/base/byte_size.h"

#include <gtest/gtest.h>

namespace decree {
namespace {

TEST(ByteSizeTest, AcceptsBinaryAndDecimalUnits) {
  for (const char* text : {"512MiB", "512 mib", "512Mi", "512m", "0.5GiB", "536870912"}) {
    EXPECT_EQ(ParseByteSize(text), 536'870'912U) << text;
  }
  EXPECT_EQ(ParseByteSize("2GB"), 2'000'000'000U);
}

TEST(ByteSizeTest, RejectsOtherText) {
  for (const char* text : {"", "MiB", "-1GiB", "1e9", "1.2.3G", "1GiBs", "50%", "99999999TiB"}) {
    EXPECT_EQ(ParseByteSize(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace decree
