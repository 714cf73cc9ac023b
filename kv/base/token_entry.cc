#include "kv/base/token_entry.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "decree/types.h"
#include "kv/base/hex.h"
#include "kv/base/utf8.h"

namespace decree {
namespace {

constexpr std::string_view kWordly =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._";
constexpr std::string_view kAlsoPlain = "~/:{}";  // in the prefix of a line
constexpr std::string_view kHashMark = "sha256:";
constexpr std::string_view kPrefixMark = ",prefix=";

void AppendHex(std::string& out, unsigned char byte) {
  out += ToHex(std::string(1, static_cast<char>(byte)));
}

// Two digits, no more and no less.
std::optional<unsigned char> HexByte(std::string_view text) {
  unsigned char byte = 0;
  const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), byte, 16);
  if (text.size() != 2 || code != std::errc{} || end != text.data() + 2) return std::nullopt;
  return byte;
}

bool IsPlain(char c) {
  return kWordly.find(c) != std::string_view::npos || kAlsoPlain.find(c) != std::string_view::npos;
}

Error Bad(std::string what) { return {Errc::kInvalidArgument, std::move(what)}; }

std::string_view TakeWord(std::string_view& line) {
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  const std::string_view word = line.substr(0, line.find_first_of(" \t"));
  line.remove_prefix(word.size());
  return word;
}

Result<std::string> ParsePrefix(std::string_view text) {
  std::string prefix;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (IsPlain(text[at])) {
      prefix.push_back(text[at]);
      continue;
    }
    const auto byte = text[at] == '%' ? HexByte(text.substr(at + 1, 2)) : std::nullopt;
    if (!byte) {
      return Bad("the prefix must be percent-encoded (%XX) at byte " + std::to_string(at));
    }
    prefix.push_back(static_cast<char>(*byte));
    at += 2;
  }
  if (prefix.empty()) return Bad("the prefix is empty");
  return prefix;
}

Status CheckAccess(const Access& access) {
  if (access.role == Role::kNone) return Bad("the role must be read, write or admin");
  const bool limited_admin = access.role == Role::kAdmin && !access.prefix.empty();
  return limited_admin ? Status(Bad("an admin token cannot be limited to a prefix")) : Status();
}

}  // namespace

std::string_view RoleName(Role role) {
  constexpr std::array<std::string_view, 4> kNames = {"none", "read", "write", "admin"};
  return kNames[static_cast<std::size_t>(role)];
}

Role ParseRole(std::string_view name) {
  for (const Role role : {Role::kRead, Role::kWrite, Role::kAdmin}) {
    if (name == RoleName(role)) return role;
  }
  return Role::kNone;
}

std::string ToHex(const TokenHash& hash) {
  std::string text;
  for (const unsigned char byte : hash) AppendHex(text, byte);
  return text;
}

std::string ToText(const TokenHash& hash) { return std::string(kHashMark) + ToHex(hash); }

Result<TokenHash> ParseTokenHash(std::string_view text) {
  TokenHash hash{};
  if (!text.starts_with(kHashMark)) return Bad("the hash must begin with sha256:");
  text.remove_prefix(kHashMark.size());
  if (text.size() != 2 * hash.size()) {
    return Bad("the hash must have 64 digits, got " + std::to_string(text.size()));
  }
  for (std::size_t i = 0; i < hash.size(); ++i) {
    const auto byte = HexByte(text.substr(2 * i, 2));
    if (!byte) return Bad("the hash must contain only hexadecimal digits");
    hash[i] = *byte;
  }
  return hash;
}

std::string ToLine(const TokenEntry& entry) {
  std::string line = entry.name;
  line.append(" ").append(RoleName(entry.access.role));
  if (!entry.access.prefix.empty()) line.append(kPrefixMark);
  for (const char c : entry.access.prefix) {
    if (IsPlain(c)) {
      line.push_back(c);
    } else {
      line.push_back('%');
      AppendHex(line, static_cast<unsigned char>(c));
    }
  }
  return line.append(" ").append(ToText(entry.hash));
}

Result<TokenEntry> ParseTokenLine(std::string_view line) {
  TokenEntry entry;
  entry.name = TakeWord(line);
  std::string_view role = TakeWord(line);
  const std::string_view hash_text = TakeWord(line);
  const std::string_view after = TakeWord(line);
  if (hash_text.empty() || (!after.empty() && !after.starts_with('#'))) {
    return Bad("expected NAME ROLE[,prefix=PREFIX] HASH");
  }
  const std::size_t comma = role.find(',');
  if (comma != std::string_view::npos) {
    if (!role.substr(comma).starts_with(kPrefixMark)) {
      return Bad("expected ,prefix=PREFIX after the role");
    }
    auto prefix = ParsePrefix(role.substr(comma + kPrefixMark.size()));
    if (!prefix) return prefix.error();
    entry.access.prefix = std::move(*prefix);
    role = role.substr(0, comma);
  }
  entry.access.role = ParseRole(role);
  if (const Status access = CheckAccess(entry.access); !access) return access.error();
  const auto hash = ParseTokenHash(hash_text);
  if (!hash) return hash.error();
  entry.hash = *hash;
  return entry;
}

bool IsTokenName(std::string_view name) {
  return !name.empty() && name.size() <= kMaxTokenName &&
         name.find_first_not_of(kWordly) == std::string_view::npos &&
         std::string_view("-._").find(name.front()) == std::string_view::npos;
}

Status CheckToken(const TokenEntry& entry) {
  if (!IsTokenName(entry.name)) {
    return Bad("a token's name has 1 to " + std::to_string(kMaxTokenName) +
               " letters, digits, '-', '.' and '_', and begins with a letter or digit");
  }
  if (entry.access.prefix.size() > kMaxKeyBytes || !IsUtf8(entry.access.prefix)) {
    return Bad("a prefix is text of up to " + std::to_string(kMaxKeyBytes) + " bytes");
  }
  if (CheckAccess(entry.access)) return {};
  return Bad(entry.access.role == Role::kNone ? "a role is read, write or admin"
                                              : "an admin is limited to no prefix");
}

Status CheckTokenInput(const TokenEntry& entry) {
  if (CheckToken(entry)) return {};
  if (!IsTokenName(entry.name)) {
    return Bad("the token's name must have 1 to " + std::to_string(kMaxTokenName) +
               " letters, digits, '-', '.' or '_', and begin with a letter or digit");
  }
  if (Status access = CheckAccess(entry.access); !access) return access;
  return Bad("the prefix must be UTF-8 text of at most " + std::to_string(kMaxKeyBytes) + " bytes");
}

}  // namespace decree
