#include "server/net/request_memory.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree::net {

RequestMemory::Reservation::Reservation(std::shared_ptr<RequestMemory> memory, Kind kind,
                                        std::uint64_t bytes, std::function<void()> on_granted)
    : memory_(std::move(memory)),
      queue_(memory_->queues_.at(static_cast<std::size_t>(kind))),
      bytes_(bytes),
      on_granted_(std::move(on_granted)) {
  const std::lock_guard lock(memory_->mutex_);
  granted_ = memory_->waiting_ == 0 && memory_->Fits(bytes_);
  if (granted_) {
    memory_->reserved_bytes_ += bytes_;
  } else {
    position_ = queue_.insert(queue_.end(), this);
    ++memory_->waiting_;
  }
}

RequestMemory::Reservation::~Reservation() {
  const std::lock_guard lock(memory_->mutex_);
  if (granted_) {
    memory_->reserved_bytes_ -= bytes_;
  } else {
    queue_.erase(position_);
    --memory_->waiting_;
  }
  memory_->GrantWaiting();
}

void RequestMemory::Reservation::ShrinkTo(std::uint64_t bytes) {
  DECREE_CHECK(granted_);
  if (bytes >= bytes_) return;
  const std::lock_guard lock(memory_->mutex_);
  memory_->reserved_bytes_ -= std::exchange(bytes_, bytes) - bytes;
  memory_->GrantWaiting();
}

std::unique_ptr<RequestMemory::Reservation> RequestMemory::Reserve(
    Kind kind, std::uint64_t bytes, std::function<void()> on_granted) {
  return std::make_unique<Reservation>(shared_from_this(), kind, bytes, std::move(on_granted));
}

bool RequestMemory::HasWaiting() const {
  const std::lock_guard lock(mutex_);
  return waiting_ > 0;
}

bool RequestMemory::Fits(std::uint64_t bytes) const {
  return reserved_bytes_ == 0 || reserved_bytes_ + bytes <= limit_bytes_;
}

void RequestMemory::GrantWaiting() {
  for (; waiting_ > 0; next_queue_ = (next_queue_ + 1) % queues_.size()) {
    std::list<Reservation*>& queue = queues_[next_queue_];
    if (queue.empty()) continue;
    Reservation& next = *queue.front();
    if (!Fits(next.bytes_)) return;  // it keeps its turn, or smaller ones would starve it
    queue.pop_front();
    --waiting_;
    reserved_bytes_ += next.bytes_;
    next.granted_ = true;
    next.on_granted_();
  }
}

// The value is copied into a result, an encoded response and the connection's buffer.
std::uint64_t ReadSizeEstimate::MemoryForRead() const {
  const std::uint64_t bytes = bytes_.load(std::memory_order_relaxed);
  return bytes > kSmallMessageBytes ? 3 * bytes : 0;
}

// Rises at once and falls slowly, so that a few large values among small ones keep it high.
void ReadSizeEstimate::OnResponse(std::uint64_t bytes) {
  const std::uint64_t before = bytes_.load(std::memory_order_relaxed);
  if (std::max(before, bytes) <= kSmallMessageBytes) return;
  bytes_.store(std::max(bytes, before - before / 8), std::memory_order_relaxed);
}

}  // namespace decree::net
