// Hashes, key derivation and authenticated encryption, from OpenSSL. All strings are raw bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace decree::crypto {

inline constexpr std::size_t kKeyBytes = 32;
inline constexpr std::size_t kTagBytes = 16;

std::string Sha256(std::string_view bytes);
// Only for protocols that demand it. Nothing if OpenSSL lacks MD5, as it does in FIPS mode.
std::optional<std::string> Md5(std::string_view bytes);
std::string HmacSha256(std::string_view key, std::string_view bytes);
std::string RandomBytes(std::size_t count);
// HKDF with SHA-256 and no salt (RFC 5869). The result has kKeyBytes.
std::string DeriveKey(std::string_view key, std::string_view purpose);

// AES-256-GCM. Appends the ciphertext and its tag to `out`. A nonce must not be used for two
// different texts under one key.
void Encrypt(std::string_view key, std::uint64_t nonce, std::string_view text, std::string& out);
// Decrypts in place. False: the key or the nonce is wrong, or the bytes were changed.
[[nodiscard]] bool Decrypt(std::string_view key, std::uint64_t nonce, std::string& bytes);

}  // namespace decree::crypto
