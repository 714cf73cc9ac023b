#include "tests/support/planted_bugs.h"

#include "kv/base/bug.h"
#include "kv/base/bug_list.h"
#include "kv/base/bug_list_of_tests.h"

namespace decree {

const std::vector<PlantedBug>& PlantedBugs() {
#define DECREE_BUG_ROW(name, area, where, what) {#name, area, where, what},
  static const auto* const bugs = new std::vector<PlantedBug>{
      DECREE_BUG_LIST(DECREE_BUG_ROW) DECREE_BUG_LIST_OF_TESTS(DECREE_BUG_ROW)};
#undef DECREE_BUG_ROW
  return *bugs;
}

bool ChooseBug(std::string_view name) {
#ifdef DECREE_BUGS
  for (const PlantedBug& bug : PlantedBugs()) {
    if (bug.name != name) continue;
    detail::chosen_bug = bug.name;
    return true;
  }
  if (name.empty()) detail::chosen_bug = {};
#endif
  return name.empty();
}

}  // namespace decree
