// Takes a read snapshot, and reads it for a while through any nodes and clients. All reads of one
// key must agree, and the workload that asked judges what they found.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/read_snapshot.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

class SnapshotReads : public std::enable_shared_from_this<SnapshotReads> {
 public:
  using Rows = std::map<std::string, ReadResult>;  // an absent key has version 0
  // Called at most once. `taken` is the World::Stamp at which the snapshot arrived.
  using Judge = std::function<void(const Rows& rows, std::uint64_t taken)>;

  // All keys have the prefix. It does nothing below format level 6.
  static void Start(TransactionClient& client, std::string prefix, std::vector<std::string> keys,
                    Judge judge);
  SnapshotReads(TransactionClient& client, std::string prefix, std::vector<std::string> keys,
                Judge judge)
      : client_(client),
        prefix_(std::move(prefix)),
        keys_(std::move(keys)),
        judge_(std::move(judge)) {}

 private:
  void ReadLater(int reads_left);
  void Scan(const Task& done);
  void Get(const std::string& key, const Task& done);
  bool ReadHere(const std::string& key);
  void Saw(const std::string& key, const ReadResult& row);
  void End();

  TransactionClient& client_;
  const std::string prefix_;
  const std::vector<std::string> keys_;
  const Judge judge_;
  std::shared_ptr<const ReadSnapshotId> snapshot_;
  std::uint64_t taken_ = 0;
  Rows rows_;
};

}  // namespace decree::sim
