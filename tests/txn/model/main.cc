// txn-check: searches every state of a scope of the transaction protocol.
#include <charconv>
#include <chrono>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/planted_bugs.h"
#include "tests/txn/model/search.h"

namespace decree::txn::model {
namespace {

constexpr std::string_view kUsage =
    "usage: txn-check [SCOPE...] [--faults N] [--ticks N] [--max-states N] [--bug NAME]\n"
    "       txn-check --list | --bugs\n"
    "Searches the scopes, by default all. --faults and --ticks replace a scope's own limits.\n"
    "--bug enables a planted bug, and --bugs finds each; both need a build with -DDECREE_BUGS=ON.\n"
    "Exit status: 0 no violation, 1 a violation or a bug not found, 2 wrong usage.\n";

// Returns whether the search found a violation.
bool SearchAndPrint(const Scope& scope, std::size_t max_states) {
  const auto began = std::chrono::steady_clock::now();
  const SearchResult result = Search(scope, max_states);
  const std::chrono::duration<double> taken = std::chrono::steady_clock::now() - began;
  std::cout << scope.name << " (faults " << scope.faults << ", ticks " << scope.ticks
            << "): " << result.states << " states, " << result.transitions << " transitions, "
            << taken.count() << " s, ";
  if (!result.violation.empty()) {
    std::cout << "VIOLATION: " << result.violation << "\n" << result.trace << std::endl;
    return true;
  }
  std::cout << (result.complete ? "complete" : "incomplete") << ", no violation" << std::endl;
  return false;
}

int FindPlantedBugs() {
  bool all = true;
  for (const PlantedCase& planted : PlantedCases()) {
    ChooseBug(planted.bug);
    std::cout << planted.bug << " in ";
    all = SearchAndPrint(*FindScope(planted.scope), kDefaultMaxStates) && all;
  }
  return all ? 0 : 1;
}

std::optional<unsigned> ParseNumber(std::string_view text) {
  unsigned number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

int Main(const std::vector<std::string_view>& args) {
  if (args.size() == 1 && args[0] == "--bugs" && kBugsPlanted) return FindPlantedBugs();
  if (args.size() == 1 && args[0] == "--list") {
    for (const Scope& scope : Scopes()) std::cout << scope.name << ": " << scope.about << "\n";
    return 0;
  }
  std::vector<Scope> scopes;
  std::map<std::string_view, std::optional<unsigned>> limits = {
      {"--faults", {}}, {"--ticks", {}}, {"--max-states", {}}};
  for (std::size_t i = 0; i < args.size(); ++i) {
    const std::string_view arg = args[i];
    if (const Scope* scope = FindScope(arg)) {
      scopes.push_back(*scope);
      continue;
    }
    const std::string_view value = ++i < args.size() ? args[i] : "";
    if (arg == "--bug" && !value.empty() && ChooseBug(value)) continue;
    if (!limits.contains(arg) || !ParseNumber(value)) {
      std::cerr << "txn-check: invalid argument: " << arg << " " << value << "\n" << kUsage;
      return 2;
    }
    limits[arg] = ParseNumber(value);
  }
  if (scopes.empty()) scopes = Scopes();
  for (Scope& scope : scopes) {
    scope.faults = limits["--faults"].value_or(scope.faults);
    scope.ticks = limits["--ticks"].value_or(scope.ticks);
    if (SearchAndPrint(scope, limits["--max-states"].value_or(kDefaultMaxStates))) return 1;
  }
  return 0;
}

}  // namespace
}  // namespace decree::txn::model

int main(int argc, char** argv) { return decree::txn::model::Main({argv + 1, argv + argc}); }
