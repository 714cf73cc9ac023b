#include "kv/routing/session_pool.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree {

std::uint64_t ClientSession::Begin() {
  DECREE_CHECK(HasRoom() && !lost_);
  ++unanswered_;
  answered_.push_back(false);
  return oldest_ + answered_.size() - 1;
}

void ClientSession::End(std::uint64_t sequence) {
  DECREE_CHECK(sequence - oldest_ < answered_.size() && !answered_[sequence - oldest_]);
  --unanswered_;
  answered_[sequence - oldest_] = true;
  for (; !answered_.empty() && answered_.front(); ++oldest_) answered_.pop_front();
}

const std::shared_ptr<ClientSession>& SessionPool::Current() {
  if (current_ && current_->lost()) {
    ++losses_;
    current_.reset();
  }
  if (!current_ || !current_->IsBlockedByOldest()) return current_;
  std::erase_if(spares_, [](const auto& spare) { return spare->lost(); });
  const auto free = std::ranges::find_if(spares_, &ClientSession::HasRoom);
  if (free != spares_.end()) {
    std::swap(current_, *free);
  } else if (spares_.size() < kMaxSpares) {
    spares_.push_back(std::exchange(current_, nullptr));
  }
  return current_;
}

void SessionPool::Add(std::shared_ptr<ClientSession> session) {
  DECREE_CHECK(session && !current_);
  current_ = std::move(session);
  is_new_ = false;
}

}  // namespace decree
