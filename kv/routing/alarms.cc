#include "kv/routing/alarms.h"

#include <algorithm>

namespace decree {

void Alarms::Set(std::uint64_t id, Instant when) {
  when_[id] = when;
  heap_.push_back({when, id});
  std::push_heap(heap_.begin(), heap_.end());
  DropStale();
  Arm();
}

void Alarms::Stop() {
  ring_ = nullptr;
  heap_.clear();
  when_.clear();
}

bool Alarms::IsCurrent(const Entry& entry) const {
  const auto at = when_.find(entry.id);
  return at != when_.end() && at->second == entry.when;
}

// Once most are: so each costs little, and the heap does not outgrow what is under way.
void Alarms::DropStale() {
  constexpr std::size_t kFew = 1024;
  if (heap_.size() < kFew + 4 * when_.size()) return;
  std::erase_if(heap_, [this](const Entry& entry) { return !IsCurrent(entry); });
  std::make_heap(heap_.begin(), heap_.end());
}

void Alarms::Arm() {
  if (heap_.empty() || heap_.front().when >= armed_) return;
  armed_ = heap_.front().when;
  executor_.RunAt(armed_, [weak = weak_from_this(), generation = ++generation_] {
    if (const auto self = weak.lock()) self->OnTimer(generation);
  });
}

void Alarms::OnTimer(std::uint64_t generation) {
  if (generation != generation_) return;  // an earlier alarm was set after this task
  armed_ = kNever;
  const Instant now = executor_.Now();
  while (ring_ && !heap_.empty() && (heap_.front().when <= now || !IsCurrent(heap_.front()))) {
    const Entry first = heap_.front();
    std::pop_heap(heap_.begin(), heap_.end());
    heap_.pop_back();
    if (!IsCurrent(first)) continue;
    Clear(first.id);
    const auto ring = ring_;  // Stop may come from inside
    ring(first.id);
  }
  Arm();
}

}  // namespace decree
