// A request to stop long work, such as reading a large file.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "decree/result.h"

namespace decree {

// Stops all long work of the process. Only the command line's signal handler sets it.
inline std::atomic<bool> interrupted{false};

// Whether one job has to stop. Any of the job's threads may call it.
using StopCondition = std::function<bool()>;

// Puts the calling thread under a job's stop condition, which must outlive the scope. A thread that
// starts another one for its job passes on `current()`.
class StopScope {
 public:
  explicit StopScope(const StopCondition* condition) : outer_(std::exchange(Slot(), condition)) {}
  ~StopScope() { Slot() = outer_; }
  StopScope(const StopScope&) = delete;
  StopScope& operator=(const StopScope&) = delete;

  static const StopCondition* current() { return Slot(); }  // null: none

 private:
  static const StopCondition*& Slot() {
    thread_local const StopCondition* condition = nullptr;
    return condition;
  }

  const StopCondition* const outer_;
};

inline bool Interrupted() {
  const StopCondition* const job = StopScope::current();
  return interrupted || (job != nullptr && (*job)());
}
inline Error GivenUp() { return {Errc::kCancelled, "interrupted"}; }

}  // namespace decree
