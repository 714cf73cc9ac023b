#include "tests/linearizability/list_append.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

namespace decree::linearizability {
namespace {

struct Dependency {
  std::size_t to = 0;
  std::string reason;  // empty between two moments of time
};
using DependencyGraph = std::vector<std::vector<Dependency>>;

// The edges of some cycle, in order. Iterative, because a path can be as long as the history.
std::vector<const Dependency*> FindCycle(const DependencyGraph& graph) {
  enum class Visit : std::uint8_t { kNew, kOnPath, kDone };
  struct Position {
    std::size_t node = 0;
    std::size_t edges_taken = 0;
  };
  std::vector<Visit> visits(graph.size(), Visit::kNew);
  for (std::size_t root = 0; root < graph.size(); ++root) {
    std::vector<Position> path;
    if (visits[root] == Visit::kNew) path.push_back({root, 0});
    while (!path.empty()) {
      Position& last = path.back();
      const bool exhausted = last.edges_taken == graph[last.node].size();
      visits[last.node] = exhausted ? Visit::kDone : Visit::kOnPath;
      if (exhausted) {
        path.pop_back();
        continue;
      }
      const std::size_t next = graph[last.node][last.edges_taken++].to;
      if (visits[next] == Visit::kNew) path.push_back({next, 0});
      if (visits[next] != Visit::kOnPath) continue;
      std::vector<const Dependency*> cycle;
      for (auto at = std::ranges::find(path, next, &Position::node); at != path.end(); ++at) {
        cycle.push_back(&graph[at->node][at->edges_taken - 1]);
      }
      return cycle;
    }
  }
  return {};
}

class ListAnalysis {
 public:
  explicit ListAnalysis(const std::vector<ListTransaction>& history)
      : history_(history), committed_(history.size()), graph_(history.size()) {}

  std::string Run() {
    FindCommitted();
    if (anomaly_.empty()) OrderWrites();
    if (!anomaly_.empty()) return anomaly_;
    for (const auto& [name, key] : keys_) AddDependencies(name, key);
    if (!anomaly_.empty()) return anomaly_;
    AddRealTimeOrder();
    return DescribeCycle();
  }

 private:
  struct Key {
    std::map<std::uint64_t, std::size_t> writers;  // by element
    std::vector<std::size_t> readers;              // committed
    List longest;
  };

  void Report(const std::string& anomaly) {
    if (anomaly_.empty()) anomaly_ = anomaly;
  }

  void FindCommitted() {
    std::vector<std::size_t> pending;
    for (std::size_t i = 0; i < history_.size(); ++i) {
      for (const auto& [key, element] : history_[i].appends) keys_[key].writers[element] = i;
      committed_[i] = history_[i].outcome == Outcome::kCommitted;
      if (committed_[i]) pending.push_back(i);
    }
    while (!pending.empty()) {
      const std::size_t reader = pending.back();
      pending.pop_back();
      for (const auto& [key, list] : history_[reader].reads) {
        keys_[key].readers.push_back(reader);
        CommitWriters(history_[reader].name, key, list, pending);
      }
    }
  }

  void CommitWriters(const std::string& reader, const std::string& key, const List& list,
                     std::vector<std::size_t>& pending) {
    const auto report = [&](const char* anomaly, std::uint64_t element) {
      Report(anomaly + (": " + reader) + " read " + std::to_string(element) + " in " + key);
    };
    const std::map<std::uint64_t, std::size_t>& writers = keys_[key].writers;
    std::set<std::uint64_t> seen;
    for (const std::uint64_t element : list) {
      const auto writer = writers.find(element);
      if (writer == writers.end()) return report("element that was never appended", element);
      if (!seen.insert(element).second) return report("duplicated append", element);
      if (history_[writer->second].outcome == Outcome::kAborted) {
        return report("aborted read", element);
      }
      if (!committed_[writer->second]) pending.push_back(writer->second);
      committed_[writer->second] = true;
    }
  }

  void OrderWrites() {
    for (auto& [name, key] : keys_) {
      for (const std::size_t reader : key.readers) {
        const List& list = history_[reader].reads.at(name);
        const auto [own, known] = std::ranges::mismatch(list, key.longest);
        if (known == key.longest.end()) {
          key.longest = list;
        } else if (own != list.end()) {
          return Report("incompatible orders: " + history_[reader].name + " read " +
                        std::to_string(*own) + " in " + name + " where another read " +
                        std::to_string(*known));
        }
      }
    }
  }

  void Depend(std::size_t from, std::size_t to, const char* kind, const std::string& key) {
    if (from != to) graph_[from].push_back({to, kind + (" " + key)});
  }

  void AddDependencies(const std::string& name, const Key& key) {
    std::vector<std::size_t> order;
    for (const std::uint64_t element : key.longest) order.push_back(key.writers.at(element));
    for (std::size_t i = 1; i < order.size(); ++i) Depend(order[i - 1], order[i], "ww", name);
    for (const std::size_t reader : key.readers) {
      const std::size_t length = history_[reader].reads.at(name).size();
      if (length > 0 && order[length - 1] == reader) {
        Report("future read: " + history_[reader].name + " read its own append to " + name);
      }
      if (length > 0) Depend(order[length - 1], reader, "wr", name);
      if (length < order.size()) Depend(reader, order[length], "rw", name);
    }
    // An unread append follows all reads and all appends that were read.
    for (const auto& [element, writer] : key.writers) {
      if (!committed_[writer] || std::ranges::find(order, writer) != order.end()) continue;
      if (!order.empty()) Depend(order.back(), writer, "ww", name);
      for (const std::size_t reader : key.readers) {
        Depend(reader, writer, "rw", name);
        const ListTransaction& append = history_[writer];
        if (append.outcome == Outcome::kCommitted && append.answered < history_[reader].called) {
          Report("lost append: " + std::to_string(element) + " of " + append.name + " is not in " +
                 name);
        }
      }
    }
  }

  // A chain with one node for each answer keeps the number of edges linear.
  void AddRealTimeOrder() {
    std::map<std::uint64_t, std::size_t> moments;
    for (std::size_t i = 0; i < history_.size(); ++i) {
      if (history_[i].outcome != Outcome::kCommitted) continue;
      const auto [moment, added] = moments.emplace(history_[i].answered, graph_.size());
      if (added) graph_.emplace_back();
      graph_[i].push_back({moment->second, {}});
    }
    for (auto at = moments.begin(); at != moments.end(); ++at) {
      if (at != moments.begin()) graph_[std::prev(at)->second].push_back({at->second, {}});
    }
    for (std::size_t i = 0; i < history_.size(); ++i) {
      const auto later = moments.lower_bound(history_[i].called);
      if (later != moments.begin()) graph_[std::prev(later)->second].push_back({i, "real time"});
    }
  }

  std::string DescribeCycle() const {
    std::string steps;
    std::string last;
    for (const Dependency* edge : FindCycle(graph_)) {
      if (edge->reason.empty()) continue;
      last = history_[edge->to].name;
      steps += " -(" + edge->reason + ")-> " + last;
    }
    return steps.empty() ? "" : "dependency cycle: " + last + steps;
  }

  const std::vector<ListTransaction>& history_;
  std::vector<bool> committed_;
  std::map<std::string, Key> keys_;
  DependencyGraph graph_;  // the transactions, then moments of time
  std::string anomaly_;
};

}  // namespace

std::string FindListAnomaly(const std::vector<ListTransaction>& history) {
  return ListAnalysis(history).Run();
}

}  // namespace decree::linearizability
