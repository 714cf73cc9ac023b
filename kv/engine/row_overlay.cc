#include "kv/engine/row_overlay.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace decree::store {

RowOverlay::RowOverlay(const Engine& engine) : engine_(engine) {
  constexpr std::size_t kUsualWrites = 12;
  writes_.reserve(kUsualWrites);
}

Result<std::optional<std::string>> RowOverlay::Get(std::string_view key) const {
  const Index& index = UpdateIndex();
  const auto changed = index.find(key);
  if (changed != index.end()) return writes_[changed->second].value;
  return engine_.Get(key);
}

void RowOverlay::Put(std::string key, std::string value) {
  Write({std::move(key), std::move(value), false});
}

void RowOverlay::PutFresh(std::string key, std::string value) {
  Write({std::move(key), std::move(value), true});
}

void RowOverlay::Delete(std::string key) { Write({std::move(key), std::nullopt, false}); }

void RowOverlay::Write(RowWrite&& write) { writes_.push_back(std::move(write)); }

const RowOverlay::Index& RowOverlay::UpdateIndex() const {
  for (; indexed_ < writes_.size(); ++indexed_) index_[writes_[indexed_].key] = indexed_;
  return index_;
}

Status RowOverlay::Visit(std::string_view prefix, const Visitor& visit, std::string_view from,
                         std::string_view until) const {
  from = std::max(prefix, from);
  const std::unique_ptr<RowView> view = engine_.View();
  const std::unique_ptr<RowCursor> stored =
      view->NewPrefixCursor({.prefix = prefix, .until = until});
  const auto in_range = [&](std::string_view key) {
    return key.starts_with(prefix) && (until.empty() || key < until);
  };
  const Index& order = UpdateIndex();
  auto changed = order.lower_bound(from);
  for (stored->Seek(from);;) {
    // What cannot be read is not absent: another replica may read it, and decide otherwise.
    if (!stored->Valid() && !stored->status()) return stored->status();
    const bool in_stored = stored->Valid() && in_range(stored->key());
    const bool in_changed = changed != order.end() && in_range(changed->first);
    if (!in_stored && !in_changed) return {};
    // A change hides the stored row of the same key.
    const bool take_stored = in_stored && (!in_changed || stored->key() < changed->first);
    if (take_stored) {
      if (!visit(stored->key(), stored->value())) return {};
      stored->Next();
      continue;
    }
    if (in_stored && stored->key() == changed->first) stored->Next();
    const std::optional<std::string>& value = writes_[changed->second].value;
    if (value && !visit(changed->first, *value)) return {};
    ++changed;
  }
}

RowBatch RowOverlay::Take() {
  index_.clear();
  indexed_ = 0;
  return std::exchange(writes_, {});
}

}  // namespace decree::store
