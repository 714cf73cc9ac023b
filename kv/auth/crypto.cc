#include "kv/auth/crypto.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include <array>
#include <climits>
#include <memory>

#include "kv/base/check.h"

namespace decree::crypto {
namespace {

using Cipher = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

// An exit handler of the program may still make a backup, so OpenSSL must not clean up before it.
// Only the first use of OpenSSL decides that.
void StartOpenSsl() { DECREE_CHECK(OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr) == 1); }

const unsigned char* In(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* Out(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

int SizeOf(std::string_view bytes) {
  DECREE_CHECK(bytes.size() <= INT_MAX);
  return static_cast<int>(bytes.size());
}

Cipher StartGcm(std::string_view key, std::uint64_t nonce, bool encrypt) {
  StartOpenSsl();
  DECREE_CHECK(key.size() == kKeyBytes);
  std::array<unsigned char, 12> iv{};
  for (std::size_t i = iv.size(); nonce != 0; nonce >>= 8) {
    iv[--i] = static_cast<unsigned char>(nonce);
  }
  Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  DECREE_CHECK(cipher != nullptr);
  DECREE_CHECK(EVP_CipherInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, In(key), iv.data(),
                                 encrypt ? 1 : 0) == 1);
  return cipher;
}

}  // namespace

std::string Sha256(std::string_view bytes) {
  StartOpenSsl();
  std::string hash(kKeyBytes, '\0');
  DECREE_CHECK(EVP_Digest(bytes.data(), bytes.size(), Out(hash), nullptr, EVP_sha256(), nullptr) ==
               1);
  return hash;
}

std::optional<std::string> Md5(std::string_view bytes) {
  StartOpenSsl();
  constexpr std::size_t kMd5Bytes = 16;
  std::string hash(kMd5Bytes, '\0');
  if (EVP_Digest(bytes.data(), bytes.size(), Out(hash), nullptr, EVP_md5(), nullptr) == 1) {
    return hash;
  }
  ERR_clear_error();  // this thread's next TLS call would take the error for its own
  return std::nullopt;
}

std::string HmacSha256(std::string_view key, std::string_view bytes) {
  StartOpenSsl();
  std::string hash(kKeyBytes, '\0');
  DECREE_CHECK(HMAC(EVP_sha256(), key.data(), SizeOf(key), In(bytes), bytes.size(), Out(hash),
                    nullptr) != nullptr);
  return hash;
}

std::string RandomBytes(std::size_t count) {
  StartOpenSsl();
  std::string bytes(count, '\0');
  DECREE_CHECK(RAND_bytes(Out(bytes), SizeOf(bytes)) == 1);
  return bytes;
}

std::string DeriveKey(std::string_view key, std::string_view purpose) {
  StartOpenSsl();
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> hkdf(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  DECREE_CHECK(hkdf != nullptr && EVP_PKEY_derive_init(hkdf.get()) == 1);
  DECREE_CHECK(EVP_PKEY_CTX_set_hkdf_md(hkdf.get(), EVP_sha256()) == 1);
  DECREE_CHECK(EVP_PKEY_CTX_set1_hkdf_key(hkdf.get(), In(key), SizeOf(key)) == 1);
  DECREE_CHECK(EVP_PKEY_CTX_add1_hkdf_info(hkdf.get(), In(purpose), SizeOf(purpose)) == 1);
  std::string derived(kKeyBytes, '\0');
  std::size_t size = derived.size();
  DECREE_CHECK(EVP_PKEY_derive(hkdf.get(), Out(derived), &size) == 1 && size == kKeyBytes);
  return derived;
}

void Encrypt(std::string_view key, std::uint64_t nonce, std::string_view text, std::string& out) {
  const Cipher cipher = StartGcm(key, nonce, true);
  const std::size_t start = out.size();
  out.resize(start + text.size() + kTagBytes);
  unsigned char* const tag = Out(out) + start + text.size();
  int written = 0;
  DECREE_CHECK(
      EVP_EncryptUpdate(cipher.get(), Out(out) + start, &written, In(text), SizeOf(text)) == 1);
  DECREE_CHECK(EVP_EncryptFinal_ex(cipher.get(), tag, &written) == 1 && written == 0);
  DECREE_CHECK(EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, tag) == 1);
}

bool Decrypt(std::string_view key, std::uint64_t nonce, std::string& bytes) {
  if (bytes.size() < kTagBytes) return false;
  const Cipher cipher = StartGcm(key, nonce, false);
  const std::string_view text(bytes.data(), bytes.size() - kTagBytes);
  unsigned char* const tag = Out(bytes) + text.size();
  int written = 0;
  DECREE_CHECK(EVP_DecryptUpdate(cipher.get(), Out(bytes), &written, In(text), SizeOf(text)) == 1);
  DECREE_CHECK(EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag) == 1);
  const bool authentic = EVP_DecryptFinal_ex(cipher.get(), tag, &written) == 1;
  bytes.resize(authentic ? text.size() : 0);
  return authentic;
}

}  // namespace decree::crypto
