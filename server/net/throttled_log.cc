#include "server/net/throttled_log.h"

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace decree::net {
namespace {

// By level, so that a flood of failed connections hides no error.
struct LogBudgets {
  struct Budget {
    Duration period_ends = Duration::min();
    std::size_t passed = 0;
    std::size_t dropped = 0;
  };
  std::mutex mutex;
  std::map<LogLevel, Budget> by_level;
};

}  // namespace

LogSink Throttled(LogSink log, std::function<Duration()> now) {
  if (!log) return log;
  if (!now) now = [] { return Duration(std::chrono::steady_clock::now().time_since_epoch()); };
  return [log = std::move(log), now = std::move(now), budgets = std::make_shared<LogBudgets>()](
             LogLevel level, std::string_view text) {
    if (level == LogLevel::kDebug) return log(level, text);
    std::unique_lock lock(budgets->mutex);
    LogBudgets::Budget& budget = budgets->by_level[level];
    if (now() >= budget.period_ends) budget = {now() + kThrottlePeriod, 0, budget.dropped};
    if (budget.passed == kThrottledLines) {
      ++budget.dropped;
      return;
    }
    std::string line(text);
    if (++budget.passed == kThrottledLines) line += " (further such lines are dropped for a while)";
    if (const std::size_t dropped = std::exchange(budget.dropped, 0); dropped > 0) {
      line += " (" + std::to_string(dropped) + " such lines were dropped before)";
    }
    lock.unlock();
    log(level, line);
  };
}

}  // namespace decree::net
