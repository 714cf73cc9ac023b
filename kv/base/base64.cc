#include "kv/base/base64.h"

#include <openssl/evp.h>

#include <climits>

#include "kv/base/check.h"

namespace decree {
namespace {

// Returns what `coder` returns: the bytes written, or -1.
int Transcode(decltype(EVP_EncodeBlock)& coder, std::string_view in, std::string& out) {
  DECREE_CHECK(in.size() <= INT_MAX / 2);
  return coder(reinterpret_cast<unsigned char*>(out.data()),
               reinterpret_cast<const unsigned char*>(in.data()), static_cast<int>(in.size()));
}

}  // namespace

std::string ToBase64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4, '\0');
  Transcode(EVP_EncodeBlock, bytes, text);
  return text;
}

// OpenSSL skips blanks at both ends, and reads "=" as zero bits wherever it stands.
std::optional<std::string> FromBase64(std::string_view text) {
  if (text.empty()) return std::string();
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  if (text.size() % 4 != 0 || text.find('=') < text.size() - padding) return std::nullopt;
  std::string bytes(text.size() / 4 * 3, '\0');
  if (Transcode(EVP_DecodeBlock, text, bytes) != static_cast<int>(bytes.size()))
    return std::nullopt;
  bytes.resize(bytes.size() - padding);
  return bytes;
}

}  // namespace decree
