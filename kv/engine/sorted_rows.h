// An immutable set of changed rows in memory. A change makes a new set that shares the other rows.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/engine/engine.h"

namespace decree::store {

class SortedRows {
 public:
  struct Row {
    std::string key;
    std::optional<std::string> value;  // none: deleted
  };
  // Deletes are kept only if they may have to hide a stored row.
  enum class Deletes : std::uint8_t { kDrop, kKeep };

  explicit SortedRows(Deletes deletes) : deletes_(deletes) {}

  SortedRows With(RowBatch&& batch) const;      // linear in the number of rows
  const Row* Find(std::string_view key) const;  // null: unchanged
  RowBatch ToBatch() const;
  std::uint64_t bytes() const { return bytes_; }

  std::size_t size() const { return rows_.size(); }
  const Row& operator[](std::size_t index) const { return *rows_[index]; }
  std::size_t LowerBound(std::string_view key) const;

 private:
  void Append(std::shared_ptr<const Row> row);

  Deletes deletes_;
  std::vector<std::shared_ptr<const Row>> rows_;
  std::uint64_t bytes_ = 0;
};

// The stored rows with the changes applied. `stored` is null if there are none.
std::unique_ptr<RowView> ViewOf(std::shared_ptr<const SortedRows> changes,
                                std::unique_ptr<RowView> stored);

}  // namespace decree::store
