#include "rebalance/placement/display_text.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "kv/base/check.h"
#include "rebalance/placement/display_templates.h"

namespace decree::rebalance {
namespace {

using Captures = std::vector<std::string_view>;

// Indexed by first byte, because one response can hold 10,000 decrees.
const std::vector<DisplayTemplate>& TemplatesStartingWith(char first) {
  static const auto* const index = new auto([] {
    std::array<std::vector<DisplayTemplate>, 256> by_byte;
    for (const DisplayTemplate& entry : DisplayTemplates()) {
      DECREE_CHECK(!entry.stored.empty() && entry.stored.front() != '*');
      DECREE_CHECK(entry.stored.find('*') == entry.stored.rfind('*'));
      by_byte[static_cast<unsigned char>(entry.stored.front())].push_back(entry);
    }
    return by_byte;
  }());
  return (*index)[static_cast<unsigned char>(first >= '0' && first <= '9' ? '#' : first)];
}

bool AtClauseSeparator(std::string_view text) {
  if (text.size() < 2) return false;
  if (text[0] == ' ') return text[1] == '(';
  return text[1] == ' ' && (text[0] == ',' || text[0] == ':' || text[0] == ';');
}

// Stored texts give counts of shards and replicas with one decimal, as in "19.0".
std::string_view WithoutZeroFraction(std::string_view number) {
  if (number.ends_with(".0")) number.remove_suffix(2);
  return number;
}

// Matches `pattern` from the start of `text` to the end of a clause; returns the text after it.
std::optional<std::string_view> MatchClause(std::string_view pattern, std::string_view text,
                                            Captures& captures) {
  for (; !pattern.empty() && pattern.front() != '*'; pattern.remove_prefix(1)) {
    std::size_t length = 1;
    if (pattern.front() == '#') {
      length = std::min(text.find_first_not_of("0123456789."), text.size());
      if (length == 0) return std::nullopt;
      captures.push_back(WithoutZeroFraction(text.substr(0, length)));
    } else if (!text.starts_with(pattern.front())) {
      return std::nullopt;
    }
    text.remove_prefix(length);
  }
  if (pattern.empty()) {
    if (text.empty() || text.front() == ')' || AtClauseSeparator(text)) return text;
    return std::nullopt;
  }
  const std::size_t captured = captures.size();
  for (std::size_t length = 0; length <= text.size(); ++length) {
    captures.resize(captured);
    captures.push_back(text.substr(0, length));
    if (auto rest = MatchClause(pattern.substr(1), text.substr(length), captures)) return rest;
  }
  return std::nullopt;
}

void AppendExpanded(std::string_view display, const Captures& captures, std::string& out) {
  for (std::size_t at = display.find('$'); at != std::string_view::npos; at = display.find('$')) {
    DECREE_CHECK(at + 1 < display.size());
    const auto capture = static_cast<std::size_t>(display[at + 1] - '1');
    DECREE_CHECK(capture < captures.size());
    out.append(display.substr(0, at)).append(captures[capture]);
    display.remove_prefix(at + 2);
  }
  out.append(display);
}

}  // namespace

std::string DisplayText(std::string_view stored) {
  std::string out;
  Captures captures;
  while (!stored.empty()) {
    for (const DisplayTemplate& entry : TemplatesStartingWith(stored.front())) {
      captures.clear();
      const auto rest = MatchClause(entry.stored, stored, captures);
      if (!rest) continue;
      AppendExpanded(entry.display, captures, out);
      stored = *rest;
      break;
    }
    // Copies up to the next clause: an unknown clause, if any, and the two-byte separator.
    std::size_t length = 0;
    while (length < stored.size() && !AtClauseSeparator(stored.substr(length))) ++length;
    const std::string_view unchanged = stored.substr(0, length + 2);
    out.append(unchanged);
    stored.remove_prefix(unchanged.size());
  }
  return out;
}

}  // namespace decree::rebalance
