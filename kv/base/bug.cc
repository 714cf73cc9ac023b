#include "kv/base/bug.h"

#include <cstdlib>

namespace decree {

const std::vector<PlantedBug>& PlantedBugs() {
#define DECREE_BUG_ROW(name, area, where, what) {#name, area, where, what},
  static const auto* const bugs = new std::vector<PlantedBug>{DECREE_BUG_LIST(DECREE_BUG_ROW)};
#undef DECREE_BUG_ROW
  return *bugs;
}

#ifdef DECREE_BUGS
int detail::chosen_bug = detail::kNoBug;

bool ChooseBug(std::string_view name) {
  const std::vector<PlantedBug>& bugs = PlantedBugs();
  for (std::size_t i = 0; i < bugs.size(); ++i) {
    if (bugs[i].name != name) continue;
    detail::chosen_bug = static_cast<int>(i) + 1;
    return true;
  }
  if (name.empty()) detail::chosen_bug = detail::kNoBug;
  return name.empty();
}

// For programs that have no --bug.
[[maybe_unused]] static const bool kChosenByEnvironment = [] {
  const char* const name = std::getenv("DECREE_BUG");
  return name != nullptr && ChooseBug(name);
}();
#else
bool ChooseBug(std::string_view name) { return name.empty(); }
#endif

}  // namespace decree
