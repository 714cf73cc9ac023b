// The rows of keys that a split gave to another shard. From format level 4 on, each replica removes
// them when it likes, so whatever walks over rows must leave out the ones that this class names.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/base/shard_range.h"
#include "kv/engine/engine.h"
#include "kv/engine/row_digest.h"

namespace decree::store {

// How many foreign rows in sequence a non-blocking read passes before it gives up.
inline constexpr std::size_t kMaxNonBlockingForeignRows = 64;

class ForeignRows final : public CompactionFilter {
 public:
  ForeignRows() = default;  // there are none
  explicit ForeignRows(const ShardRange& own) : own_(own) {}

  bool HasKey(std::string_view user_key) const;
  bool HasRow(std::string_view row_key) const;  // only data and expiry rows
  // Every row in which two correct replicas may differ.
  RowDigest::Skip DigestSkip() const;

  Decision Decide(std::string_view key) const override;
  std::optional<std::string> Rewrite(std::string_view value) const override;

 private:
  ShardRange own_;
};

// The keys that are not foreign, counted as in MachineFacts.
struct OwnCount {
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  std::optional<std::string> next = std::string();  // the first key not counted; none at the end
};
// Continues the count over about `max_bytes` of rows. Blocks.
Result<OwnCount> CountOwnKeys(const RowView& view, const ForeignRows& foreign, OwnCount count,
                              std::size_t max_bytes);

}  // namespace decree::store
