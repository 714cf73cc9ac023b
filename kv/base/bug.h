// Planted bugs: each breaks one rule of the design on purpose, in one place of product code, so
// that the simulator can show that it would notice (scripts/mutants.sh). A build has them only with
// -DDECREE_BUGS=ON, and then at most one is awake, chosen at run time or by the environment
// variable DECREE_BUG. In every other build each is the constant false, and the compiler removes
// what it guards.
//
//   if (DECREE_BUG(REPLY_BEFORE_FSYNC)) ...
//
// The product does not include bug_list.h, so that a new bug recompiles only the file that holds
// it. tests/tidy checks the names against that list.
#pragma once

#ifdef DECREE_BUGS
#include <cstdlib>
#include <string_view>

namespace decree::detail {

inline std::string_view chosen_bug = [] {
  const char* const name = std::getenv("DECREE_BUG");
  return name != nullptr ? name : "";
}();

}  // namespace decree::detail

#define DECREE_BUG(name) (::decree::detail::chosen_bug == std::string_view(#name))
#else
#define DECREE_BUG(name) false
#endif
