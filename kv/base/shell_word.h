// Quotes a user's text for the commands that messages suggest.
#pragma once

#include <string>

namespace decree {

// One word for a shell, without control characters.
std::string ShellWord(const std::string& word);

// The same for a path, which the command must not take for an option.
std::string ShellPath(const std::string& path);

}  // namespace decree
