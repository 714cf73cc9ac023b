// One atomic batch of row writes. Its own reads see what it has written so far; other readers
// do so only after Commit. The destructor undoes what is not committed.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "kv/engine/engine.h"

namespace decree::store {

class PendingRows;

class RowWriter {
 public:
  // On the writer's thread, which takes no view of `rows` while the batch has writes.
  explicit RowWriter(PendingRows& rows);
  ~RowWriter();
  RowWriter(const RowWriter&) = delete;
  RowWriter& operator=(const RowWriter&) = delete;

  StoredRow Get(std::string_view key) const;
  // Visits the rows whose key begins with `prefix`, in key order, until the visitor answers false;
  // only those at `from` and above, and below `until` if that is set. The visitor must not write.
  using Visitor = std::function<bool(std::string_view key, std::string_view value)>;
  Status Visit(std::string_view prefix, const Visitor& visit, std::string_view from = {},
               std::string_view until = {}) const;

  // `suffix` is appended to the value, which saves the caller a copy.
  void Write(const RowChange& change, std::string_view suffix = {});
  void Put(std::string_view key, std::string_view value) { Write({key, value}); }
  void PutFresh(std::string_view key, std::string_view value) { Write({key, value, true}); }
  void Delete(std::string_view key) { Write({key, std::nullopt}); }
  std::span<const RowChange> writes() const { return writes_; }  // in order

  // The batch is empty afterwards, also after a failure.
  Status Commit();

 private:
  PendingRows& rows_;
  std::vector<RowChange> writes_;
};

}  // namespace decree::store
