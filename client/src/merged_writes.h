// A replicated batch writes each key once. Where a WriteBatch puts or deletes a key several times
// without a condition, only the last of these operations is sent, which has the same effect.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "kv/routing/operation.h"

namespace decree::detail {

class MergedWrites {
 public:
  // Removes the operations that a later one overwrites. An invalid operation stays, so that the
  // batch is still refused.
  void Merge(std::vector<BatchOp>& ops);

  // Turns the result of the operations that were sent into that of all operations.
  void Expand(OperationResult& result) const;
  // Gives each "operation N" in an error's detail the number that the caller knows.
  std::string Renumber(std::string detail) const;

 private:
  struct Original {
    std::size_t sent = 0;  // the index of the operation that was sent for it
    BatchOpKind kind = BatchOpKind::kPut;
  };

  void ExpandSuccess(CommandResult& command) const;

  // Both are empty until Merge.
  std::vector<Original> originals_;
  std::vector<std::size_t> original_of_sent_;
};

}  // namespace decree::detail
