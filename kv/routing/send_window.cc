#include "kv/routing/send_window.h"

#include <algorithm>

namespace decree {

void SendWindow::Ended(Instant now, Instant sent, Instant deadline, Outcome outcome,
                       std::size_t places) {
  const bool was_full = full();
  open_ -= places;
  const Duration had = deadline - sent;
  patience_ = patience_ == Duration{} ? had : patience_ + (had - patience_) / 128;
  switch (outcome) {
    case Outcome::kRefused:  // at once, by whoever does not lead
      return;
    case Outcome::kDone:
      usual_ += (now - sent - usual_) / 16;
      quickest_ = std::min(quickest_, now - sent);
      if (was_full && usual_ - quickest_ > patience_ / 4) return Shrink(now, sent);
      if (!was_full || (answers_ += places) < size_) return;
      size_ = std::min(size_ + (usual_ < patience_ / 8 ? size_ / 8 : places), most_);
      answers_ = 0;
      return;
    case Outcome::kTurnedAway:
    case Outcome::kSilence:
      if (had >= patience_ / 2) Shrink(now, sent);
  }
}

void SendWindow::Shrink(Instant now, Instant sent) {
  if (sent < rests_until_) return;
  size_ = std::max(std::min(kLeast, most_), size_ - size_ / 8);
  rests_until_ = now + usual_;
}

}  // namespace decree
