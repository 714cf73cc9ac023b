// An immutable set of rows in memory. A change makes a new set that shares the unchanged rows.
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
    std::string value;
  };

  SortedRows With(RowBatch&& batch) const;  // linear in the number of rows
  std::optional<std::string> Get(std::string_view key) const;
  RowBatch ToBatch() const;
  std::uint64_t bytes() const { return bytes_; }

  std::size_t size() const { return rows_.size(); }
  const Row& operator[](std::size_t index) const { return *rows_[index]; }
  std::size_t LowerBound(std::string_view key) const;

 private:
  void Append(std::shared_ptr<const Row> row);

  std::vector<std::shared_ptr<const Row>> rows_;
  std::uint64_t bytes_ = 0;
};

std::unique_ptr<RowView> ViewOf(std::shared_ptr<const SortedRows> rows);

}  // namespace decree::store
