// A get of any number of keys. Those of one shard are read together, and the shards in parallel.
// Each key succeeds or fails by itself.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "kv/routing/composite_operation.h"

namespace decree {

class KeysRead final : public CompositeOperation {
 public:
  KeysRead(OperationRunner& runner, Operation&& get_many);

 private:
  // The keys of one request, by their places in the operation.
  struct Group {
    ShardAtDepth shard;
    std::vector<std::size_t> places;
  };

  void Begin() override;
  void Divide(const std::vector<std::size_t>& places);
  void Continue();
  ShardRequestPtr MakeRequest(const Group& group) const;
  void OnRows(Group group, OperationResult&& result);

  const Operation read_;
  std::deque<Group> waiting_;
  std::size_t under_way_ = 0;
  OperationResult result_;
};

}  // namespace decree
