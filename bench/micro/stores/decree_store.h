// The first node of a cluster whose nodes are all in this process.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "bench/micro/stores/store.h"
#include "decree/node.h"

namespace decree::bench {

class DecreeStore final : public Store {
 public:
  // `all_shards` is for the first node.
  DecreeStore(const std::string& directory, std::uint32_t shards, std::size_t nodes,
              bool all_shards = false);
  void GrowTo(std::size_t nodes);  // returns once the cluster is balanced
  const Client& client() const { return db_; }

  bool Get(const std::string& key) override;
  void Write(const Keys& keys) override;
  std::size_t Scan(const std::string& start, std::size_t rows) override;
  void Load(const Keys& keys) override;
  void GetMany(const Keys& keys) override;
  void Update(const Keys& keys) override;

 private:
  const std::string directory_;
  std::vector<std::unique_ptr<Node>> nodes_;
  const Client db_;
};

}  // namespace decree::bench
