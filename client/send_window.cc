#include "client/send_window.h"

#include <algorithm>

namespace decree::client {

void SendWindow::Ended(Instant now, Instant sent, Instant deadline, Outcome outcome) {
  const bool was_full = full();
  --open_;
  switch (outcome) {
    case Outcome::kRefused:  // at once, by whoever does not lead
      return;
    case Outcome::kDone:
      usual_ += (now - sent - usual_) / 16;
      quickest_ = std::min(quickest_, now - sent);
      if (was_full && usual_ - quickest_ > (deadline - sent) / 4) return Shrink(now, sent);
      if (!was_full || ++answers_ < size_) return;
      size_ = std::min(size_ + 1, kMost);
      answers_ = 0;
      return;
    case Outcome::kTurnedAway:
    case Outcome::kSilence:
      Shrink(now, sent);
  }
}

void SendWindow::Shrink(Instant now, Instant sent) {
  if (sent < rests_until_) return;
  size_ = std::max(kLeast, size_ - size_ / 8);
  rests_until_ = now + usual_;
}

}  // namespace decree::client
