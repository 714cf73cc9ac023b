// gzip for scans: who gets it, and that it is what it says.
#include "server/net/http/http_compress.h"

#include <zlib.h>

#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

TEST(HttpCompressTest, AcceptEncodingIsWeighed) {
  for (const char* yes : {"gzip", "GZIP", "x-gzip", "deflate, gzip;q=1.0, *;q=0.5", "*",
                          "gzip;q=0.001", "br , gzip ; q=0.8 , identity;q=0.8", "*;q=0, gzip"}) {
    EXPECT_TRUE(PrefersGzip(yes)) << yes;
  }
  for (const char* no : {"", "identity", "br, deflate", "gzip;q=0", "gzip;q=0.000", "*, gzip;q=0",
                         "gzip;q=0.5, identity;q=0.9", "gzip;q=high", "gzip;q=0.0001",
                         "gzip;level=9", ",,;,", "*;q=0"}) {
    EXPECT_FALSE(PrefersGzip(no)) << no;
  }
}

std::string Unpacked(const std::string& packed) {
  z_stream stream{};
  EXPECT_EQ(inflateInit2(&stream, 16 + MAX_WBITS), Z_OK);
  std::string bytes(std::size_t{4} << 20, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  stream.avail_in = static_cast<uInt>(packed.size());
  stream.next_out = reinterpret_cast<Bytef*>(bytes.data());
  stream.avail_out = static_cast<uInt>(bytes.size());
  EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
  bytes.resize(stream.total_out);
  inflateEnd(&stream);
  return bytes;
}

class HttpCompressScanTest : public HttpTest {
 protected:
  static constexpr char kGzip[] = "Accept-Encoding: deflate, gzip\r\n";
};

TEST_F(HttpCompressScanTest, APageComesPackedToWhomItSuits) {
  for (int i = 0; i < 300; ++i) store.Put("k" + std::to_string(i), std::string(1'000, 'v'));
  const Answer plain = Ask("GET", "/v1/kv");
  EXPECT_EQ(plain.Field("Content-Encoding"), std::nullopt);
  EXPECT_EQ(plain.Field("Vary"), "Accept-Encoding") << "a cache must not give it to others";
  const Answer packed = Ask("GET", "/v1/kv", kGzip);
  EXPECT_EQ(packed.Field("Content-Encoding"), "gzip");
  EXPECT_EQ(packed.Field("Content-Type"), "application/json");
  EXPECT_EQ(packed.Field("Vary"), "Accept-Encoding");
  EXPECT_LT(packed.body.size(), plain.body.size() / 10);
  EXPECT_EQ(Unpacked(packed.body), plain.body);
  EXPECT_EQ(Ask("HEAD", "/v1/kv", kGzip).Field("Content-Length"),
            std::to_string(packed.body.size()));
}

TEST_F(HttpCompressScanTest, WhatDoesNotPayComesAsItIs) {
  store.Put("a", "v");
  EXPECT_EQ(Ask("GET", "/v1/kv", kGzip).Field("Content-Encoding"), std::nullopt);
  EXPECT_EQ(Ask("GET", "/v1/kv?limit=0", kGzip).Field("Content-Encoding"), std::nullopt);
  EXPECT_EQ(Ask("GET", "/v1/kv/a", kGzip).body, "v") << "values are bytes, never packed";
}

}  // namespace
}  // namespace decree::net
