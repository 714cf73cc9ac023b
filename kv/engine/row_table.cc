#include "kv/engine/row_table.h"

#include <algorithm>
#include <new>
#include <utility>

#include "kv/base/check.h"

namespace decree::store {

// Its bytes follow it.
struct RowTable::Value {
  const Value* older;
  Sequence sequence;
  std::uint32_t size;
  bool deleted;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
  std::string_view view() const { return {reinterpret_cast<const char*>(this + 1), size}; }
};

// It is followed by `height` links, and then by its key.
struct RowTable::Node {
  using Link = std::atomic<Node*>;

  std::atomic<const Value*> newest;  // null after a rollback
  std::uint32_t key_size;
  std::uint8_t height;
  bool fresh;  // there is no row below this table; only the writer uses it

  Link* links() { return reinterpret_cast<Link*>(this + 1); }
  const Link* links() const { return reinterpret_cast<const Link*>(this + 1); }
  Node* Next(std::size_t level) const { return links()[level].load(std::memory_order_acquire); }
  std::string_view key() const {
    return {reinterpret_cast<const char*>(links() + height), key_size};
  }

  std::optional<RowChange> ChangeAsOf(Sequence as_of) const {
    const Value* value = newest.load(std::memory_order_acquire);
    while (value != nullptr && value->sequence > as_of) value = value->older;
    if (value == nullptr) return std::nullopt;
    return RowChange{key(), value->deleted ? std::nullopt : std::optional(value->view())};
  }
  std::size_t Bytes() const { return sizeof(Node) + height * sizeof(Link) + key_size; }
  std::size_t LiveBytes() const {
    const Value* value = newest.load(std::memory_order_relaxed);
    const bool live = value != nullptr && !(value->deleted && fresh);
    return live ? Bytes() + sizeof(Value) + value->size : 0;
  }
};

RowTable::RowTable() : head_(NewNode({}, kMaxHeight)) { insert_path_.fill(head_); }

RowTable::RowTable(std::span<const RowChange> changes) : RowTable() {
  for (const RowChange& change : changes) Add(change);
  Publish();
}

RowTable::Node* RowTable::NewNode(std::string_view key, std::size_t height) {
  DECREE_CHECK(height >= 1 && height <= kMaxHeight && key.size() <= UINT32_MAX);
  void* const memory = nodes_.Allocate(sizeof(Node) + height * sizeof(Node::Link) + key.size());
  auto* const node = new (memory) Node{
      {nullptr}, static_cast<std::uint32_t>(key.size()), static_cast<std::uint8_t>(height), false};
  for (std::size_t level = 0; level < height; ++level) new (node->links() + level) Node::Link{};
  std::ranges::copy(key, reinterpret_cast<char*>(node->links() + height));
  return node;
}

RowTable::Node* RowTable::Descend(std::string_view key, Path& below) const {
  Node* node = head_;
  Node* next = nullptr;
  for (std::size_t level = height_.load(std::memory_order_relaxed); level-- > 0;) {
    const Node* const not_below = next;
    for (next = node->Next(level); next != not_below && next != nullptr; next = node->Next(level)) {
      // In a large table each step misses the cache. This one leads down if `next` is too far.
      if (level > 0) __builtin_prefetch(node->Next(level - 1));
      if (next->key() >= key) break;
      node = next;
    }
    below[level] = node;
  }
  return next;
}

bool RowTable::FollowsLastInsert(std::string_view key) const {
  const Node* const last = insert_path_[0];
  if (key <= last->key()) return false;
  const Node* const next = last->Next(0);
  return next == nullptr || key < next->key();
}

RowTable::Node* RowTable::Insert(std::string_view key) {
  std::size_t height = 1;
  for (std::uint64_t bits = random_.Next(); height < kMaxHeight && bits % 4 == 0; bits /= 4)
    ++height;
  Node* const node = NewNode(key, height);
  // A reader that sees the new height early finds the head's link empty, and descends.
  if (height > height_) height_.store(height, std::memory_order_relaxed);
  for (std::size_t level = 0; level < height; ++level) {
    Node* const below = std::exchange(insert_path_[level], node);
    node->links()[level].store(below->Next(level), std::memory_order_relaxed);
    below->links()[level].store(node, std::memory_order_release);
  }
  ++keys_;
  bytes_.store(bytes() + node->Bytes(), std::memory_order_relaxed);
  return node;
}

RowChange RowTable::Add(const RowChange& change, std::string_view suffix) {
  DECREE_CHECK(change.value || suffix.empty());
  Node* node = nullptr;
  if (FollowsLastInsert(change.key)) {
    ++appended_keys_;
    node = Insert(change.key);
  } else {
    Path below;
    below.fill(head_);
    node = Descend(change.key, below);
    if (node == nullptr || node->key() != change.key) {
      insert_path_ = below;
      node = Insert(change.key);
    }
  }
  const std::string_view start = change.value.value_or(std::string_view());
  const std::size_t size = start.size() + suffix.size();
  DECREE_CHECK(size <= UINT32_MAX);
  const Value* const older = node->newest.load(std::memory_order_relaxed);
  auto* const value = new (values_.Allocate(sizeof(Value) + size))
      Value{older, published() + 1, static_cast<std::uint32_t>(size), !change.value};
  std::ranges::copy(suffix, std::ranges::copy(start, value->bytes()).out);

  live_bytes_ -= node->LiveBytes();
  if (older == nullptr) node->fresh = change.fresh;  // only the first write knows what is below
  node->newest.store(value, std::memory_order_release);
  live_bytes_ += node->LiveBytes();
  bytes_.store(bytes() + sizeof(Value) + size, std::memory_order_relaxed);
  unpublished_.push_back(node);
  return {node->key(), change.value ? std::optional(value->view()) : std::nullopt, change.fresh};
}

void RowTable::Publish() {
  unpublished_.clear();
  published_.store(published() + 1, std::memory_order_release);
}

void RowTable::Rollback() {
  for (Node* node : unpublished_) {
    const Value* const value = node->newest.load(std::memory_order_relaxed);
    DECREE_CHECK(value->sequence > published());
    live_bytes_ -= node->LiveBytes();
    node->newest.store(value->older, std::memory_order_release);
    live_bytes_ += node->LiveBytes();
  }
  unpublished_.clear();
}

std::vector<RowChange> RowTable::Changes() const {
  std::vector<RowChange> changes;
  for (const Node* node = head_->Next(0); node != nullptr; node = node->Next(0)) {
    if (node->LiveBytes() == 0) continue;
    changes.push_back(*node->ChangeAsOf(kUnpublished));
    changes.back().fresh = node->fresh;
  }
  return changes;
}

std::optional<RowChange> RowTable::Find(std::string_view key, Sequence as_of) const {
  Iterator at(*this);
  at.Seek(key);
  return at.Valid() && at.key() == key ? at.change(as_of) : std::nullopt;
}

void RowTable::Iterator::Seek(std::string_view key) {
  Path below;
  node_ = table_.Descend(key, below);
}

void RowTable::Iterator::SeekBelow(std::string_view key) {
  Path below{};
  table_.Descend(key, below);
  node_ = below[0] == table_.head_ ? nullptr : below[0];
}

void RowTable::Iterator::Next() { node_ = node_->Next(0); }

std::string_view RowTable::Iterator::key() const { return node_->key(); }

std::optional<RowChange> RowTable::Iterator::change(Sequence as_of) const {
  return node_->ChangeAsOf(as_of);
}

}  // namespace decree::store
