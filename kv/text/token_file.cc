#include "kv/text/token_file.h"

#include <algorithm>
#include <utility>

#include "kv/text/encoding.h"
#include "kv/text/whole_text.h"

namespace decree {
namespace {

// Removes the next line from `content`. Returns it trimmed, and empty if it is a comment.
std::string_view TakeContentLine(std::string_view& content) {
  constexpr std::string_view kSpace = " \t\r";
  std::string_view line = content.substr(0, content.find('\n'));
  content.remove_prefix(std::min(line.size() + 1, content.size()));
  // Concatenated files have a byte-order mark at the start of each.
  if (line.starts_with(text::kByteOrderMark)) line.remove_prefix(text::kByteOrderMark.size());
  line.remove_prefix(std::min(line.find_first_not_of(kSpace), line.size()));
  if (line.starts_with('#')) return {};
  return line.substr(0, line.find_last_not_of(kSpace) + 1);
}

Result<std::vector<TokenEntry>> DecodeAuthFile(std::string_view bytes) {
  const auto content = text::DecodeText(bytes);
  if (!content) return content.error();
  return ParseAuthFile(*content);
}

}  // namespace

Result<std::vector<TokenEntry>> ParseAuthFile(std::string_view content) {
  std::vector<TokenEntry> entries;
  for (std::size_t number = 1; !content.empty(); ++number) {
    const std::string_view line = TakeContentLine(content);
    if (line.empty()) continue;
    auto entry = ParseTokenLine(line);
    if (!entry) {
      return Error(Errc::kInvalidArgument,
                   "line " + std::to_string(number) + ": " + entry.error().detail());
    }
    entries.push_back(std::move(*entry));
  }
  return entries;
}

Status CheckTokenLine(const TokenEntry& entry) {
  const auto is_blank = [](unsigned char c) { return c <= ' ' || c == 0x7f; };
  if (entry.name.empty() || entry.name.starts_with('#') ||
      std::ranges::any_of(entry.name, is_blank)) {
    return Error(Errc::kInvalidArgument,
                 "the token's name must be one word that does not begin with #");
  }
  const auto read = ParseTokenLine(ToLine(entry));
  return read ? Status() : read.error();
}

Result<std::string> AuthFileAddition(std::string_view bytes, const TokenEntry& entry) {
  auto wanted = DecodeAuthFile(bytes);
  if (!wanted) return wanted.error();
  wanted->push_back(entry);
  const std::string encoding = text::DeclaredEncoding(bytes);
  std::string content;
  text::Converter(encoding).Append(bytes, content);
  const auto has = [&content](const char* part) { return content.contains(part); };
  const std::string ending = has("\r\n") ? "\r\n" : has("\r") && !has("\n") ? "\r" : "\n";
  const bool ended = content.empty() || content.ends_with(ending.back());
  const std::string line = (ended ? "" : ending) + ToLine(entry) + ending;
  std::string addition;
  text::Converter(text::kUtf8, encoding).Append(line, addition);
  const auto result = DecodeAuthFile(std::string(bytes) + addition);
  if (!result || *result != *wanted) {
    return Error(Errc::kInvalidArgument, "the name cannot be written in the file's encoding");
  }
  if (bytes.size() + addition.size() <= kMaxAuthFileBytes) return addition;
  return Error(Errc::kTooLarge, "it would exceed " + text::LimitText(kMaxAuthFileBytes));
}

Result<std::string> ReadTokenFile(std::istream& in) {
  const auto decoded = text::ReadText(in, kMaxTokenFileBytes);
  if (!decoded) return decoded.error();
  // The token itself may start with #, so such a word counts if nothing follows the comments.
  std::string_view found = *decoded;
  for (std::string_view content = found; !content.empty();) {
    const std::string_view line = TakeContentLine(content);
    if (line.empty()) continue;
    found = line;
    break;
  }
  constexpr std::string_view kSpace = " \t\r\n\v\f";
  found.remove_prefix(std::min(found.find_first_not_of(kSpace), found.size()));
  if (found.empty()) return Error(Errc::kInvalidArgument, "it is empty");
  return std::string(found.substr(0, found.find_first_of(kSpace)));
}

}  // namespace decree
