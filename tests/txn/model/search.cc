#include "tests/txn/model/search.h"

#include <cstring>
#include <deque>
#include <exception>
#include <string_view>
#include <vector>

#include "tests/txn/model/model.h"

namespace decree::txn::model {
namespace {

struct Visit {
  State state;
  std::uint32_t parent = 0;
  Action action;  // that led here from the parent
};

// In the order of their discovery. States are compared in full, so that none is ever missed.
class VisitedStates {
 public:
  bool Add(const Visit& visit) {
    const std::string_view bytes(reinterpret_cast<const char*>(&visit.state), sizeof(State));
    for (std::uint64_t key = std::hash<std::string_view>()(bytes) | 1;; key += 2) {
      std::uint32_t& index = indexes_.At(key);
      if (index == FlatMap::kNone) {
        index = static_cast<std::uint32_t>(visits_.size());
        visits_.push_back(visit);
        return true;
      }
      if (std::memcmp(&visits_[index].state, &visit.state, sizeof(State)) == 0) return false;
    }
  }
  const Visit& operator[](std::size_t index) const { return visits_[index]; }
  std::size_t size() const { return visits_.size(); }

 private:
  FlatMap indexes_;
  std::deque<Visit> visits_;
};

std::string TraceTo(const Visit& last, const VisitedStates& visited, const Model& model) {
  std::string trace;
  for (const Visit* visit = &last;; visit = &visited[visit->parent]) {
    trace.insert(0, model.Describe(visited[visit->parent].state, visit->action) + "\n      " +
                        model.Describe(visit->state) + "\n");
    if (visit->parent == 0) return trace;
  }
}

}  // namespace

SearchResult Search(const Scope& scope, std::size_t max_states) {
  Model model(scope);
  VisitedStates visited;
  visited.Add({model.Initial()});
  model.Check(visited[0].state);
  SearchResult result;
  std::vector<Action> actions;
  Visit next;
  try {
    std::uint32_t index = 0;
    for (; index < visited.size() && visited.size() < max_states; ++index) {
      model.ListActions(visited[index].state, actions);
      for (const Action action : actions) {
        next = {visited[index].state, index, action};
        if (!model.Apply(next.state, action)) continue;
        ++result.transitions;
        if (visited.Add(next)) model.Check(next.state);
      }
    }
    result.complete = index == visited.size();
  } catch (const std::exception& failure) {
    result.violation = failure.what();
    result.trace = TraceTo(next, visited, model);
  }
  result.states = visited.size();
  result.outcomes = model.Outcomes();
  return result;
}

}  // namespace decree::txn::model
