// Alarms of many operations over an executor that knows no cancellation: one alarm an operation,
// and one waiting task for the earliest of all. Single-threaded; the callback never runs inside a
// call of Set.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <tuple>
#include <vector>

#include "kv/base/executor.h"
#include "kv/base/flat_map.h"

namespace decree {

class Alarms : public std::enable_shared_from_this<Alarms> {
 public:
  Alarms(Executor& executor, std::function<void(std::uint64_t id)> ring)
      : executor_(executor), ring_(std::move(ring)) {}

  void Set(std::uint64_t id, Instant when);  // replaces the alarm of this id
  void Clear(std::uint64_t id) { when_.erase(id); }
  void Stop();  // nothing rings any more

 private:
  struct Entry {
    Instant when;
    std::uint64_t id;
    // The least is on top of a heap.
    bool operator<(const Entry& other) const {
      return std::tie(other.when, other.id) < std::tie(when, id);
    }
  };

  bool IsCurrent(const Entry& entry) const;
  void DropStale();
  void Arm();
  void OnTimer(std::uint64_t generation);

  Executor& executor_;
  std::function<void(std::uint64_t)> ring_;
  FlatMap<std::uint64_t, Instant> when_;
  std::vector<Entry> heap_;  // also of alarms that were cleared or replaced since: most are
  Instant armed_ = kNever;
  std::uint64_t generation_ = 0;  // of the waiting task that counts
};

}  // namespace decree
