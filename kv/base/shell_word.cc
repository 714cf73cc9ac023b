#include "kv/base/shell_word.h"

#include <algorithm>
#include <cctype>
#include <string_view>

#include "kv/base/control_character.h"
#include "kv/base/hex.h"
#include "kv/base/utf8.h"

namespace decree {
namespace {

bool IsShellSafe(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
         std::string_view("_-+./:,@%").contains(c);
}

bool IsPrintableWord(std::string_view word) {
  for (std::size_t at = 0; at < word.size(); ++at) {
    if (ControlAt(word.substr(at)).bytes != 0) return false;
  }
  return IsUtf8(word);
}

}  // namespace

std::string ShellWord(const std::string& word) {
  if (!word.empty() && std::ranges::all_of(word, IsShellSafe)) return word;
  const bool printable = IsPrintableWord(word);
  std::string quoted = printable ? "'" : "$'";
  for (const char c : word) {
    if (printable) {
      quoted += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
    } else {
      quoted += IsShellSafe(c) ? std::string(1, c) : "\\x" + ToHex(std::string_view(&c, 1));
    }
  }
  return quoted + "'";
}

std::string ShellPath(const std::string& path) {
  return ShellWord(path.starts_with('-') ? "./" + path : path);
}

}  // namespace decree
