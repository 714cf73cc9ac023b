// Changed rows in memory, in key order: a skip list in an arena. Each key has one node with a chain
// of values, so a hot key does not slow scans.
//
// One thread at a time writes. It adds rows and then publishes them under the next sequence number.
// Any thread reads without a lock, as of a number. Nothing is freed before the table is, so a
// number stays valid for as long as the reader keeps the table.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "kv/base/arena.h"
#include "kv/base/random.h"
#include "kv/engine/engine.h"

namespace decree::store {

class RowTable {
  struct Node;

 public:
  using Sequence = std::uint64_t;
  static constexpr Sequence kUnpublished = UINT64_MAX;  // the writer's own view

  RowTable();
  explicit RowTable(std::span<const RowChange> changes);  // published

  // ---- the writer ----
  // The value is `change.value` followed by `suffix`. Returns the copy in the table.
  RowChange Add(const RowChange& change, std::string_view suffix = {});
  void Publish();
  void Rollback();  // what was added since
  bool has_unpublished() const { return !unpublished_.empty(); }
  // What a table of Changes() would take.
  std::uint64_t live_bytes() const { return live_bytes_; }
  // The last change of each key, in order. A fresh row that was deleted again is left out. Any
  // thread may call it once the writer has finished with the table.
  std::vector<RowChange> Changes() const;
  // Bulk work fills it. It then grows until the next flush, so that the engine writes its rows
  // once. False is final.
  void SetBulk(bool bulk) { bulk_ = bulk && bulk_.value_or(true); }
  bool bulk() const { return bulk_.value_or(false); }
  bool arrived_sorted() const { return 4 * appended_keys_ >= 3 * keys_; }  // for the most part

  // ---- any thread ----
  Sequence published() const { return published_.load(std::memory_order_acquire); }
  std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  std::optional<RowChange> Find(std::string_view key, Sequence as_of) const;

  // Visits every key, also one that had not changed yet at the reader's sequence number.
  class Iterator {
   public:
    explicit Iterator(const RowTable& table) : table_(table) {}
    bool Valid() const { return node_ != nullptr; }
    void Seek(std::string_view key);       // to the first key >= `key`
    void SeekBelow(std::string_view key);  // to the last key < `key`
    void Next();
    void Prev() { SeekBelow(key()); }
    std::string_view key() const;
    std::optional<RowChange> change(Sequence as_of) const;

   private:
    const RowTable& table_;
    const Node* node_ = nullptr;
  };

 private:
  static constexpr std::size_t kMaxHeight = 10;  // enough for a million keys
  struct Value;
  using Path = std::array<Node*, kMaxHeight>;

  Node* NewNode(std::string_view key, std::size_t height);
  // Returns the first node at or above the key, and the last one below it on each level.
  Node* Descend(std::string_view key, Path& below) const;
  bool FollowsLastInsert(std::string_view key) const;
  Node* Insert(std::string_view key);  // behind the nodes of insert_path_

  // Apart, so that a search stays within few cache lines.
  Arena nodes_;
  Arena values_;
  Node* const head_;
  std::atomic<std::size_t> height_{1};
  std::atomic<Sequence> published_{0};
  std::atomic<std::uint64_t> bytes_{0};

  Random random_{1};
  std::vector<Node*> unpublished_;  // once for each value
  std::uint64_t live_bytes_ = 0;
  // On each level, the last node that is not above the key inserted last. The next key of a sorted
  // load needs no search.
  Path insert_path_{};
  std::uint64_t keys_ = 0;
  std::uint64_t appended_keys_ = 0;  // directly behind the key inserted before them
  std::optional<bool> bulk_;
};

}  // namespace decree::store
