#include "kv/state/row_heads.h"

namespace decree::store {
namespace {

constexpr std::size_t kMostBytes = std::size_t{96} << 10;  // of the recent ones
constexpr std::size_t kHeadBytes = 120;                    // beside the key, roughly

}  // namespace

const RowHead* RowHeads::Find(std::string_view key) const {
  for (const Heads* heads : {&recent_, &former_}) {
    const auto found = heads->find(key);
    if (found != heads->end()) return &found->second;
  }
  return nullptr;
}

void RowHeads::Set(std::string_view key, const RowHead& head) {
  const auto known = recent_.find(key);
  if (known != recent_.end()) {
    known->second = head;
    return;
  }
  if (recent_bytes_ > kMostBytes) {
    former_.swap(recent_);
    recent_.clear();
    recent_bytes_ = 0;
  }
  recent_.emplace(key, head);
  recent_bytes_ += key.size() + kHeadBytes;
}

}  // namespace decree::store
