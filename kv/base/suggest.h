// Finds what a mistyped command, option or setting was meant to be.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace decree {

// The candidate nearest to `word`, ignoring case: one that is a few edits away, or else the only
// one that begins with it. The first wins a tie. Empty if none is near.
std::string NearestWord(std::string_view word, const std::vector<std::string>& candidates);

}  // namespace decree
