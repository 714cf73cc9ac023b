#include "kv/base/suggest.h"

#include <algorithm>

#include "kv/base/c_locale.h"

namespace decree {
namespace {

constexpr std::size_t kLongestTypo = 64;

// Insertions, deletions, substitutions and swaps of neighbours each count as one edit.
std::size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> d(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) d[i][0] = i;
  for (std::size_t j = 0; j <= b.size(); ++j) d[0][j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t substitution = d[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      d[i][j] = std::min({d[i - 1][j] + 1, d[i][j - 1] + 1, substitution});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) d[i][j] = std::min(d[i][j], d[i - 2][j - 2] + 1);
    }
  }
  return d[a.size()][b.size()];
}

}  // namespace

std::string NearestWord(std::string_view word, const std::vector<std::string>& candidates) {
  if (word.empty() || word.size() > kLongestTypo) return {};
  const std::string typed = AsciiLower(std::string(word));
  std::size_t too_far = typed.size() <= 4 ? 2 : 3;
  std::string nearest;
  std::vector<std::string> completions;
  for (const std::string& candidate : candidates) {
    if (candidate.starts_with(typed)) completions.push_back(candidate);
    const std::size_t distance = EditDistance(typed, candidate);
    if (distance >= too_far) continue;
    too_far = distance;
    nearest = candidate;
  }
  return nearest.empty() && completions.size() == 1 ? completions.front() : nearest;
}

}  // namespace decree
