#include "kv/auth/token.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <stdexcept>

namespace decree {

std::string NewToken() {
  TokenHash bytes{};
  if (RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) != 1) {
    throw std::runtime_error("cannot generate a token: the random number generator failed");
  }
  return ToHex(bytes);
}

// Unlike SHA256(), these functions use no global state, so they work after OpenSSL's exit handler.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
TokenHash HashToken(std::string_view token) {
  TokenHash hash{};
  SHA256_CTX context;
  SHA256_Init(&context);
  SHA256_Update(&context, token.data(), token.size());
  SHA256_Final(hash.data(), &context);
  return hash;
}
#pragma GCC diagnostic pop

bool SameHash(const TokenHash& a, const TokenHash& b) {
  return CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace decree
