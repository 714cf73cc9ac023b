#include "kv/engine/row_overlay.h"

#include <algorithm>
#include <utility>

namespace decree::store {

Result<std::optional<std::string>> RowOverlay::Get(std::string_view key) const {
  if (const Changed* changed = Find(key)) return *changed;
  return engine_.Get(key);
}

const RowOverlay::Changed* RowOverlay::Find(std::string_view key) const {
  const auto changed = changes_.find(key);
  return changed == changes_.end() ? nullptr : &changed->second.value;
}

void RowOverlay::Put(std::string key, std::string value) {
  Write({std::move(key), std::move(value), false});
}

void RowOverlay::PutFresh(std::string key, std::string value) {
  Write({std::move(key), std::move(value), true});
}

void RowOverlay::Delete(std::string key) { Write({std::move(key), std::nullopt, false}); }

// What the engine has under a key does not change here: the first to write it here knows.
void RowOverlay::Write(RowWrite&& write) {
  const auto [at, first] = changes_.try_emplace(std::move(write.key));
  if (first) at->second.fresh = write.fresh;
  if (!first) bytes_ -= BytesOf(at->first, at->second.value);
  if (!write.value && at->second.fresh) {
    if (order_) order_->erase(at->first);
    changes_.erase(at);
  } else {
    if (order_ && first) order_->insert(at->first);
    bytes_ += BytesOf(at->first, write.value);
    at->second.value = std::move(write.value);
  }
}

const RowOverlay::Order& RowOverlay::InOrder() const {
  if (order_) return *order_;
  order_.emplace();
  for (const auto& [key, change] : changes_) order_->insert(key);
  return *order_;
}

Status RowOverlay::Visit(std::string_view prefix, const Visitor& visit,
                         std::string_view from) const {
  from = std::max(prefix, from);
  const std::unique_ptr<RowView> view = engine_.View();
  const std::unique_ptr<RowCursor> stored = view->NewPrefixCursor({prefix});
  const Order& order = InOrder();
  auto changed = order.lower_bound(from);
  for (stored->Seek(from);;) {
    // What cannot be read is not absent: another replica may read it, and decide otherwise.
    if (!stored->Valid() && !stored->status()) return stored->status();
    const bool in_stored = stored->Valid() && stored->key().starts_with(prefix);
    const bool in_changed = changed != order.end() && changed->starts_with(prefix);
    if (!in_stored && !in_changed) return {};
    // A change hides the stored row of the same key.
    const bool take_stored = in_stored && (!in_changed || stored->key() < *changed);
    if (take_stored) {
      if (!visit(stored->key(), stored->value())) return {};
      stored->Next();
      continue;
    }
    if (in_stored && stored->key() == *changed) stored->Next();
    const Changed& value = *Find(*changed);
    if (value && !visit(*changed, *value)) return {};
    ++changed;
  }
}

RowBatch RowOverlay::Take() {
  RowBatch batch;
  batch.reserve(changes_.size() + 1);
  for (auto& [key, change] : changes_) {
    batch.push_back({key, std::move(change.value), change.fresh});
  }
  constexpr std::size_t kKeptRoom = 256;  // rows
  changes_.clear();
  if (changes_.bucket_count() > kKeptRoom) changes_.rehash(0);
  bytes_ = 0;
  order_.reset();
  return batch;
}

}  // namespace decree::store
