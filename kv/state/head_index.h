// The heads of rows by their keys, packed into about 20 bytes beside the key. A write needs the
// head that it replaces, and finds it here instead of reading the row.
//
// It is a linear hash table, so it grows and shrinks one bucket at a time and never pauses the
// worker. Over its limit it drops buckets in turn, except for the heads that changed recently.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/payload.h"
#include "kv/base/ids.h"

namespace decree::store {

// The memory for heads on one node. Leaders share it equally, because followers get the heads with
// each batch. Thread-safe.
class HeadBudget {
 public:
  explicit HeadBudget(std::size_t bytes) : bytes_(bytes) {}

  std::size_t bytes() const { return bytes_; }
  void AddLeaders(int change) { leaders_ += change; }
  std::size_t LimitOf(bool leader) const {
    constexpr std::size_t kFollowerBytes = std::size_t{16} << 10;
    if (!leader) return std::min(bytes_, kFollowerBytes);
    return bytes_ / static_cast<std::size_t>(std::max(1, leaders_.load()));
  }

 private:
  const std::size_t bytes_;
  std::atomic<int> leaders_{0};
};

class HeadIndex {
 public:
  explicit HeadIndex(Slot applied = {}) : slot_(applied), forgotten_through_(applied) {}

  std::optional<RowHead> Find(std::string_view key) const;
  // Call before the changes of each slot. Trim may then forget those of slots up to `keep_after`.
  void BeginSlot(Slot slot, Slot keep_after);
  void SetChanged(std::string_view key, const RowHead& head);    // for every change of a data row
  void AddUnchanged(std::string_view key, const RowHead& head);  // of a key that Find does not know
  // If true, a key that Find does not know has not changed after `slot`.
  bool KnowsChangesAfter(Slot slot) const;

  // Works towards the limit, in proportion to what was added since the last call, and for up to
  // `extra_buckets` more.
  void Trim(std::size_t limit_bytes, std::size_t extra_buckets = 0);
  std::size_t bytes() const;

 private:
  // Records, back to back, in a block of exactly their size.
  struct Bucket {
    std::unique_ptr<char[]> block;
    std::size_t size = 0;

    std::string_view view() const { return {block.get(), size}; }
    void Assign(std::string_view first, std::string_view second = {}, std::string_view third = {});
  };

  std::size_t BucketOf(std::uint64_t hash) const;
  void Set(std::string_view key, const RowHead& head, Slot changed);
  void SplitBucket();
  void MergeBucket();
  void Evict(Bucket& bucket);

  std::vector<Bucket> buckets_;
  std::size_t records_ = 0;
  std::size_t record_bytes_ = 0;
  std::size_t added_ = 0;  // since the last Trim
  std::size_t hand_ = 0;   // the next bucket to evict
  std::string scratch_;
  Slot slot_;
  Slot keep_after_;
  Slot forgotten_through_;
};

}  // namespace decree::store
