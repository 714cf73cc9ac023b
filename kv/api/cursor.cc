#include "kv/api/cursor.h"

#include <algorithm>

#include "kv/base/base64.h"
#include "kv/base/frame.h"

namespace decree {
namespace {

constexpr char kCursorVersion = 1;
constexpr std::size_t kCursorCheckBytes = 4;

std::string CheckOf(std::string_view bytes) {
  const std::uint64_t hash = Hash64(bytes);
  std::string check;
  for (std::size_t i = 0; i < kCursorCheckBytes; ++i) {
    check.push_back(static_cast<char>((hash >> (8 * i)) & 0xFF));
  }
  return check;
}

void Replace(std::string& text, std::string_view from, std::string_view to) {
  for (std::size_t i = 0; i < from.size(); ++i) std::ranges::replace(text, from[i], to[i]);
}

}  // namespace

std::string ToCursor(const std::string& key) {
  const std::string bytes = kCursorVersion + key;
  std::string text = ToBase64(bytes + CheckOf(bytes));
  while (text.ends_with('=')) text.pop_back();
  Replace(text, "+/", "-_");
  return text;
}

std::optional<std::string> FromCursor(std::string_view cursor) {
  std::string text(cursor);
  if (text.find_first_of("+/=") != std::string::npos) return std::nullopt;
  Replace(text, "-_", "+/");
  text.append((4 - text.size() % 4) % 4, '=');
  auto bytes = FromBase64(text);
  if (!bytes || bytes->size() <= 1 + kCursorCheckBytes) return std::nullopt;
  const std::string check = bytes->substr(bytes->size() - kCursorCheckBytes);
  bytes->resize(bytes->size() - kCursorCheckBytes);
  if (bytes->front() != kCursorVersion || check != CheckOf(*bytes)) return std::nullopt;
  bytes->erase(0, 1);
  return bytes;
}

}  // namespace decree
