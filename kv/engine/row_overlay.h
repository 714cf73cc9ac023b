// Rows as they will be after a batch that is still being built: later commands of a batch see what
// earlier ones did, and all of it reaches the engine as one atomic write.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "kv/engine/engine.h"

namespace decree::store {

class RowOverlay {
 public:
  explicit RowOverlay(const Engine& engine);

  Result<std::optional<std::string>> Get(std::string_view key) const;
  void Put(std::string key, std::string value);
  void PutFresh(std::string key, std::string value);  // where there is no row (RowWrite::fresh)
  void Delete(std::string key);
  void Write(RowWrite&& write);

  // Visits the rows whose key begins with `prefix`, in key order, until the visitor answers false;
  // only those at `from` and above, and below `until` if that is set. The visitor must not change
  // the overlay.
  using Visitor = std::function<bool(std::string_view key, std::string_view value)>;
  Status Visit(std::string_view prefix, const Visitor& visit, std::string_view from = {},
               std::string_view until = {}) const;

  const RowBatch& writes() const { return writes_; }
  RowBatch Take();  // every write, in order; the overlay is empty afterwards

 private:
  using Index = std::map<std::string, std::size_t, std::less<>>;  // key -> its latest write

  const Index& UpdateIndex() const;

  const Engine& engine_;
  RowBatch writes_;
  // Most batches are never read, so only reads build the index.
  mutable Index index_;
  mutable std::size_t indexed_ = 0;  // of writes_
};

}  // namespace decree::store
