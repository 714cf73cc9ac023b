#include "kv/text/whole_text.h"

#include <algorithm>

#include "kv/text/encoding.h"

namespace decree::text {

Result<std::string> ReadBytes(ByteSource& source, std::size_t max_bytes) {
  std::string bytes;
  std::string piece(std::size_t{16} << 10, '\0');
  while (true) {
    const auto size = source.Read(piece.data(), piece.size());
    if (!size) return size.error();
    if (*size == 0) return bytes;
    if (*size > max_bytes - bytes.size()) break;  // before the string doubles its capacity
    bytes.append(piece, 0, *size);
  }
  return Error(Errc::kTooLarge, "larger than the limit of " + LimitText(max_bytes));
}

Result<std::string> DecodeText(std::string_view bytes) {
  const std::string encoding = DeclaredEncoding(bytes);
  std::string text;
  Converter converter(encoding);
  if (!converter.Append(bytes, text) || !converter.Finish(text)) {
    return Error(Errc::kInvalidArgument,
                 "line " + std::to_string(LineAt(text, text.size())) + " is not valid " + encoding);
  }
  if (const std::size_t zero = text.find('\0'); zero != std::string::npos) {
    return Error(Errc::kInvalidArgument, "line " + std::to_string(LineAt(text, zero)) +
                                             " has a zero byte; save the file as UTF-8 text");
  }
  if (text.starts_with(kByteOrderMark)) text.erase(0, kByteOrderMark.size());
  if (!text.contains('\n')) std::replace(text.begin(), text.end(), '\r', '\n');
  return text;
}

Result<std::string> ReadText(std::istream& in, std::size_t max_bytes) {
  StreamSource source(in);
  const auto bytes = ReadBytes(source, max_bytes);
  if (!bytes) return bytes.error();
  return DecodeText(*bytes);
}

std::size_t LineAt(std::string_view text, std::size_t offset) {
  const std::string_view before = text.substr(0, offset);
  return 1 + static_cast<std::size_t>(std::count(before.begin(), before.end(), '\n'));
}

std::string LimitText(std::size_t bytes) {
  if (bytes % (std::size_t{1} << 20) == 0) return std::to_string(bytes >> 20) + " MiB";
  if (bytes % 1024 == 0) return std::to_string(bytes >> 10) + " KiB";
  return std::to_string(bytes) + " bytes";
}

}  // namespace decree::text
