// Decides whether a failed request is sent again, and when. It reads no clock.
#pragma once

#include <optional>

#include "client/backup/objects/s3/refusal.h"
#include "kv/base/time.h"

namespace decree::objects {

// A window counts from the first failure. A failure after its end is final.
struct RetryLimits {
  Duration first_backoff = 100ms;  // it doubles with each attempt
  Duration max_backoff = 10s;
  Duration brief_window = 20s;    // for a few attempts, which every call gets
  Duration outage_window = 5min;  // for any number, if the store is known to work
};

// The attempts of one request.
class Retries {
 public:
  struct Next {
    Duration backoff;     // the caller adds jitter, and waits for Refusal::retry_after at least
    bool outage = false;  // the brief retries are used up
  };

  explicit Retries(const RetryLimits& limits) : limits_(limits), backoff_(limits.first_backoff) {}

  // `elapsed` is the time since the first attempt began. Without `store_works`, the failure may be
  // a wrong setting, which the user should hear of soon. Nothing: give up.
  std::optional<Next> OnFailure(const Refusal& refusal, Duration elapsed, bool store_works);

 private:
  struct Failures {
    int count = 0;
    Duration first{0};
  };

  const RetryLimits limits_;
  Duration backoff_;
  // Counted apart, so that credentials which expire during an outage are still replaced.
  Failures transient_;
  Failures others_;
};

}  // namespace decree::objects
