// Rows as they will be after a batch that is still being built: later commands of a batch see what
// earlier ones did, and all of it reaches the engine as one atomic write.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "kv/base/flat_map.h"
#include "kv/engine/engine.h"

namespace decree::store {

class RowOverlay {
 public:
  explicit RowOverlay(const Engine& engine) : engine_(engine) {}

  Result<std::optional<std::string>> Get(std::string_view key) const;
  // What was put here under the key, or that it was deleted; null: neither. Valid until a change.
  using Changed = std::optional<std::string>;
  const Changed* Find(std::string_view key) const;
  void Put(std::string key, std::string value);
  void PutFresh(std::string key, std::string value);  // where there is no row (RowWrite::fresh)
  void Delete(std::string key);
  void Write(RowWrite&& write);

  // Visits the rows whose key begins with `prefix`, in key order, until the visitor answers false;
  // only those at `from` and above. The visitor must not change the overlay.
  using Visitor = std::function<bool(std::string_view key, std::string_view value)>;
  Status Visit(std::string_view prefix, const Visitor& visit, std::string_view from = {}) const;

  // What the changes take in memory, roughly; 0: there are none.
  std::size_t bytes() const { return bytes_; }
  static std::size_t BytesOf(std::string_view key, const Changed& value) {
    constexpr std::size_t kAround = 100;
    return kAround + key.size() + (value ? value->size() : 0);
  }

  RowBatch Take();  // everything put and deleted, in any order; the overlay is empty afterwards

 private:
  struct Change {
    Changed value;
    bool fresh = false;  // the engine has no row under this key
  };
  using Order = std::set<std::string, std::less<>>;

  const Order& InOrder() const;

  const Engine& engine_;
  FlatMap<std::string, Change> changes_;
  std::size_t bytes_ = 0;
  mutable std::optional<Order> order_;  // their keys, from the first visit on: most get none
};

}  // namespace decree::store
