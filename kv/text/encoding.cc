#include "kv/text/encoding.h"

#include <array>

namespace decree::text {
namespace {

void AppendCodePoint(std::uint32_t point, std::string& out) {
  if (point < 0x80) return out.push_back(static_cast<char>(point));
  const unsigned continuations = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  constexpr std::array<std::uint32_t, 4> kLeadBits = {0, 0xC0, 0xE0, 0xF0};
  out.push_back(static_cast<char>(kLeadBits[continuations] | (point >> (6 * continuations))));
  for (unsigned i = continuations; i > 0; --i) {
    out.push_back(static_cast<char>(0x80 | ((point >> (6 * (i - 1))) & 0x3F)));
  }
}

}  // namespace

std::string_view EncodingName(Encoding encoding) {
  if (encoding == Encoding::kUtf8) return "UTF-8";
  return encoding == Encoding::kUtf16Le ? "UTF-16LE" : "UTF-16BE";
}

std::string_view ByteOrderMark(Encoding encoding) {
  if (encoding == Encoding::kUtf8) return "\xEF\xBB\xBF";
  return encoding == Encoding::kUtf16Le ? "\xFF\xFE" : "\xFE\xFF";
}

Encoding DetectEncoding(std::string_view head) {
  for (const Encoding encoding : {Encoding::kUtf8, Encoding::kUtf16Le, Encoding::kUtf16Be}) {
    if (head.starts_with(ByteOrderMark(encoding))) return encoding;
  }
  constexpr std::size_t kInspectedBytes = 256;
  head = head.substr(0, kInspectedBytes);
  std::array<std::size_t, 2> zeros = {0, 0};  // at even and at odd offsets
  for (std::size_t i = 0; i < head.size(); ++i) zeros[i % 2] += head[i] == '\0' ? 1U : 0U;
  const auto dominates = [&](std::size_t parity) {
    return zeros[parity] >= 3 && zeros[parity] * 4 >= head.size() &&
           zeros[1 - parity] * 8 < zeros[parity];
  };
  if (dominates(1)) return Encoding::kUtf16Le;
  return dominates(0) ? Encoding::kUtf16Be : Encoding::kUtf8;
}

bool Decoder::Append(std::string_view bytes, std::string& out) {
  if (encoding_ == Encoding::kUtf8) {
    out.append(bytes);
    return true;
  }
  for (const char c : bytes) {
    const std::uint32_t byte = static_cast<unsigned char>(c);
    if (!first_byte_) {
      first_byte_ = byte;
      continue;
    }
    const std::uint32_t unit =
        encoding_ == Encoding::kUtf16Le ? (byte << 8) | *first_byte_ : (*first_byte_ << 8) | byte;
    first_byte_.reset();
    if (!AppendUnit(unit, out)) return false;
  }
  return true;
}

bool Decoder::AppendUnit(std::uint32_t unit, std::string& out) {
  const bool low = unit >= 0xDC00 && unit <= 0xDFFF;
  if (low != (high_surrogate_ != 0)) return false;
  if (low) {
    AppendCodePoint(0x10000 + ((high_surrogate_ - 0xD800) << 10) + (unit - 0xDC00), out);
    high_surrogate_ = 0;
  } else if (unit >= 0xD800 && unit < 0xDC00) {
    high_surrogate_ = unit;
  } else {
    AppendCodePoint(unit, out);
  }
  return true;
}

}  // namespace decree::text
