#include "kv/text/encoding.h"

#include <array>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "kv/base/utf8.h"

namespace decree::text {
namespace {

iconv_t OpenIconv(const std::string& from, const std::string& to) {
  iconv_t descriptor = iconv_open(to.c_str(), from.c_str());
  return reinterpret_cast<std::intptr_t>(descriptor) == -1 ? nullptr : descriptor;
}

}  // namespace

std::string DeclaredEncoding(std::string_view head, const std::string& unmarked) {
  using std::string_view_literals::operator""sv;
  // The mark of UTF-32LE starts with that of UTF-16LE.
  constexpr auto kMarks = std::to_array<std::pair<std::string_view, const char*>>({
      {kByteOrderMark, kUtf8},
      {"\xFF\xFE\0\0"sv, "UTF-32LE"},
      {"\0\0\xFE\xFF"sv, "UTF-32BE"},
      {"\xFF\xFE", "UTF-16LE"},
      {"\xFE\xFF", "UTF-16BE"},
  });
  for (const auto& [mark, encoding] : kMarks) {
    if (head.starts_with(mark)) return encoding;
  }
  return unmarked;
}

bool IsKnownEncoding(const std::string& name) {
  // To iconv, an empty name means the locale's encoding, and //IGNORE drops characters.
  if (name.empty() || name.contains('/')) return false;
  std::string none;
  return Converter(name).Finish(none);
}

bool IsText(std::string_view bytes) { return !bytes.contains('\0') && IsUtf8(bytes); }

Converter::Converter(const std::string& from, const std::string& to)
    : same_(from == to), descriptor_(same_ ? nullptr : OpenIconv(from, to)) {}

Converter::~Converter() {
  if (descriptor_ != nullptr) iconv_close(descriptor_);
}

bool Converter::Append(std::string_view bytes, std::string& out) {
  (same_ ? out : pending_).append(bytes);
  if (same_) return true;
  char* in = pending_.data();
  std::size_t left = pending_.size();
  const bool valid = Convert(&in, &left, out);
  pending_.erase(0, pending_.size() - left);
  return valid;
}

// Some encodings hold a letter back until they know whether an accent follows.
bool Converter::Finish(std::string& out) {
  return same_ || (pending_.empty() && Convert(nullptr, nullptr, out));
}

bool Converter::Convert(char** in, std::size_t* in_left, std::string& out) {
  if (descriptor_ == nullptr) return false;
  std::array<char, std::size_t{32} << 10> piece;
  int error = E2BIG;
  while (error == E2BIG) {
    char* end = piece.data();
    std::size_t room = piece.size();
    error = iconv(descriptor_, in, in_left, &end, &room) == SIZE_MAX ? errno : 0;
    out.append(piece.data(), end);
  }
  return error == 0 || error == EINVAL;  // EINVAL: the input ends within a character
}

}  // namespace decree::text
