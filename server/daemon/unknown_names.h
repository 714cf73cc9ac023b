// Says what an unknown flag, configuration key or environment variable may have meant.
#pragma once

#include <string>
#include <vector>

namespace decree {

// "; did you mean 'shards'?", or nothing.
std::string HintForKey(const std::string& key);

// Cuts each line after the scheme of its first URL, because the rest may hold a secret.
std::string WithoutUrls(const std::string& text);

// The error for a word on the command line that no flag took. `flags` are without dashes.
std::string UnexpectedWord(const std::string& word, const std::vector<std::string>& flags);

// A warning for each of these names that begins with DECREE_ and that no program reads.
std::vector<std::string> WarnOfUnknownVariables(const std::vector<std::string>& names);

}  // namespace decree
