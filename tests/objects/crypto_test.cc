#include "kv/auth/crypto.h"

#include <gtest/gtest.h>

#include "kv/base/hex.h"

namespace decree::crypto {
namespace {

TEST(CryptoTest, Sha256MatchesFips180) {
  EXPECT_EQ(ToHex(Sha256("abc")),
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  EXPECT_EQ(ToHex(Sha256({})), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
}

TEST(CryptoTest, HmacMatchesCase2OfRfc4231) {
  EXPECT_EQ(ToHex(HmacSha256("Jefe", "what do ya want for nothing?")),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

TEST(CryptoTest, DerivedKeyMatchesCase3OfRfc5869) {
  EXPECT_EQ(ToHex(DeriveKey(std::string(22, '\x0b'), "")),
            "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d");
}

TEST(CryptoTest, ThePurposeIsTheInfoOfHkdf) {
  const std::string key(kKeyBytes, 'k');
  const std::string extracted = HmacSha256(std::string(kKeyBytes, '\0'), key);
  EXPECT_EQ(DeriveKey(key, "packs/1"), HmacSha256(extracted, "packs/1\x01"));
}

TEST(CryptoTest, EncryptionMatchesCases13And14OfTheGcmSpecification) {
  const std::string key(kKeyBytes, '\0');
  std::string sealed;
  Encrypt(key, 0, {}, sealed);
  EXPECT_EQ(ToHex(sealed), "530f8afbc74536b9a963b4f1c4cb738b");
  Encrypt(key, 0, std::string(16, '\0'), sealed);
  EXPECT_EQ(ToHex(sealed.substr(kTagBytes)),
            "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919");
}

TEST(CryptoTest, DecryptionRefusesEveryChange) {
  const std::string key = RandomBytes(kKeyBytes);
  constexpr std::uint64_t kNonce = 0x0100'0000'0000'0007;
  const auto open = [](std::string_view with, std::uint64_t nonce, std::string bytes) {
    return Decrypt(with, nonce, bytes) ? bytes : "refused" + bytes;
  };
  for (const std::string text : {"", "some rows"}) {
    std::string sealed;
    Encrypt(key, kNonce, text, sealed);
    EXPECT_EQ(open(key, kNonce, sealed), text);
    EXPECT_EQ(open(key, 7, sealed), "refused");
    EXPECT_EQ(open(RandomBytes(kKeyBytes), kNonce, sealed), "refused");
    for (std::size_t at = 0; at < sealed.size(); ++at) {
      std::string changed = sealed;
      changed[at] ^= 1;
      EXPECT_EQ(open(key, kNonce, changed), "refused");
      EXPECT_TRUE(open(key, kNonce, sealed.substr(0, at)).starts_with("refused"));
    }
  }
}

}  // namespace
}  // namespace decree::crypto
