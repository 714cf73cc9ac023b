// How many descriptors a process may hold.
#pragma once

#include <cstdint>

namespace decree::store {

// The process's limit (ulimit -n).
std::uint64_t OpenFileLimit();
// Raises it as far as the system lets the process do. For a program's main, not for libraries.
void RaiseOpenFileLimit();

}  // namespace decree::store
