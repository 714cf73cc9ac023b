#include "client/backup/objects/s3/retries.h"

#include <algorithm>
#include <utility>

namespace decree::objects {
namespace {

// A store that answers is busy, and deserves more time than one that cannot be reached.
constexpr int kAttemptsWithoutAnswer = 5;
constexpr int kAttemptsWithAnswer = 7;

}  // namespace

std::optional<Retries::Next> Retries::OnFailure(const Refusal& refusal, Duration elapsed,
                                                bool store_works) {
  if (refusal.remedy == Remedy::kNone) return std::nullopt;
  const bool transient = refusal.remedy == Remedy::kRetry;
  Failures& failures = transient ? transient_ : others_;
  if (++failures.count == 1) failures.first = elapsed;
  const Duration waited = elapsed - failures.first + refusal.retry_after;
  const int max_attempts = refusal.from_store ? kAttemptsWithAnswer : kAttemptsWithoutAnswer;
  const bool brief = failures.count < max_attempts && waited <= limits_.brief_window;
  const bool outlasts = transient && store_works && waited < limits_.outage_window;
  if (!brief && !outlasts) return std::nullopt;
  return Next{std::exchange(backoff_, std::min(2 * backoff_, limits_.max_backoff)), !brief};
}

}  // namespace decree::objects
