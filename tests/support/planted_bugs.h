// Lists the planted bugs (kv/base/bug.h), and enables one of them.
#pragma once

#include <string_view>
#include <vector>

namespace decree {

#ifdef DECREE_BUGS
inline constexpr bool kBugsPlanted = true;
#else
inline constexpr bool kBugsPlanted = false;
#endif

struct PlantedBug {
  std::string_view name;  // DECREE_BUG(name)
  // consensus, seal, reads, lease, log, snapshot, session, transaction, batch, watch, move,
  // placement, split; or test: found by the test that scripts/mutants.sh names, not by seeds; or
  // model: found by the model checker alone
  std::string_view area;
  std::string_view where;  // the files that hold it, separated by spaces
  std::string_view what;   // the rule it breaks
};

const std::vector<PlantedBug>& PlantedBugs();

// Enables this bug and no other, or none if the name is empty. Returns false if there is no such
// bug in this build. It is not thread-safe, so call it before starting threads.
bool ChooseBug(std::string_view name);

}  // namespace decree
